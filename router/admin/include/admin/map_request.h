/* Changes or reads the cluster map by a command to shard 0, whose log stores the map. A core, like
 * gather.h. It retries until an answer or the deadline; that is safe because map changes are
 * idempotent (cluster/placement.h). */
#ifndef ADMIN_MAP_REQUEST_H
#define ADMIN_MAP_REQUEST_H

#include <base/clock.h>
#include <proto/request.h>

struct map_request;

/* The caller's next action. */
enum map_request_step {
    MAP_REQUEST_WAIT,  /* nothing, until map_request_wake_ms */
    MAP_REQUEST_SEND,  /* map_request_command to MAP_REQUEST_SHARD, through its log */
    MAP_REQUEST_ANSWER /* map_request_answer to the client: the request has ended */
};

enum {
    MAP_REQUEST_SHARD = 0,
    MAP_REQUEST_RESEND_MS = 1000, /* after no answer; doubles with each retry */
    MAP_REQUEST_LATER_MS = 20,    /* after a retryable error; doubles too */
    MAP_REQUEST_DOUBLINGS = 4,
    MAP_REQUEST_MARGIN_MS = 50 /* before the client's deadline */
};

/* `change`: encoded (map_change_encode); copied. The first step is that of map_request_tick. NULL
 * when memory runs out. */
struct map_request *map_request_new(struct bytes change, msec_t now, msec_t deadline_ms);
void map_request_free(struct map_request *e);
enum map_request_step map_request_tick(struct map_request *e, msec_t now);
enum map_request_step map_request_reply(struct map_request *e, const struct reply *reply,
                                        msec_t now);
msec_t map_request_wake_ms(const struct map_request *e);

/* Both results live as long as the request. */
const struct command *map_request_command(const struct map_request *e);
const struct response *map_request_answer(const struct map_request *e);

#endif

/* Answers to clients. Those of one turn to one message leave together. */
#ifndef ROUTE_ANSWERS_H
#define ROUTE_ANSWERS_H

#include "hints.h"
#include "turn.h"

#include <proto/envelope.h>

/* A message of a client. It lives until the end of the turn that answers its last request. */
struct client_message {
    struct router_client from;
    uint64_t request_id;
    msec_t client_ms; /* the client's clock; 0: it did not say */
    uint32_t open;    /* requests without an answer */
    struct buf out;   /* answers of this turn, behind room for the envelope */
    uint32_t n_out;
    shard_id shard; /* of the last reply to one of its tasks; CLUSTER_SHARDS_MAX: none yet */
    bool is_lone;   /* it has one request */
    bool is_gone;   /* its connection has closed */
    bool is_dirty;  /* it got answers in this turn */
    struct client_message *next_dirty;
};

struct answers {
    struct turn *turn;
    const uint64_t *map_epoch; /* for the envelopes */
    struct hints *hints;       /* may be NULL */
    struct client_message *dirty;
};

/* For a message of at least one request. NULL: no memory. */
struct client_message *answers_expect(const struct router_client *from, const struct envelope *e);
/* Exactly once for each request; `resp->item` names it. Returns the answer's size in bytes. */
size_t answers_add(struct answers *a, struct client_message *c, enum request_type type,
                   const struct response *resp);
/* The connection has closed: `n` requests get no answers_add, and no answer is sent any more. */
void answers_abandon(struct answers *a, struct client_message *c, uint32_t n);
/* Answers a whole message with an error, and counts it. */
void answers_refuse(struct answers *a, const struct router_client *to, uint64_t request_id,
                    enum error_code code, const char *text);
void answers_flush(struct answers *a);

#endif

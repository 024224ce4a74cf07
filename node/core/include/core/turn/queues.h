/* Bounds the bytes of mail that waits in a node (docs/reference/limits.md, "Queues in a node").
 *
 * A mail is charged once, and counts until it is freed. So one bound covers all the mailboxes and
 * lists that it passes. Nobody waits for room: the caller refuses, drops or postpones.
 *
 * A *holder* is a shard or a loop. It has room while it holds less than is free, so one that is
 * stuck takes half of a queue at most. A holder without mail always has room. Any thread. */
#ifndef TURN_QUEUES_H
#define TURN_QUEUES_H

#include <cluster/config.h>

#include <stdbool.h>
#include <stddef.h>
#include <stdint.h>

enum queue_kind {
    QUEUE_REQUESTS, /* by shard, or QUEUE_NODE: from the front until they are served */
    QUEUE_INCOMING, /* by loop: other mail from the front */
    QUEUE_OUTGOING, /* by kind of message: ANSWERs and SENDs on their way to loop 0 */
    QUEUE_LOG,      /* by shard: WRITEs, and the messages that wait for them */
    QUEUE_KINDS
};

enum { QUEUE_NODE = CLUSTER_SHARDS_MAX /* the holder of requests that name no shard */ };

struct queues;

/* Zero-initialised: none. */
struct charge {
    struct queues *queues;
    enum queue_kind kind;
    unsigned holder;
    size_t bytes;
};

/* `limit_bytes`: of each kind; 0: none. Aborts when memory runs out. */
struct queues *queues_open(uint64_t limit_bytes);
/* Charges may be released afterwards. */
void queues_close(struct queues *q);

bool queues_have_room(const struct queues *q, enum queue_kind kind, unsigned holder);
/* The same, but counts a false result as a refusal. */
bool queues_admit(struct queues *q, enum queue_kind kind, unsigned holder);
/* Also without room. */
struct charge queues_charge(struct queues *q, enum queue_kind kind, unsigned holder, size_t bytes);
void queues_release(struct charge *c);

uint64_t queues_bytes(const struct queues *q, enum queue_kind kind);
uint64_t queues_refused(const struct queues *q, enum queue_kind kind);

#endif

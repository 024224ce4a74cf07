/* The commands of one task to whole shards, one for each shard at a time. Each is repeated until
 * it has a reply that a retry would not change, so it must be safe to repeat. The wait doubles
 * while the shard is silent, since copies would make a slow one slower. */
#ifndef ROUTE_ASKS_H
#define ROUTE_ASKS_H

#include "tasks.h"

struct ask {
    struct command command; /* what it points to is kept */
    uint32_t call;          /* 0: none is open */
    msec_t send_ms;         /* when it is sent next */
    uint32_t doublings;     /* of the wait after that; a reply resets it */
};

/* Set the first three fields and zero the rest to start. */
struct asks {
    const struct turn *turn;
    struct shards *shards;
    const struct task *task;
    struct ask *all; /* by shard */
    shard_id n_shards, n_open;
    uint32_t last_call;
};

/* Forgets the open commands, and makes room for `n_shards`. Aborts when memory runs out. */
void asks_reset(struct asks *a, shard_id n_shards);
void asks_close(struct asks *a);
/* The shard has no open command. It is sent by asks_flush, once `delay_ms` have passed. */
void asks_add(struct asks *a, shard_id shard, struct command c, msec_t delay_ms);
/* True: the reply ends an open command. */
bool asks_take(struct asks *a, shard_id shard, uint32_t call, const struct reply *r);
/* Sends the commands that are due. Returns when to call it again; TIMERS_NEVER: none is open. */
msec_t asks_flush(struct asks *a);

#endif

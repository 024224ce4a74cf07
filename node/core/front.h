/* The entrance of a node, in loop 0: dispatches incoming messages to the loops by their envelopes,
 * and keeps the node's copy of the cluster map. */
#ifndef CORE_FRONT_H
#define CORE_FRONT_H

#include "follower.h"

enum { FRONT_SUBSCRIBERS_MAX = 256 };

/* A router that is told of newer maps. */
struct subscriber {
    struct peer peer;
    uint64_t request_id;
    msec_t asked_ms; /* monotonic; 0: the place is free */
};

struct front {
    struct loop *loop;
    struct turn *turn;
    msec_t old_router_ms; /* monotonic: the next complaint about one */
    bool is_ready;        /* see node_is_ready */
    struct mails ended;   /* LINK_ENDED that the shards have yet to hear of */
    struct peers peers;
    struct follower follower;
    struct subscriber subscribers[FRONT_SUBSCRIBERS_MAX];
};

/* `f` is zeroed. Keeps loop 0. */
void front_init(struct front *f, struct loop *loop, const struct members *members);
void front_close(struct front *f);
/* Takes any event of loop 0. */
void front_take(struct front *f, struct mail *m);
/* Before loop_step. Returns when the next step is due. */
msec_t front_step(struct front *f);

#endif

/* Decides whether the work of a task or of a refill on this replica may yield to requests, and
 * notices a replica that cannot catch up (docs/internals/yielding.md).
 *
 * Nothing yields while the shard lacks one of its replicas, a scrub is urgent, or the node stops.
 */
#ifndef SHARD_BACKGROUND_H
#define SHARD_BACKGROUND_H

#include "scrub.h"

/* Zero it, and set the first two. Times are monotonic. */
struct background {
    const struct applier *applier;
    const struct scrub *scrub;
    bool is_refilling;  /* when the loop last had the state */
    bool lacks_replica; /* at `looked_ms` */
    bool is_alone;      /* likewise: it is the only voter */
    msec_t looked_ms;
    struct yield_chase chase;
    msec_t time_ms; /* of the state, as `chase` last heard it */
    struct background_hold {
        unsigned n;      /* holds that have ended */
        msec_t since_ms; /* 0: none is under way */
        msec_t asked_ms; /* the last question */
    } hold;
};

/* In each step of the shard, before its other parts. */
void background_step(struct background *b);

/* At the leader, for a mirror or joiner that its log has outrun. True: the next copy waits, because
 * under this load it would be outrun too. The longest wait grows with each hold, and with
 * `n_failed`. The caller asks again and again. */
bool background_holds_copy(struct background *b, unsigned n_failed);
/* The same for a FETCH. The first copy for a joiner never waits. */
bool background_holds_fetch(struct background *b, const struct mail *fetch);
bool background_is_holding(const struct background *b);

#endif

/* Decides when each shard is swept (docs/internals/protocol.md, Sweeps). All sweeps of a round
 * leave in one turn. A round visits:
 *
 * - shard 0, which has the newest catalogue, and names an undo that is not over;
 * - shards whose last sweep found rows or an old catalogue;
 * - shards with a recent query or watch, so that a silent leader is noticed;
 * - the next `sweep_quiet` shards in rotation, or more in a large cluster.
 *
 * A new catalogue or an abandoned merge makes the next round visit all shards. Until the
 * cluster's rules are served, a sweep asks for no rows: it only brings the time and the version of
 * the catalogue. */
#ifndef ROUTE_SWEEPS_H
#define ROUTE_SWEEPS_H

#include "undo_job.h"

/* Set the pointers and zero the rest to start. */
struct sweeps {
    struct sagas *sagas;
    struct undo_job *undo_job;
    bool is_due[CLUSTER_SHARDS_MAX];
    slot_id slots[CLUSTER_SHARDS_MAX]; /* by shard: one that it serves ... */
    shard_id layout;                   /* ... while there are so many shards */
    bool are_all_due;
    shard_id next;    /* of the rotation */
    uint64_t version; /* of the catalogue, at the last round */
    msec_t round_ms;  /* when the next round is due */
};

void sweeps_tick(struct sweeps *s);
msec_t sweeps_wake_ms(const struct sweeps *s);

#endif

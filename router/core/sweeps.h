/* Decides when each shard is swept (docs/internals/protocol.md, Sweeps). All sweeps of a round
 * leave in one turn. A round visits:
 *
 * - shard 0, which has the newest catalogue;
 * - shards whose last sweep found rows or an old catalogue;
 * - shards with a recent query or watch, so that a silent leader is noticed;
 * - the next `sweep_quiet` shards in rotation.
 *
 * A new catalogue or an abandoned merge makes the next round visit all shards. */
#ifndef ROUTE_SWEEPS_H
#define ROUTE_SWEEPS_H

#include "sagas.h"

struct sweeps {
    struct sagas *sagas;
    bool *is_due;   /* by shard */
    slot_id *slots; /* by shard: one that it serves ... */
    uint64_t epoch; /* ... in the map of this epoch */
    bool are_all_due;
    shard_id next;    /* of the rotation */
    uint64_t version; /* of the catalogue, at the last round */
    msec_t round_ms;  /* when the next round is due */
};

/* False: no memory. */
bool sweeps_init(struct sweeps *s, struct sagas *sagas);
void sweeps_close(struct sweeps *s);
void sweeps_tick(struct sweeps *s);
msec_t sweeps_wake_ms(const struct sweeps *s);

#endif

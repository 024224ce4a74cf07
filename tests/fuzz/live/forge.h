/* Well-formed Raft messages that only an attacker would send. */
#ifndef LIVE_FORGE_H
#define LIVE_FORGE_H

#include <base/arena.h>
#include <base/rng.h>

/* No cluster reaches this term on its own, so it identifies a replica that accepted a forgery. */
#define FORGED_TERM UINT64_C(1000000000)

void forge_raft_of(struct rng *rng, struct buf *out);
bool forge_is_raft(struct arena *arena, struct bytes b);

#endif

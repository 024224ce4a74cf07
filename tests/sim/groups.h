/* The Raft groups, seen from outside. */
#ifndef SIM_GROUPS_H
#define SIM_GROUPS_H

#include "sim.h"

/* The newest committed map. */
const struct cluster_map *groups_map(const struct world *w);
/* The running leader with the highest term; NULL: none. */
struct hosted *groups_leader(struct world *w, uint32_t shard);
/* True: every group would survive the loss of this node's folder. */
bool groups_can_lose(struct world *w, uint32_t node);

/* True: no node task runs, each shard's voters match the map and have applied everything, and no
 * other node has a replica. */
bool groups_are_whole(struct world *w);
/* True: every shard is led by the map's preferred leader. */
bool groups_are_led_as_wanted(struct world *w);
/* True: all erasures are scrubbed, and no job is in flight. */
bool groups_are_clean(struct world *w);
bool groups_is_quiet(struct world *w, uint32_t shard);
/* Writes all replicas to the trace. */
void groups_trace(struct world *w);

#endif

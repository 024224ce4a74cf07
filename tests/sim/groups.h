/* The Raft groups, seen from outside. */
#ifndef SIM_GROUPS_H
#define SIM_GROUPS_H

#include "sim.h"

/* The newest committed map. */
const struct cluster_map *groups_map(const struct world *w);
/* The shards, and the child of a split that is under way. */
uint32_t groups_number(const struct world *w);
/* The running leader with the highest term; NULL: none. */
struct hosted *groups_leader(struct world *w, uint32_t shard);
/* True: the node founds a child that is not ready, so its loss only voids the attempt. */
bool groups_is_founding(struct world *w, uint32_t node);
/* True: every shard would survive the loss of this node's folder, and every task would end. */
bool groups_can_lose(struct world *w, uint32_t node);

bool groups_have_task(const struct world *w);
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

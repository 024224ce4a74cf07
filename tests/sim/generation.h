/* In the seeds with plan.generation the cluster is a restored one. Its nodes begin with restored
 * folders, and routers and nodes from before the restore speak up. */
#ifndef SIM_GENERATION_H
#define SIM_GENERATION_H

#include "sim.h"

/* All do nothing without plan.generation. */

/* Gives the models the restored states. */
void generation_open(struct world *w);
void generation_close(struct world *w);
/* Restores the node's folder, which is empty. */
void generation_restore(struct sim_node *n);
/* Before the node's record of its members is read. Returns the map that it would found from. */
const struct cluster_map *generation_init_members(const struct sim_node *n, struct members *out);

/* A node's packet has arrived; an old node may send its like. */
void generation_at_node(struct sim_node *n, const struct packet *p, enum event_kind kind);
void generation_after_turn(const struct sim_node *n);
void generation_check_raft(const struct hosted *h, struct bytes message);

/* At the start of a router's turn. In its first one it may get the map from before the restore. */
void generation_at_router(struct sim_router *r);
/* These see each packet between routers and nodes. */
void generation_to_node(struct sim_router *r, struct packet *p);
void generation_to_router(struct sim_router *r, const struct packet *p);

#endif

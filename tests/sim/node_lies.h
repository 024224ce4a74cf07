/* Mutations of a node's decisions. */
#ifndef SIM_NODE_LIES_H
#define SIM_NODE_LIES_H

#include "sim.h"

void node_lies_on_request(struct sim_node *n, struct packet *p);
void node_lies_before_turn(struct sim_node *n);
void node_lies_on_effects(struct world *w, struct replica_effects *fx);
/* Stands in for replica_read. */
enum error_code node_lies_confirm_read(uint64_t token, struct replica_effects *fx);

#endif

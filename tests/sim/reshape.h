/* An operator who splits shards and changes the number of replicas, and the work and faults that
 * meet each step of a split. */
#ifndef SIM_RESHAPE_H
#define SIM_RESHAPE_H

#include "sim.h"

#include <cluster/placement.h>

/* Begins or cancels a task, and plans the next visit. */
void reshape_visit(struct world *w);
/* A random plan for the present map. Its steps are in the scratch. */
struct node_task_spec reshape_task(struct world *w);
void reshape_drop_laggard(struct world *w, uint32_t node);
/* An attempt has begun. */
void reshape_on_attempt(struct world *w);
/* The parent's model has applied READY, FORK or VOID. */
void reshape_on_step(struct world *w, uint32_t parent);

#endif

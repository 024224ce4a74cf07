/* An operator who maintains the cluster through its routers: starts and cancels node tasks, moves
 * leaders and runs checks. */
#ifndef SIM_UPKEEP_H
#define SIM_UPKEEP_H

#include "sim.h"

/* The number of a CALL_UPKEEP. */
enum upkeep { UPKEEP_TASK, UPKEEP_CANCEL, UPKEEP_LEAD, UPKEEP_CHECK, UPKEEP_RESHAPE };

/* Sends a random request, and plans the next visit. */
void upkeep_visit(struct world *w);
void upkeep_put(struct world *w, enum upkeep kind, struct buf *out);
void upkeep_on_answer(struct world *w, enum upkeep kind, const struct response *a);

#endif

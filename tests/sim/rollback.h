/* A node comes back from a snapshot of its disk, in the cases that docs/reference/faults.md
 * promises: it has shards of three or more replicas, and the other nodes answer in time. */
#ifndef SIM_ROLLBACK_H
#define SIM_ROLLBACK_H

#include "sim.h"

/* Chooses the fault by the seed's number, and draws nothing from the world's stream. */
void rollback_open(struct world *w);
void rollback_close(void);
/* At each strike of the chaos. True: a rollback is under way, and no other fault may begin. */
bool rollback_strike(struct world *w);
bool rollback_is_under_way(void);
/* Disables the guard that the mutation names, if any. */
void rollback_set_guards(const struct world *w, struct replica *r);
/* Fails the run if a replica blames a disk that never went back. */
void rollback_check_loss(const struct hosted *h, const struct replica *r);

#endif

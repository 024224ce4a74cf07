/* The nodes' real copies of the look-up tables, on files in RAM that get lost and damaged. */
#ifndef SIM_COPIES_H
#define SIM_COPIES_H

#include "sim.h"

/* At a start. NULL: the seed has no tables. */
struct table_copy *copies_open(struct sim_node *n, folder_id folder);
/* At the end of a process: what was not synced is lost. */
void copies_close(struct sim_node *n);
void copies_wipe(struct sim_node *n);
/* May harm the file of some node, which may be running. */
void copies_strike(struct world *w);

#endif

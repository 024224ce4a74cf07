/* After a run with plan.restores: cuts the committed logs at many times, replays them with
 * tools/backup/offline, and checks each cut. */
#ifndef SIM_RESTORE_H
#define SIM_RESTORE_H

#include "sim.h"

void restore_check(struct world *w);

#endif

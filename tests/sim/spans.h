/* Compares the times that the archive lists with the committed logs. */
#ifndef SIM_SPANS_H
#define SIM_SPANS_H

#include "sim.h"

/* The archive is whole, and has the cut at each listed time. */
void spans_check(struct world *w);
/* An archiver calls this time restorable. */
void spans_check_time(struct world *w, msec_t at_ms);

#endif

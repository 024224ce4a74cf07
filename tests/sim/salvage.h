/* A lost majority: the logs end anywhere, and the cross-check mends that. */
#ifndef SIM_SALVAGE_H
#define SIM_SALVAGE_H

#include "cut.h"

/* The cross-check finds nothing. */
void salvage_check_clean(const struct cut *c, const char *invariant);
/* Some shards go on from the cut, and the others lose all after it. */
void salvage_check(const struct cut *from);

#endif

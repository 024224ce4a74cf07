/* Gives the lines of an order the money that their own amounts do not explain
 * (docs/reference/paid.md). No stored fact depends on the result. No I/O. */
#ifndef PROFILES_ASSIGNING_H
#define PROFILES_ASSIGNING_H

#include "standing.h"

/* Raises `shares`, which are those of shares_spread for `s` with these `charges`. Returns the part
 * of the order's amount that no line gets. */
decimal_t assigning_complete(const struct standing *s, uint32_t charges, decimal_t *shares,
                             struct arena *arena);

#endif

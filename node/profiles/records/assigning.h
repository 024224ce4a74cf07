/* Applies shares_assign to a standing (docs/reference/paid.md). No I/O. */
#ifndef PROFILES_ASSIGNING_H
#define PROFILES_ASSIGNING_H

#include "standing.h"

#include <proto/shares.h>

/* The order before its refunds, in its own currency. It lives in `arena`. */
struct shares_order assigning_sold(const struct standing *s, struct arena *arena);
/* Raises `shares`, which are those of shares_spread for `s` with these `charges`. Returns the part
 * of the order's amount that no line gets. */
decimal_t assigning_complete(const struct standing *s, uint32_t charges, decimal_t *shares,
                             struct arena *arena);

#endif

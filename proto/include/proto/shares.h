/* Spreads what was paid for an order's goods over its lines (docs/reference/paid.md). No I/O.
 *
 * Stored points depend on the result, so it must never change. */
#ifndef PROTO_SHARES_H
#define PROTO_SHARES_H

#include <proto/records.h>

/* Sets a share for each of the `n` lines, between 0 and its `amount`. The shares add up to the
 * goods, unless the lines are worth less. `charges` is as in struct version. */
void shares_spread(struct record_values fields, uint32_t charges, const struct record_values *lines,
                   size_t n, decimal_t *out);

#endif

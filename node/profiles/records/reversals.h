/* The events `order.refund` and `order.void` of a record (docs/reference/orders.md). They follow
 * from its sheet, and count on their own days, also if the record does not stand. No I/O. */
#ifndef PROFILES_REVERSALS_H
#define PROFILES_REVERSALS_H

#include "standing.h"

/* Lists them in `s`, which has the values that its refunds have left, in the schema's currency.
 * `voided`: the void that cancelled it, or NULL. */
void reversals_list(struct standing *s, const struct version *voided, struct arena *arena);
bool reversals_are_equal(const struct standing *a, const struct standing *b);
/* Has it one of the same event and time? */
bool reversals_have_moment(const struct standing *s, const struct standing_reversal *like);
/* `sign` is 1, or -1 to take it back. */
struct behaviour reversals_behaviour(const struct standing_reversal *r, int sign);
void reversals_add_sums(const struct standing *s, int sign, struct facts_builder *out);
void reversals_add_spans(const struct standing *s, struct facts_builder *out);
/* The latest of `day` and the days on which any part of the sheet may have one. */
int32_t reversals_last_day(const struct sheet *s, int32_t day);

#endif

/* The lots of counters that expire: per counter a metric whose rows lie on each lot's last day.
 * The counter's column has the balance. */
#ifndef SEGMENT_INDEX_EXPIRY_H
#define SEGMENT_INDEX_EXPIRY_H

#include "core.h"

void expiry_init(struct metric *lots);
/* INDEX_LOT. */
void expiry_add(struct core *c, const struct index_op *op, uint32_t ordinal);
/* INDEX_LAPSE: takes the lots of days before `today` out of the balances, and drops them. */
void expiry_lapse(struct core *c, int32_t today);
/* The last days that an EXPR_EXPIRING asks for, both inclusive. */
void expiry_period(const struct expr *e, int32_t today, int64_t *from, int64_t *to);

#endif

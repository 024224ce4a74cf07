/* The lots of expiring counters. Each counter has a metric with a row on each lot's last day, and
 * one with a row on the first day of pending points. The counter's column holds the balance. */
#ifndef SEGMENT_INDEX_EXPIRY_H
#define SEGMENT_INDEX_EXPIRY_H

#include "core.h"

void expiry_init(struct metric *lots);
/* INDEX_LOT. */
void expiry_add(struct core *c, const struct index_op *op, uint32_t ordinal);
/* INDEX_LAPSE: subtracts the lots of days before `today` from the balances, adds the points that
 * have begun, and drops both. */
void expiry_lapse(struct core *c, int32_t today);
/* The inclusive range of expiry days that an EXPR_EXPIRING asks for. */
void expiry_period(const struct expr *e, int32_t today, int64_t *from, int64_t *to);

#endif

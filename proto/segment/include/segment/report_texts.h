/* The texts of keys and totals in the answers to reports and breakdowns. */
#ifndef SEGMENT_REPORT_TEXTS_H
#define SEGMENT_REPORT_TEXTS_H

#include <segment/report_cells.h>

/* Appends a shown number or date. False: the date is beyond the calendar. */
bool report_put_shown(struct buf *out, enum measure_type type, wide_t v);
/* Appends a group's value of one key. False: it has none. */
bool report_put_label(struct buf *out, const struct report_key *key,
                      const struct report_label *label);

#endif

/* The noes of a row that is refused or left out
 * (docs/reference/csv-mapping.md#consent-and-opt-outs). They go under one identity, because such a
 * row must link nobody. */
#ifndef IMPORTER_OPT_OUT_H
#define IMPORTER_OPT_OUT_H

#include <importer/parcel.h>
#include <importer/table.h>

/* Sets the event and the sequel of `out`. `no` is from csv_events_read_opt_out, and may be NULL. */
void opt_out_plan(struct table *t, const struct csv_row *row, const struct oneid_event *no,
                  struct table_event *out);

/* Sends `e` under the first of its identities that somebody has, or else under the first. Copies
 * `e`, which must have an identity. With ONEID_OK, it later calls either `on_answer` or
 * `all->on_end`. */
enum oneid_code opt_out_send(const struct sequels *all, const struct oneid_event *e,
                             oneid_cb on_answer, void *ctx);
/* For a row that is unpaid or left out. False: it is refused, because its no would be lost. */
bool opt_out_check(struct table *t, const struct csv_row *row, const struct table_event *out,
                   struct complaint *why);

#endif

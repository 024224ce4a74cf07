/* The table of a report or a top list as JSON or CSV (docs/reference/reports.md), for oneidctl and
 * the gateway. A number is written as its `text`, so it keeps all digits. */
#ifndef FORMATS_TABLE_H
#define FORMATS_TABLE_H

#include <base/emit.h>
#include <formats/export.h>
#include <oneid/report.h>

struct value_names;

enum table_format { TABLE_TEXT, TABLE_JSON, TABLE_CSV };

/* As export_set_form, with the formats table, json and csv. `*out` has the default, and is never
 * TABLE_TEXT unless that was. */
enum error_code table_set_form(struct export_plan *plan, const struct export_form *form,
                               enum table_format *out, struct error *err);

/* Writes "columns" and "rows" into an object that is open. */
void table_emit_rows(struct emit *e, const struct oneid_table *t);
/* The whole answer, with the totals of `r`. `names` may be NULL. */
void table_emit(struct emit *e, const struct oneid_table *t, const struct oneid_result *r,
                const struct value_names *names);
/* Appends to `out`. The plan's names do not matter. */
void table_write_csv(struct buf *out, const struct export_plan *plan, const struct oneid_table *t);

/* The table that `r` must have, with its heads in place of its names: for text and CSV. */
struct oneid_table table_with_heads(const struct oneid_result *r);

#endif

/* Judges the rows of a table's beginning, without sending them. */
#ifndef IMPORTER_PREVIEW_H
#define IMPORTER_PREVIEW_H

#include <importer/table.h>
#include <proto/earn_rules.h>

struct preview_count {
    uint64_t checked, refused;
};

/* True: a router will refuse the event, for its time or its currency for example. */
bool table_foresees_refusal(const struct table *t, const struct csv_event *e,
                            struct complaint *why);

/* An event's values as the earning rules get them from a router. `lines` has room for its lines.
 * The caller frees the `items` of the fields and of each line. */
struct earn_values preview_earn_values(const struct schema *s, const struct schema_event *declared,
                                       const struct oneid_event *e, struct record_values *lines);

/* The points that the schema's `earn` gives an order, before its refunds, and without the rules
 * for levels and birthdays. Returns the number of counters. One is ONEID_NULL if its rules read
 * a look-up table. */
size_t table_foresees_points(const struct table *t, const struct csv_event *e,
                             struct oneid_value out[EARN_RULES_MAX]);

/* `e` NULL: the row would be refused, and `why` says why. */
typedef void (*preview_row_cb)(void *ctx, uint64_t line, const struct csv_event *e,
                               const struct complaint *why);
/* Shows the first ten rows, and up to ten later ones that would be refused. Then it rewinds. */
struct preview_count table_preview(struct table *t, preview_row_cb show, void *ctx);

#endif

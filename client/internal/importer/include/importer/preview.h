/* Judges the rows of a table's beginning, without sending them. */
#ifndef IMPORTER_PREVIEW_H
#define IMPORTER_PREVIEW_H

#include <importer/table.h>

struct preview_count {
    uint64_t checked, refused;
};

/* True: a router will refuse the event, for its time or its currency for example. */
bool table_foresees_refusal(const struct table *t, const struct csv_event *e,
                            struct complaint *why);

/* The points that the schema's `earn` gives an order, before its refunds, and without the rules
 * for levels and birthdays. Returns the number of counters. */
size_t table_foresees_points(const struct table *t, const struct csv_event *e,
                             struct oneid_value out[EARN_RULES_MAX]);

/* `e` NULL: the row would be refused, and `why` says why. */
typedef void (*preview_row_cb)(void *ctx, uint64_t line, const struct csv_event *e,
                               const struct complaint *why);
/* Shows the first ten rows, and up to ten later ones that would be refused. Then it rewinds. */
struct preview_count table_preview(struct table *t, preview_row_cb show, void *ctx);

#endif

/* The columns of an export of events, and the rows that one event gives. */
#ifndef EXPORTER_LAYOUT_H
#define EXPORTER_LAYOUT_H

#include <exporter/exporter.h>
#include <oneid/history.h>

struct export_layout {
    struct export_plan plan;                      /* its fields are the columns after one_id */
    const struct schema_event *event, *line;      /* `line` NULL: a row for each event */
    const struct schema_field *fields[NAMES_MAX]; /* by column; NULL: the column is no field */
    size_t n_own;                                 /* the columns before the line's number */
    bool is_of_steps;                             /* of automations or of campaigns */
    char names[NAMES_MAX][2 * NAME_MAX_LEN + 2];
};

/* ERR_USAGE begins with the option's name. */
enum error_code export_layout_init(struct export_layout *l, const struct exporter_options *o,
                                   struct error *err);
/* False: the item has a field that the schema lacks. */
bool export_layout_fits(const struct export_layout *l, const struct oneid_history_item *item);
/* A hash of the item that a merge leaves alone. So do a record's refunds and corrections, unless
 * they move its time. */
uint64_t export_layout_fingerprint(const struct export_layout *l,
                                   const struct oneid_history_item *item, uint64_t seed);
/* Returns the number of rows. `ids` as in export_write_page. */
size_t export_layout_write(const struct export_layout *l, uint64_t person,
                           const struct oneid_history_item *item, const struct export_id_list *ids,
                           struct buf *out);

#endif

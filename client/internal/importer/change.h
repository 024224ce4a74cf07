/* Gives the row of a message its place among the changes, and its message id. Only for this folder.
 */
#ifndef IMPORTER_CHANGE_H
#define IMPORTER_CHANGE_H

#include <importer/table.h>

/* An envelope_rank_cb for a struct table. */
struct envelope_rank change_rank(const void *table, const struct csv_row *row);
/* `out` has the event of `e`, and then borrows from the table. Only a file can fail: as tally_add.
 */
enum error_code change_stamp(struct table *t, const struct csv_row *row, const struct csv_event *e,
                             struct table_event *out, struct error *err);

#endif

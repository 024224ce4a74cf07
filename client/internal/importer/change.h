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

#define CHANGE_LACKS_TABLE                                                                         \
    "'message_ids: per_table' needs the feed's pattern for these rows; give it as oneidctl "       \
    "import --table PATTERN"
/* Puts the table's pattern before the event's message id, if the mapping says so. ERR_CONFIG. */
enum error_code change_name_per_table(struct table *t, struct table_event *out, struct error *err);
/* Last, for a member's row: lets the shard compare its cells with those that the source has sent.
 */
void change_mark_cells(struct table *t, const struct csv_row *row, struct table_event *out);
/* For a member's row in a feed: closes or opens her account. A deleted row's identities all become
 * former ones, so its event has none. */
void change_follow_account(struct table *t, const struct csv_row *row, struct table_event *out);

#endif

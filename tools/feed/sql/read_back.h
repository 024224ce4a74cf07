/* Judges one row by the profile or the history that oneid has of its person
 * (docs/internals/sql-totals.md#reading-back). Calls block. */
#ifndef FEED_SQL_READ_BACK_H
#define FEED_SQL_READ_BACK_H

#include "tracker.h"

/* For a row that oneid should have as it is. NULL: there is nothing to compare. */
struct oneid_call *read_back_ask(struct tracker *t, const struct query_row *row);
/* `answer` is that call's. Counts what it has compared in the report. `difference` stays zero, or
 * gets what differs and the remedy, without a value of the row. */
enum error_code read_back_judge(struct tracker *t, const struct query_row *row,
                                const struct oneid_result *answer, struct error *difference,
                                struct error *err);
/* Lists an open member's row as refused if one of its identities cannot be linked. It asks nobody.
 */
void read_back_check_links(struct tracker *t, const struct query_row *row);

#endif

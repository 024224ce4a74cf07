/* Reconciles a table: sees every row, and says what the file adds up to and what is not understood
 * (docs/reference/reconciliation.md). One owner, and one thread at a time.
 *
 * A first pass:   table_begin, [table_preview], reconcile_pass, reconcile_result, reconcile_reread.
 * While sending:  table_begin, reconcile_start, table_next ..., reconcile_result.
 *
 * The caller sends no row of a file that has a stop. */
#ifndef IMPORTER_RECONCILE_H
#define IMPORTER_RECONCILE_H

#include <importer/reconciliation.h>
#include <importer/table.h>
#include <oneid/v1/tables.pb-c.h>

/* --- with a table; it owns t->reconcile --- */

/* From now on t->reconcile is fed each row that is read. Call it after table_begin and
 * table_preview, before any other row. Memory stays below t->tally.memory_max if that is set.
 * ERR_NOMEM. */
enum error_code reconcile_start(struct table *t, struct error *err);
/* Starts, and reads all rows. The errors of table_fill end it at once; ERR_INVALID names the line
 * from which nothing can be read. Unless t->reconcile is NULL, it then has the rows so far. */
enum error_code reconcile_pass(struct table *t, struct error *err);
/* Returns to the first row. `input` is a new one of the same bytes and stays the caller's, who may
 * close the old one first. The mapping and the findings stay, and no more rows are fed. Its errors
 * are those of table_open and table_fill, and ERR_INVALID if the head has changed. */
enum error_code reconcile_reread(struct table *t, struct unpack *input, bool is_converted,
                                 struct error *err);

/* --- the core; no I/O --- */

struct reconcile;
/* Keeps `map`, and `events` until the last row. `memory_max`: bytes for identities and keys, if
 * less than the usual 64 MiB; else 0. NULL: out of memory. */
struct reconcile *reconcile_open(const struct column_map *map, const struct csv_row *head,
                                 struct csv_events *events, size_t memory_max);
void reconcile_close(struct reconcile *r);
/* Borrows all for the call. `rows`: one, or those of an order; n_cells 0: they are unreadable.
 * `e`: their event, or NULL. `why`: the refusal, or NULL. Both: the order came before. */
void reconcile_add(struct reconcile *r, const struct csv_row *rows, const struct csv_event *e,
                   const struct complaint *why);
/* Grows its tables ahead, so that the next rows are quick. */
void reconcile_reserve(struct reconcile *r, size_t rows);
/* The file has no more rows. */
void reconcile_end(struct reconcile *r);
/* After the last row: some orders go on further down. Check the file anew, with the table's
 * `sorts`. */
bool reconcile_wishes_sort(const struct reconcile *r);
/* The next page of a look-up table whose names a column may have, for tables_ask without a table.
 * NULL: none is left. Ask after the last row, and before the first wish. */
const Oneid__V1__TableQuery *reconcile_wish_rows(struct reconcile *r);
/* Answers that. `page` NULL: it cannot be read. */
void reconcile_know_rows(struct reconcile *r, const Oneid__V1__TablePage *page);
/* The key of the next breakdown whose values would help, such as "city". NULL: none is left. */
const char *reconcile_wish(struct reconcile *r);
/* Answers the last wish, before reconcile_result. Without that, a column has no `fresh` values. */
void reconcile_know(struct reconcile *r, struct bytes values);
/* Writes such values, each with a NUL. False: the answer is not whole, so some would look new. */
bool reconcile_list_values(const struct oneid_result *breakdown, struct buf *out);
/* Takes some milliseconds. Later rows are ignored, and later calls give the same result, which
 * lives until reconcile_close. NULL: out of memory. */
const struct reconciliation *reconcile_result(struct reconcile *r);
/* Of rows that were just read, and that the check does not refuse. */
struct reconciled_share reconcile_share_of(struct csv_events *events, const struct csv_row *rows);

#endif

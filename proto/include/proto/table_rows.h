/* The rows of look-up tables as they travel (oneid/v1/tables.proto). */
#ifndef PROTO_TABLE_ROWS_H
#define PROTO_TABLE_ROWS_H

#include <lookup/draft.h>
#include <oneid/v1/tables.pb-c.h>
#include <proto/generated.h>

/* Puts the rows of a TableChanges into the draft, in their order. ERR_MALFORMED: one is out of
 * bounds, and the draft is unchanged. */
enum error_code table_changes_apply(struct lookup_draft *d, Oneid__V1__TableRow *const *rows,
                                    size_t n, struct error *err);
/* Tells whether a cell has a column, a type, and a value within that type's bounds. */
bool table_cell_is_valid(const Oneid__V1__TableCell *c);
/* A cursor of COMMAND_TABLE_SEARCH is so many zeroes, and then a key. One of shard 0 is shorter. */
enum { TABLE_SEARCH_CURSOR_HEAD = 4 };
/* The test of a search in keys and names. It ignores the case of ASCII letters. */
bool table_text_contains(struct bytes text, struct bytes search);

#endif

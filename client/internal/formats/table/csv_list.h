/* The elements of a list in one cell (docs/csv.md). */
#ifndef FORMATS_CSV_LIST_H
#define FORMATS_CSV_LIST_H

#include <formats/csv_event.h>

/* Is it a list as programs write it: ["a","b"], ['a'], {a,b} or "a","b"? */
bool csv_list_is_quoted(struct bytes text);
/* Does it have one of ;；，、 where the mapping does not split? */
bool csv_list_has_other_separator(const struct column_map *m, struct bytes text);
/* Gives the event the coupons that any of its rows has in column `c`, each once. Any usual
 * separator parts them. False: out of memory. */
bool csv_list_read_coupons(struct csv_events *e, const struct csv_row *rows,
                           const struct column *c);
/* Appends a look-up table's list as JSON: [["D1",0.8],"N2"]. The cell is such JSON, or has its
 * elements between the mapping's separators. False: its JSON is broken. */
bool csv_list_write_json(const struct column_map *m, struct bytes text, struct buf *out);

#endif

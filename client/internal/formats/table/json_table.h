/* A line of JSON as a row of a table: its keys name the columns (docs/reference/files.md). Zero it
 * to start.
 */
#ifndef FORMATS_JSON_TABLE_H
#define FORMATS_JSON_TABLE_H

#include <base/arena.h>
#include <formats/event_line.h>

struct json_cell {
    struct bytes name, text; /* the text is as CSV would have it */
};

struct json_table {
    struct arena arena;
    struct buf cells; /* struct json_cell */
    struct buf text;
    bool is_event; /* the line is an event or an SDK's call, not a row */
};

/* The cells live until the next call. False: refused. */
bool json_table_read(struct json_table *t, struct bytes line, const struct json_cell **cells,
                     size_t *n, struct complaint *why);
void json_table_close(struct json_table *t);
struct document;
struct tree;
/* The cell of one value, in the document's arena. No data: out of memory. */
struct bytes json_table_text(struct document *d, const struct tree *v, struct buf *scratch);
/* Appends the number so that its point cannot be taken for a mark of thousands. */
void json_table_put_real(struct buf *out, double v);

#endif

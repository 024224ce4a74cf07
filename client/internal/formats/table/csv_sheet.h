/* A workbook's rows arrive as CSV (workbook_sheet.c). Some cells have several readings, and only
 * their column's role can choose one: merged cells, and numbers whose format adds a text.
 *
 * Such a cell is SHEET_TAG, 'A' plus its marks, the length of the plain text, ':', the plain text,
 * and the shown text if that differs. Any text that begins with SHEET_TAG is written so, too. */
#ifndef FORMATS_CSV_SHEET_H
#define FORMATS_CSV_SHEET_H

#include <cluster/column_map.h>
#include <formats/csv.h>

/* Shown by a formula that was never computed. */
#define SHEET_NO_RESULT "#NO_RESULT!"

enum { SHEET_TAG = 1 };

enum sheet_mark {
    SHEET_MERGED = 1,   /* the value is that of a row above */
    SHEET_UNHASHED = 2, /* the message id takes the cell for empty */
    SHEET_CURRENCY = 4, /* shown: a currency's sign, and the plain number */
    SHEET_UNCOMPUTED = 8,
    SHEET_DURATION = 16
};

struct sheet_cell {
    struct bytes plain; /* without the format's texts; message ids are made of it */
    struct bytes shown;
    unsigned marks;
};

/* The current row. Zero it to start, and free `text`. */
struct csv_sheet {
    struct sheet_cell cells[COLUMNS_MAX];
    struct bytes plain[COLUMNS_MAX]; /* as in struct csv_row */
    struct bytes *chosen;            /* the row's cells */
    size_t n;
    struct buf text;
};

/* Was csv_count_rows called? */
bool csv_is_sheet(const struct csv *c);

/* Replaces tagged cells by their likeliest reading. If there is one, sets row->sheet and
 * row->text. Keeps `cells`. */
void csv_sheet_unwrap(struct csv_sheet *s, struct bytes *cells, size_t n, struct csv_row *row);

#endif

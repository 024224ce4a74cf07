/* Prints text in aligned columns, by the width that a terminal gives each character.
 *
 *     struct grid g = {0};
 *     FILE *rows = grid_begin(&g, stdout, "<  >8  ");
 *     fprintf(rows, "city\tmembers\t\n上海\t%u\tthe largest\n", n);
 *     grid_end(&g);
 *
 * A tab ends a cell. The text after a line's last tab begins where the next cell would. A line
 * without tabs is printed as it is. No line ends with padding. Escape the tabs and line breaks of
 * external data before you write it. */
#ifndef BASE_GRID_H
#define BASE_GRID_H

#include <stdbool.h>
#include <stdio.h>

enum { GRID_COLUMNS_MAX = 96 };

struct grid_column {
    size_t width, gap; /* in terminal columns; the gap follows the cell */
    bool is_right;     /* aligned to the right */
    bool grows;        /* to its widest cell */
};

/* Zero it to start. If it is used again with the same layout, its columns stay at least as wide. */
struct grid {
    FILE *out, *rows;
    char *text; /* of `rows` */
    size_t len, indent, n_columns;
    struct grid_column columns[GRID_COLUMNS_MAX];
};

/* Returns the stream for the rows, and aborts without memory. `out` NULL: the rows are only
 * measured.
 *
 * In `layout`, '<' is a column aligned to the left, and '>' one aligned to the right. A number
 * after it fixes its width: a wider cell pushes the rest of its line. Spaces are the indent and the
 * gaps. Further cells are laid out like the last column. */
FILE *grid_begin(struct grid *g, FILE *out, const char *layout);
/* Prints the rows, and closes their stream. Returns the width of indent, columns and gaps. */
size_t grid_end(struct grid *g);

#endif

/* A person's history for people: a row for each item, with its details and lines beneath it. */
#ifndef CTL_HISTORY_TABLE_H
#define CTL_HISTORY_TABLE_H

#include <base/grid.h>
#include <oneid/history.h>

#include <stdio.h>

/* Set `out` and zero the rest. Columns only grow from page to page. */
struct history_table {
    FILE *out;
    size_t n_rows;
    struct grid grid;
};

void history_table_show(struct history_table *t, const struct oneid_history_page *page);

#endif

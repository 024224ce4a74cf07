/* A person's history for people: a row for each item, with its details and lines beneath it. */
#ifndef CTL_HISTORY_TABLE_H
#define CTL_HISTORY_TABLE_H

#include <oneid/history.h>

#include <stdio.h>

enum { HISTORY_COLUMNS = 4 }; /* that are padded: event, key, amount, state */

/* Set `out` and zero the rest. Columns only grow from page to page. */
struct history_table {
    FILE *out;
    size_t n_rows;
    size_t widths[HISTORY_COLUMNS];
};

void history_table_show(struct history_table *t, const struct oneid_history_page *page);

#endif

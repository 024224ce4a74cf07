/* A ReportTable that the router fills cell by cell, as the answer of a gather. */
#ifndef COUNT_PLAIN_TABLE_H
#define COUNT_PLAIN_TABLE_H

#include "gather_internal.h"

#include <oneid/v1/report.pb-c.h>

enum { PLAIN_COLUMNS_MAX = 6 };

struct plain_column {
    const char *name;
    Oneid__V1__ReportKind kind;
};
#define PLAIN_KIND(kind) ONEID__V1__REPORT_KIND__REPORT_KIND_##kind

struct plain_table {
    struct gather *g;
    Oneid__V1__ReportColumn columns[PLAIN_COLUMNS_MAX];
    size_t n_columns;
    bool has_failed; /* no memory */
};

/* No column may get more than `rows_max` cells. */
void plain_table_open(struct plain_table *t, struct gather *g, const struct plain_column *columns,
                      size_t n_columns, size_t rows_max);
/* An empty text is no value. */
void plain_table_add(struct plain_table *t, size_t column, struct bytes text);
void plain_table_add_number(struct plain_table *t, size_t column, uint64_t n, bool is_known);
/* Packs it into the gather's answer. The first `n_keys` columns are keys. ERR_NOMEM. */
enum error_code plain_table_answer(struct plain_table *t, uint32_t n_keys);

#endif

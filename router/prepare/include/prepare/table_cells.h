/* Translates between the rows of look-up tables as clients know them, by names and texts, and as
 * shard 0 does. It applies the caller's grant, and changes the messages in place. */
#ifndef PREPARE_TABLE_CELLS_H
#define PREPARE_TABLE_CELLS_H

#include <base/clock.h>
#include <proto/grant.h>
#include <proto/table_rows.h>

/* What a request is judged by. All is borrowed. */
struct table_access {
    const struct schema *schema;
    const struct grant *grant;
    const struct schema_table *table; /* from prepare_table */
    struct arena *arena;
    msec_t now_ms;
};

/* The next three give ERR_INVALID, ERR_NOT_FOUND, ERR_UNKNOWN_NAME, ERR_TOO_LARGE or ERR_DENIED. No
 * text has a value. */
enum error_code prepare_table(struct table_access *a, struct bytes name, struct error *err);
enum error_code prepare_table_write(const struct table_access *a, Oneid__V1__TableWrite *w,
                                    struct error *err);
/* Names the columns that the caller gets. */
enum error_code prepare_table_query(const struct table_access *a, Oneid__V1__TableQuery *q,
                                    struct error *err);
/* Gives the cells their names, and leaves out those that the schema lacks or the grant hides. */
void prepare_table_page(const struct table_access *a, Oneid__V1__TablePage *page);
/* Describes the tables that the caller may read or write, and leaves out the others. */
void prepare_table_sizes(const struct table_access *a, Oneid__V1__TableSizes *sizes);

#endif

/* The rows of look-up tables, such as products and shops (docs/reference/tables.md). All calls get
 * ONEID_ERR_NOT_FOUND for a table that the schema lacks. */
#ifndef ONEID_TABLES_H
#define ONEID_TABLES_H

#include <oneid/oneid.h>

#ifdef __cplusplus
extern "C" {
#endif

struct oneid_table_row {
    size_t size; /* sizeof this struct */
    const char *key;
    /* By column; the row's name is the value `name`. A date is a text such as "2027-01-31". In a
     * result, a number also has its exact digits in `text`. */
    const struct oneid_value *values;
    size_t n_values;
    /* NULL, or one pointer for each value. That is NULL, or has a weight for each key of the list,
     * where NAN means none. */
    const double *const *weights;
    int64_t updated_ms; /* a write with an earlier time than the row's loses; 0: none */
    bool if_version;    /* in a write: the row must have `version`, or not exist if that is 0 */
    uint64_t version;   /* of the row's last change */
};

/* Numbers of rows. */
struct oneid_table_written {
    uint32_t added, changed, unchanged, removed;
    uint32_t older; /* they lost by `updated_ms` */
};

struct oneid_table_rows {
    const struct oneid_table_row *const *rows;
    size_t n_rows;
    const char *cursor; /* for the next page; "": this is the last */
    uint64_t total;     /* of the table's rows */
};

/* Role writer. Changes only the columns that a row names, and ONEID_NULL clears one. All rows are
 * taken, or none. ONEID_ERR_INVALID: a mistake in a row, or a limit, such as 256 KiB for one call.
 * ONEID_ERR_CONFLICT: a row has another version. */
ONEID_CALL struct oneid_call *oneid_table_put(struct oneid_client *c, const char *table,
                                              const struct oneid_table_row *const *rows, size_t n,
                                              uint32_t deadline_ms);
/* Role writer. A key without a row is no error. */
ONEID_CALL struct oneid_call *oneid_table_delete(struct oneid_client *c, const char *table,
                                                 const char *const *keys, size_t n,
                                                 uint32_t deadline_ms);
ONEID_API const struct oneid_table_written *
oneid_result_table_written(const struct oneid_result *r);

/* Gets the rows of 1 to 1,000 keys. A key without a row is left out. */
ONEID_CALL struct oneid_call *oneid_table_read(struct oneid_client *c, const char *table,
                                               const char *const *keys, size_t n,
                                               uint32_t deadline_ms);
/* Gets a page of the rows whose key or name contains `search`; NULL or "": of all. `cursor` is NULL
 * or "" for the first page. A page has at most `limit` rows (0: the most, which is 1,000), and may
 * be shorter although more follow. */
ONEID_CALL struct oneid_call *oneid_table_list(struct oneid_client *c, const char *table,
                                               const char *search, const char *cursor,
                                               uint32_t limit, uint32_t deadline_ms);
ONEID_API const struct oneid_table_rows *oneid_result_table_rows(const struct oneid_result *r);

#ifdef __cplusplus
}
#endif

#endif

/* One version of the copied look-up tables, in RAM (docs/internals/tables.md).
 *
 * A version is immutable and counts its references, so any thread may read it. It shares all
 * unchanged pages with the version that it was made from (lookup/draft.h). Tables and columns are
 * borrowed from their version.
 *
 * NULL is a valid version, table and column in every function, and stands for an empty one. */
#ifndef LOOKUP_LOOKUP_H
#define LOOKUP_LOOKUP_H

#include <cluster/tables.h>

struct lookup;
struct lookup_table;
struct lookup_column;

#define LOOKUP_NONE UINT32_MAX /* no row, or no value; it may be passed as a row */

const struct lookup *lookup_retain(const struct lookup *v);
void lookup_release(const struct lookup *v);
uint64_t lookup_version(const struct lookup *v);
/* The bytes of its pages, whether they are shared or not. */
uint64_t lookup_bytes(const struct lookup *v);
/* Of all keys and values. It does not depend on how the version was made. */
uint64_t lookup_digest(const struct lookup *v);

/* --- rows --- */

const struct lookup_table *lookup_table(const struct lookup *v, name_id table);
/* For a walk through all. NULL: `i` is past the last. */
const struct lookup_table *lookup_table_at(const struct lookup *v, size_t i, name_id *id);
/* The number of the key's row, or LOOKUP_NONE. */
uint32_t lookup_find(const struct lookup_table *t, struct bytes key);
/* The same, but a removed row keeps its place: it has no values, until its key is written again. */
uint32_t lookup_place(const struct lookup_table *t, struct bytes key);
/* All rows' numbers are below this. Some of the places may hold removed rows. */
uint32_t lookup_places(const struct lookup_table *t);
uint32_t lookup_n_rows(const struct lookup_table *t);
bool lookup_has_row(const struct lookup_table *t, uint32_t row);
/* Has it a value beside its name? A file of orders makes rows that have none. */
bool lookup_is_described(const struct lookup_table *t, uint32_t row);
/* A described row, or any row of a table that has no described one. */
bool lookup_is_listed(const struct lookup_table *t, uint32_t row);
struct bytes lookup_key(const struct lookup_table *t, uint32_t row);
/* Two versions of a table with the same numbering give a key the same place, if both have one for
 * it. The later version may have further places. 0: the table is NULL. */
uint64_t lookup_numbering(const struct lookup_table *t);
/* Two versions of a table with the same stamp have the same keys at the same places, and the same
 * ones are described. */
uint64_t lookup_rows_stamp(const struct lookup_table *t);

/* --- values --- */

/* NULL: no row has had a value of this column and type. */
const struct lookup_column *lookup_column(const struct lookup_table *t,
                                          const struct schema_column *column);
/* As lookup_table_at. */
const struct lookup_column *lookup_column_at(const struct lookup_table *t, size_t i, name_id *id,
                                             enum cell_type *type);
/* Two columns with the same stamp have the same value for every key, and the same numbers for
 * their rows and values. Stamps and numberings are unique in the process, so they can key a cache,
 * but mean nothing outside it. 0: the column is NULL. */
uint64_t lookup_stamp(const struct lookup_column *c);
/* An enum or a text. Empty: the row has no value. */
struct bytes lookup_text(const struct lookup_column *c, uint32_t row);
/* A number in millionths, or a date as a day. False: the row has no value. */
bool lookup_number(const struct lookup_column *c, uint32_t row, int64_t *out);
/* An enum numbers its values from 0. A number may no longer be used by any row. */
uint32_t lookup_value(const struct lookup_column *c, uint32_t row);
/* Replaces each row by its lookup_value. Far faster than one by one, in a large table. */
void lookup_values(const struct lookup_column *c, uint32_t *rows, size_t n);
uint32_t lookup_n_values(const struct lookup_column *c);
struct bytes lookup_value_text(const struct lookup_column *c, uint32_t value);
uint32_t lookup_value_find(const struct lookup_column *c, struct bytes text);

/* The value of one key, for those who read few. */
struct lookup_cell {
    bool has_row;
    bool has_value;
    struct bytes text;
    int64_t number;
};
struct lookup_cell lookup_read(const struct lookup *v, const struct schema_column *column,
                               struct bytes key);

/* Tells whether `counts` is true for any key whose value in the column differs between the two
 * versions. It skips the pages that they share. */
bool lookup_any_change(const struct lookup *a, const struct lookup *b,
                       const struct schema_column *column,
                       bool (*counts)(void *ctx, struct bytes key), void *ctx);

#endif

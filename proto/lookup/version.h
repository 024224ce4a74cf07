/* The inside of a version, for its readers and its drafts. */
#ifndef LOOKUP_VERSION_H
#define LOOKUP_VERSION_H

#include "words.h"

#include <lookup/lookup.h>

/* A cell of 0 has no value. An enum's cell is its value's number + 1, and a text's is its offset in
 * `values.texts`. A number or date has 8 bytes, with the sign bit inverted. */
#define NUMBER_SIGN (UINT64_C(1) << 63)

struct lookup_column {
    name_id id;
    enum cell_type type;
    uint64_t stamp;
    struct pages cells; /* by row */
    struct words values;
};

enum row_state { ROW_NONE, ROW_BARE, ROW_DESCRIBED };

struct lookup_table {
    name_id id;
    uint32_t n_rows, n_described;
    uint64_t numbering, rows_stamp;
    uint64_t waste; /* bytes that changes may have left unused */
    struct words keys;
    struct pages states; /* a byte for each key, with its enum row_state */
    struct lookup_column *columns;
    size_t n_columns;
    struct near_trees *trees; /* shared while the table is unchanged; NULL only in a draft */
};

struct lookup {
    atomic_size_t references;
    uint64_t version;
    struct lookup_table *tables;
    size_t n_tables;
};

static inline bool is_numeric(enum cell_type type)
{
    return type == CELL_NUMBER || type == CELL_DATE;
}

static inline enum row_state state_of(const struct lookup_table *t, uint32_t row)
{
    return t ? *(const uint8_t *)pages_read(&t->states, row) : ROW_NONE;
}

uint64_t lookup_table_bytes(const struct lookup_table *t);
void lookup_table_close(struct lookup_table *t);

/* near.c */
struct near_trees *near_trees_new(void);
void near_trees_retain(struct near_trees *all);
void near_trees_release(struct near_trees *all);

#endif

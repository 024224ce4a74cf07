/* Counts and sums of a chunk by one key, straight from narrow columns. Each value that the key may
 * have in the chunk has a place in a slice, and so has the lack of one. */
#ifndef SEGMENT_INDEX_REPORT_COLUMNS_H
#define SEGMENT_INDEX_REPORT_COLUMNS_H

#include "formula.h"
#include "slice.h"

#include <segment/report_cells.h>

struct report_places {
    const struct column_chunk *key;
    const uint64_t *members;
    uint64_t taken[SLICE_WORDS];   /* the places that have members */
    uint64_t present[SLICE_WORDS]; /* those of them that have a value */
    int64_t at[SLICE_SIZE];        /* the value */
    uint64_t tallies[SLICE_SIZE];  /* of the members */
};

bool report_column_is_key(const struct formula_column *c);
/* Can it be added up? */
bool report_column_is_narrow(const struct formula_column *c);

/* Borrows the key's column and `members`. */
void report_places_find(const struct formula_column *key, const uint64_t *members,
                        struct report_places *out);
/* TOTAL_MEMBERS or TOTAL_SUM of a column; NULL counts all members. `groups` is by place, and
 * `cells` by group. */
void report_places_fold(const struct report_places *p, enum report_fold fold,
                        const struct formula_column *c, const uint32_t *groups,
                        struct report_cell *cells);

#endif

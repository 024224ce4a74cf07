/* Gives each member of a slice the number of its group in a report.
 *
 * Each key numbers its values as they appear, from 1; 0 is "no value". The first key's numbers are
 * the groups so far, and each further key numbers the pairs of a group so far and its own number.
 * Hash tables have the numbers, and dense arrays in front of them serve nearly all members. */
#ifndef SEGMENT_INDEX_GROUPING_H
#define SEGMENT_INDEX_GROUPING_H

#include "slice.h"

#include <segment/report_cells.h>

struct numbering {
    int64_t *values; /* by number */
    uint32_t *slots; /* numbers; 0: empty */
    uint32_t n, room;
    unsigned shift; /* from a hash to a slot */
};

struct grouping_key {
    struct numbering values;
    uint32_t *near; /* the numbers of the values from `base` on; 0: not known */
    int64_t base;
    struct numbering pairs;
    uint32_t *grid; /* those of the pairs, `columns` for each group so far */
    uint32_t rows, columns;
};

/* Set the first two fields, and zero the rest. */
struct grouping {
    const struct report *report; /* with at least one key */
    struct arena *arena;
    struct grouping_key keys[REPORT_KEYS_MAX];
    uint32_t groups[SLICE_SIZE]; /* by position, of the last slice */
    uint32_t end;      /* all groups are below it, and some of those may have no members */
    uint32_t n_hashed; /* the members so far, until the dense arrays are used */
    bool has_too_many, is_out_of_memory;
};

/* `keys` has the values of each key. False: one of the two flags is set. */
bool grouping_slice(struct grouping *g, const uint64_t *among, const struct slice *keys);
/* The group of those whose keys have these values; NULL: a key has none. False as above. */
bool grouping_one(struct grouping *g, const int64_t *const *values, uint32_t *out);
/* The number of each key of a group that has members. */
void grouping_split(const struct grouping *g, uint32_t group, uint32_t out[REPORT_KEYS_MAX]);
/* All numbers of the key are below it. */
uint32_t grouping_key_end(const struct grouping *g, size_t key);
/* The value, or the number of the range, that a key's number from 1 stands for. */
int64_t grouping_value(const struct grouping *g, size_t key, uint32_t number);

#endif

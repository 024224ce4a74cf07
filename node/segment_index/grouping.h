/* Gives each member of a chunk the number of its group in a report.
 *
 * Each key numbers its values as they appear, from 1; 0 is "no value". The first key's numbers are
 * the groups so far, and each further key numbers the pairs of a group so far and its own number.
 * Hash tables have the numbers, and dense arrays in front of them serve nearly all members. */
#ifndef SEGMENT_INDEX_GROUPING_H
#define SEGMENT_INDEX_GROUPING_H

#include "values.h"

#include <segment/report_cells.h>

/* Runs the block for each set bit of a chunk's bitmap, with `low` set. */
#define EACH_POSITION(words, low, block)                                                           \
    for (size_t w_ = 0; w_ < CHUNK_WORDS; w_++) {                                                  \
        for (uint64_t bits_ = (words)[w_]; bits_; bits_ &= bits_ - 1) {                            \
            size_t low = w_ * 64 + (unsigned)__builtin_ctzll(bits_);                               \
            block                                                                                  \
        }                                                                                          \
    }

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
    uint32_t *groups;  /* by position, of the last chunk */
    uint32_t *numbers; /* scratch */
    uint32_t end;      /* all groups are below it, and some of those may have no members */
    bool has_too_many, is_out_of_memory;
};

/* `keys` has the values of each key. False: one of the two flags is set. */
bool grouping_chunk(struct grouping *g, const uint64_t *among, struct values *const *keys);
/* The number of each key of a group that has members. */
void grouping_split(const struct grouping *g, uint32_t group, uint32_t out[REPORT_KEYS_MAX]);
/* All numbers of the key are below it. */
uint32_t grouping_key_end(const struct grouping *g, size_t key);
/* The value, or the number of the range, that a key's number from 1 stands for. */
int64_t grouping_value(const struct grouping *g, size_t key, uint32_t number);

/* NULL: no memory. */
struct values *values_in_arena(struct arena *arena);

#endif

/* The inner loops of a report: they add the values of one slice to totals and buckets. `groups` has
 * the group of each position; NULL: all are in group 0. */
#ifndef SEGMENT_INDEX_REPORT_FOLDS_H
#define SEGMENT_INDEX_REPORT_FOLDS_H

#include "slice.h"

#include <segment/report_cells.h>

/* `cells` has one for each group. */
void report_fold_members(const uint64_t *members, const uint32_t *groups,
                         struct report_cell *cells);
void report_fold_sums(struct slice v, const uint32_t *groups, struct report_cell *cells);
void report_fold_ranges(struct slice v, const uint32_t *groups, struct report_cell *cells);

/* Cuts the range of a search into buckets. Amounts spread over orders of magnitude, so a wide range
 * is cut by logarithms. All shards of a cluster must cut alike. */
struct report_scale {
    int64_t least;
    uint64_t span;
    bool is_linear;
    unsigned shift;
    int64_t base; /* of the first bucket */
    struct report_cell *buckets;
};

/* `scales` has one for each group; NULL: the group has no search. */
void report_fold_buckets(struct slice v, const uint32_t *groups,
                         const struct report_scale *const *scales);
/* Adds `counts[i]` events with `numbers[i]` to the range and the buckets of `groups[i]`. Either of
 * the last two may be NULL. A negative count lowers `members`, and leaves the ends as they are. */
void report_fold_events(const int64_t *numbers, const int32_t *counts, const uint32_t *groups,
                        size_t n, struct report_cell *ranges,
                        const struct report_scale *const *scales);

/* The buckets of all searches of a round. */
struct report_searches {
    struct report_scale *scales; /* by search */
    struct report_cell *buckets;
    size_t n_buckets;
};

/* False: no memory. */
bool report_searches_init(struct report_searches *s, const struct report_round *round,
                          struct arena *arena);
/* The first search of the group with these labels. Its last one is before `*end`. */
size_t report_searches_find(const struct report_round *round, const struct report_label *labels,
                            size_t n_keys, size_t *end);
/* Lists the buckets that have members. False: no memory. */
bool report_searches_share(const struct report_searches *s, struct arena *arena,
                           struct report_share *out);

#endif

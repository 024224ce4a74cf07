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

struct report_scale report_scale_of(const struct report_search *s, struct report_cell *buckets,
                                    uint32_t n_buckets);
/* `scales` has one for each group; NULL: the group has no search. */
void report_fold_buckets(struct slice v, const uint32_t *groups,
                         const struct report_scale *const *scales);

#endif

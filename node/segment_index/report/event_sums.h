/* The count and the sums of each group in a report over events. Counts and hundredths, which nearly
 * all rows have, are added in 64 bits straight from the block's columns. */
#ifndef SEGMENT_INDEX_EVENT_SUMS_H
#define SEGMENT_INDEX_EVENT_SUMS_H

#include "scan.h"

#include <base/wide.h>

/* Zero it to start. The arrays have, for each group from 1, its count and then its sums. */
struct event_sums {
    uint8_t columns[EVENT_FIELDS_MAX]; /* of the metric */
    size_t n_columns;
    bool is_wanted;
    int64_t *narrow; /* sums are hundredths */
    wide_t *wide;    /* the rest; sums are millionths */
    uint32_t n_groups;
    uint32_t n_rows; /* in `narrow`, which so cannot overflow */
};

/* Asks for a sum column, or with -1 for the count, and returns its place. */
size_t event_sums_want(struct event_sums *e, int column);
/* After that. False: no memory. */
bool event_sums_init(struct event_sums *e, size_t groups_max, struct arena *arena);
void event_sums_add_group(struct event_sums *e);
/* `is_one`: all rows are in the group of the first. */
void event_sums_add(struct event_sums *e, struct scan *s, const uint32_t *groups, bool is_one);
/* In one loop, adds the rows whose combination has a group in `by_combo`, and takes them out of the
 * piece. False: it has done nothing, because it needs exactly one sum, and narrow columns. */
bool event_sums_add_known(struct event_sums *e, struct scan *s, enum metric_side side,
                          const uint32_t *by_combo);
wide_t event_sums_get(const struct event_sums *e, uint32_t group, size_t place);

#endif

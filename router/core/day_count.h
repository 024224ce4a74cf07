/* Counts all saved segments when a day ends, and has shard 0 store the sums.
 *
 * Segments are counted and stored one by one: while writes arrive, a shard's other queries wait for
 * a running one, and one pass over all segments can take a minute. The counts begin a moment before
 * midnight, while the shards' windows and points are still those of the day. A count that some
 * shard misses is repeated for ten minutes; then the remaining sizes stay unknown. Every router
 * does this, and the first sum of a segment and day stays. */
#ifndef ROUTE_DAY_COUNT_H
#define ROUTE_DAY_COUNT_H

#include "gathers.h"

/* Zero it, and set `gathers`. */
struct day_count {
    struct gathers *gathers;
    int32_t day;     /* the last one that has ended, or is about to */
    msec_t seen_ms;  /* monotonic, like the next two: when the day was last looked at */
    msec_t until_ms; /* no count of `day` begins after this; 0: none is due */
    msec_t again_ms; /* ... or before this */
    struct buf done; /* the name of the last segment that `day` is through with */
    bool is_running; /* there is a task */
    int32_t counted; /* the task's day */
    struct buf name; /* the task's segment */
    struct buf sums; /* the task's SIZES_ADD; empty while it counts */
    struct gather_effects effects;
};

/* Sweeps make a turn each second, so it needs no timer. */
void day_count_tick(struct day_count *c);
void day_count_close(struct day_count *c);

#endif

/* Counts all saved segments when a day ends, and has shard 0 store the sums.
 *
 * The count is a REFRESH like any other, so it holds up neither writes nor the new day. It begins a
 * moment before midnight, while the shards' windows and points are still those of the day. A count
 * that some shard misses is repeated for ten minutes; then the day stays unknown. Every router does
 * this, and the first sums of a day stay. */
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
    bool is_running; /* there is a task */
    int32_t counted; /* the task's day */
    struct buf sums; /* the task's SIZES_ADD; empty while it counts */
    struct gather_effects effects;
};

/* Sweeps make a turn each second, so it needs no timer. */
void day_count_tick(struct day_count *c);
void day_count_close(struct day_count *c);

#endif

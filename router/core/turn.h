/* The surroundings of every module of the core: options, counters, and the time of this turn. */
#ifndef ROUTE_TURN_H
#define ROUTE_TURN_H

#include <core/router.h>

struct turn {
    struct router_options o;
    usec_t now_us;       /* monotonic */
    msec_t now;          /* the same in ms */
    msec_t wall_ms;      /* this machine's clock, which may be wrong */
    msec_t time_ahead;   /* the cluster's time minus `now` ... */
    bool has_time;       /* ... once a shard has told it */
    msec_t eased_at;     /* when `time_ahead` last gave up a millisecond */
    uint32_t generation; /* of the map; 0 without one */
    uint64_t draws;      /* of random numbers */
    struct router_figures figures;
};

void turn_begin(struct turn *t, struct router_time now);
/* The cluster's time; the own clock until a shard has told it. */
msec_t turn_cluster_ms(const struct turn *t);
/* `time_ms` 0: the shard does not know it. */
void turn_learn_time(struct turn *t, uint64_t time_ms);
uint64_t turn_random(struct turn *t);

#endif

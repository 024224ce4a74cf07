/* Decides whether a node may leave the cluster. A pure function of the cluster status. */
#ifndef CTL_GUARD_H
#define CTL_GUARD_H

#include <health/cluster_status.h>

/* The node's shards that would be unavailable without it. */
struct guard {
    size_t n_shards;
    uint16_t shards[8]; /* the first ones */
    char what[400];     /* which, and why */
    char help[512];
    bool is_led; /* of guard_task: all these shards still have a leader */
};

/* A task that moves this node's replicas can end only while its shards and shard 0 have their
 * majorities. A shard that is splitting needs its own, to end the split first. True: they have. */
bool guard_task(const struct cluster_status *v, uint16_t node, struct guard *out);
/* A shard stays available if a majority of the remaining voters answers. If no voter remains, the
 * node must be up until its data has moved. True: no shard is at risk. */
bool guard_removal(const struct cluster_status *v, uint16_t node, struct guard *out);

#endif

/* Has a shard the voters for a majority, and what is the way out if not? Pure functions of the
 * cluster status. */
#ifndef HEALTH_MAJORITY_H
#define HEALTH_MAJORITY_H

#include <health/cluster_status.h>
#include <health/node_set.h>

#define MAJORITY_SALVAGE "oneid-backup salvage (docs/recovery.md#a-lost-majority)"
#define MAJORITY_RESTORE "oneid-backup restore (docs/recovery.md)"

/* A shard's voters. */
struct majority {
    size_t n_voters; /* 0: neither a replica nor a map names them */
    size_t n_usable;
    bool is_led; /* a usable voter leads, or follows a leader: the others may only be cut off */
    struct node_set silent, damaged;
    struct node_set kept_out; /* they run, but refuse a router */
    struct node_set emptied;  /* they run with a new folder, which does not vote */
};

/* The leader, else the replica that knows the group of the newest term. NULL: none answers. */
const struct oneid_replica *majority_witness(const struct cluster_status *v, uint16_t shard);
void majority_of(const struct cluster_status *v, uint16_t shard, struct majority *out);
bool majority_is_lost(const struct majority *m);
/* For a lost majority: its cause and the way out. */
void majority_advise(const struct majority *m, char *out, size_t size);
/* True if a task that moves this node's replicas needs the shard: the node holds it, or it is shard
 * 0, which keeps the map. */
bool majority_is_needed(const struct oneid_placement *p, uint16_t node);

#endif

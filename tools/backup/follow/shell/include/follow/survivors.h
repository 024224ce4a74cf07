/* Finds the replicas that are left of a cluster, and copies each shard from its most advanced one.
 * It needs no leader, and works under any rules. Blocks; one thread. */
#ifndef FOLLOW_SURVIVORS_H
#define FOLLOW_SURVIVORS_H

#include <follow/copy.h>

struct survivor {
    unsigned n_replicas; /* that survive */
    /* They are so many that one of them has each acknowledged entry. */
    bool is_complete;
    node_id node; /* of the most advanced one, which the rest describes; 0: there is none */
    uint64_t last_term, last, applied;
    uint64_t erasures;
    uint32_t rules;
    msec_t last_ms;  /* the time of its last entry */
    bool has_forked; /* the child of a split */
};

struct survivors {
    struct nodes *nodes;
    struct cluster_map map;
    uint64_t writes; /* a sum that changes when a shard's leader gets one */
    struct survivor shards[CLUSTER_SHARDS_MAX]; /* cluster_map_groups of them */
};

/* The caller sets `nodes`. ERR_BUSY: writes go on. ERR_UNAVAILABLE: nothing survives. */
enum error_code survivors_find(struct survivors *s, struct error *err);

struct survivors_order {
    struct archive *archive;
    uint64_t rate; /* as in copy_order */
    /* A few times a second. */
    void (*show)(void *context, shard_id shard, const struct copy_progress *copying);
    void *context;
};
/* Stores a salvage base and its rounds. ERR_BUSY: writes went on meanwhile; no base is stored. */
enum error_code survivors_store(struct survivors *s, const struct survivors_order *o,
                                struct error *err);

#endif

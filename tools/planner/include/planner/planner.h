/* Plans a node task: which shards split, where replicas go and who leads (docs/growing.md).
 *
 * The result travels as the steps of a map change (cluster/placement.h). So shard 0 never runs this
 * code, and a release may plan differently without new rules. Pure functions; the structs are large
 * value types.
 *
 * The goals, strongest first:
 * 1. Each shard has its replicas, in as many zones as there are.
 * 2. A replica goes to a node that has room for it.
 * 3. Nodes carry costs in proportion to their weights. A shard's cost is the mean of its shares of
 *    the bytes and of the events; its slots stand in while these are few.
 * 4. Leaders are spread in the same way.
 * A replica or a leader moves only if that clearly helps, so a second plan changes nothing. */
#ifndef PLANNER_PLANNER_H
#define PLANNER_PLANNER_H

#include <cluster/placement.h>

#define PLANNER_UNKNOWN UINT64_MAX

struct planner_node {
    node_id id;
    bool is_in; /* it takes replicas */
    bool is_silent;
    uint32_t weight;
    char zone[CLUSTER_ZONE_MAX]; /* "": it shares one with no other node */
    uint64_t disk_free, memory;  /* bytes, or PLANNER_UNKNOWN; memory: its whole budget */
};

struct planner_shard {
    struct slot_range slots;
    uint8_t n_nodes;
    node_id nodes[CLUSTER_REPLICAS_MAX]; /* the wanted ones, leader first */
    uint64_t disk_bytes, index_bytes;    /* of one replica */
    uint64_t table_bytes;                /* the part of `disk_bytes` that no split moves */
    double rate;                         /* events a second */
};

struct planner_cluster {
    uint8_t n_replicas;
    uint16_t n_nodes, n_shards;
    struct planner_node nodes[CLUSTER_NODES_MAX];
    struct planner_shard shards[CLUSTER_SHARDS_MAX];
};

/* The map's cluster: equal nodes that answer, and empty shards. The caller adds what it knows. */
void planner_cluster_init(struct planner_cluster *c, const struct cluster_map *m);
/* Finds the node, or appends it as one that takes no replicas yet. NULL: there is no room. */
struct planner_node *planner_cluster_node(struct planner_cluster *c, node_id id);

/* REBALANCE and RESHAPE may move any replica. ADD moves replicas only to its node; the other kinds
 * move only those of theirs. A joining node must be in the cluster. */
struct planner_aim {
    enum node_task_kind kind;
    node_id node, other;
    uint32_t rate_kb; /* as in struct node_task */
    /* RESHAPE; 0 keeps a number. The largest shard is halved until there are `n_shards`. */
    uint8_t n_replicas;
    uint16_t n_shards;
    bool splits_one; /* halves `shard` instead, and moves no other replica */
    shard_id shard;
};

/* A shard after the plan. */
struct planner_part {
    struct map_step step;
    bool changes;
    bool is_crowded; /* two of its replicas share a zone */
    struct slot_range slots;
    uint64_t disk_bytes, index_bytes, table_bytes;
    uint64_t copy_bytes, copy_index_bytes; /* of a new replica: a child begins as its parent */
};

/* A node's part in the plan. */
struct planner_use {
    unsigned replicas_before, replicas_after, leads_before, leads_after;
    uint64_t fetch_bytes;
    uint64_t disk_needed;   /* free space, at the peak */
    uint64_t memory_needed; /* budget, at the peak */
    bool lacks_disk, lacks_memory;
};

struct planner_plan {
    uint8_t n_replicas;
    uint16_t n_shards, n_splits;
    unsigned n_changed; /* of the present shards */
    unsigned n_crowded, n_zones;
    uint64_t copy_bytes, seconds;
    bool fits;
    struct planner_part shards[CLUSTER_SHARDS_MAX];
    struct planner_use nodes[CLUSTER_NODES_MAX]; /* as the cluster's */
};

/* ERR_INVALID, ERR_NOT_FOUND, ERR_CONFLICT: the aim cannot be reached, and the text says what to
 * do. A plan that does not fit is no error. A leaving replica that finds no place is dropped by
 * REMOVE, unless it is the last. Otherwise it stays, and the map refuses the task. */
enum error_code planner_make(const struct planner_cluster *c, const struct planner_aim *aim,
                             struct planner_plan *out, struct error *err);

/* Ways to an aim whose plan does not fit. 0: this one does not help. */
struct planner_advice {
    uint16_t more_nodes; /* like `model`, but empty */
    node_id model;
    uint16_t n_shards;  /* the most that fit */
    uint8_t n_replicas; /* likewise */
};
struct planner_advice planner_advise(const struct planner_cluster *c,
                                     const struct planner_aim *aim);

#endif

/* The cluster map: the shard of each slot, the nodes, the holders of each shard, and the node
 * tasks, all under one epoch.
 *
 * The first start creates an even map. Later map changes (placement.h) are commands in the log of
 * shard 0, whose state stores the map. Nodes tell each other about newer epochs, and routers ask
 * nodes. Only a map with a later epoch replaces another. A value type: copy freely, but it is large
 * (400 KB). */
#ifndef CLUSTER_MAP_H
#define CLUSTER_MAP_H

#include <base/bytes.h>
#include <base/clock.h>
#include <base/error.h>
#include <cluster/config.h>

enum {
    MAP_HOLDERS_MAX = 16,      /* per shard, including joining and leaving replicas */
    MAP_NODES_PLAIN_MAX = 256, /* before RULES_GROWTH */
    NODE_TASKS_MAX = 32,       /* the newest ones are remembered */
    MAP_ENDPOINT_MAX = 128     /* with the NUL */
};

/* A node's part in the map. */
enum map_node_state {
    MAP_NODE_IN = 0,
    MAP_NODE_DRAINED = 1, /* gets no replicas; its replicas move elsewhere */
    MAP_NODE_LEAVING = 2  /* like DRAINED, then removed from the map */
};
struct map_node {
    node_id id;
    enum map_node_state state;
    char listen[MAP_ENDPOINT_MAX]; /* as in the cluster file */
};

/* A node that holds a shard or will hold it. `since` is part of the replica's id
 * (membership/members.h). A node that gives a shard up and gets it back is a new replica, with no
 * memory of the old one's promises. */
struct map_replica {
    uint32_t since; /* epoch_number of the map that assigned the shard; 0: a founder */
    node_id node;
    uint8_t settled; /* 1 + its index when the shard last settled; 0: none */
};

struct map_shard {
    uint8_t n_replicas; /* wanted replicas: the first of `holders`; at least 1 */
    uint8_t n_holders;  /* also counts replicas that must go; none once settled */
    bool is_moving;     /* its Raft group does not match the map yet */
    uint32_t task;      /* the task that last changed it; 0: none */
    uint64_t changed;   /* the epoch of that change; 0: none */
    /* The first holder should lead. */
    struct map_replica holders[MAP_HOLDERS_MAX];
    /* A shard that a split has made; else zero. */
    struct map_origin {
        uint64_t split; /* its id */
        shard_id parent;
        uint64_t index; /* of the fork in the parent's log; 0: not known yet */
    } origin;
};

/* A shard's place in a plan: its nodes, leader first. A new shard takes the slots of `parent` from
 * `border` on. */
struct map_step {
    shard_id shard, parent;
    slot_id border; /* 0: the shard exists */
    uint8_t n_nodes;
    node_id nodes[CLUSTER_REPLICAS_MAX];
};

/* The splits that a task still has to make (cluster/split.h). */
struct map_splits {
    uint32_t task;
    uint16_t n;
    uint8_t n_failed; /* attempts at the first one */
    uint64_t id;      /* the epoch that began the present attempt; 0: there is none */
    uint64_t founder; /* the folder in which that attempt's group begins */
    struct map_step list[CLUSTER_SHARDS_MAX];
};

enum node_task_kind {
    NODE_TASK_ADD = 1,       /* `node` joins and gets its share of replicas */
    NODE_TASK_DRAIN = 2,     /* the replicas of `node` move to other nodes; it stays, empty */
    NODE_TASK_REMOVE = 3,    /* like DRAIN, then `node` leaves the map */
    NODE_TASK_REPLACE = 4,   /* `other` takes over each replica of `node`, which leaves the map */
    NODE_TASK_REBALANCE = 5, /* evens out replicas and leaders; `node` is 0 */
    NODE_TASK_RESHAPE = 6,   /* follows a plan of moves, then splits; `node` is 0. RULES_GROWTH */
    NODE_TASK_KINDS
};
enum node_task_state {
    NODE_TASK_RUNNING = 1,
    NODE_TASK_DONE = 2,
    NODE_TASK_CANCELLING = 3, /* its unsettled moves are being reverted */
    NODE_TASK_CANCELLED = 4
};
struct node_task {
    uint32_t id; /* from 1 */
    enum node_task_kind kind;
    enum node_task_state state;
    node_id node, other;       /* other: REPLACE, else 0 */
    uint16_t n_shards;         /* shards changed; see cluster_map_task_left */
    msec_t began_ms, ended_ms; /* wall clock; ended 0: not yet */
    /* RESHAPE: the cluster's numbers before it, and those that it aims at. */
    uint16_t shards_before, shards_after;
    uint8_t replicas_before, replicas_after;
    uint32_t since;   /* RESHAPE: epoch_number of the map that began it */
    uint32_t rate_kb; /* of any kind: KiB a second that a node may fetch for it; 0: any */
};

struct cluster_map {
    uint64_t epoch;           /* rises with every change (cluster/generation.h). 0: no map yet */
    uint64_t cluster_id;      /* XXH3-64 of the cluster's name */
    uint16_t n_shards;        /* that have slots */
    uint16_t founding_shards; /* n_shards before any split. 0: there has been no RESHAPE */
    uint8_t n_replicas;       /* wanted per shard */
    uint32_t last_task;       /* the newest task id; 0: none */
    uint16_t n_nodes, n_tasks;
    shard_id shard_of_slot[SLOT_COUNT]; /* each shard has one range */
    struct map_splits splits;
    struct map_shard shards[CLUSTER_SHARDS_MAX]; /* cluster_map_groups of them */
    struct map_node nodes[CLUSTER_NODES_MAX];    /* by rising id */
    struct node_task tasks[NODE_TASKS_MAX];      /* by rising id */
};

/* The map of a first start: contiguous, even slot ranges; shards dealt to nodes in turn, further
 * replicas to the nodes that follow. */
void cluster_map_init(struct cluster_map *m, const struct cluster_config *c);
/* The first map of a restored cluster: the same layout, at the generation's first epoch. */
void cluster_map_restored(struct cluster_map *m, const struct cluster_config *c,
                          uint32_t generation);
/* The Raft groups: the shards, and the child of a split that is under way. */
static inline uint16_t cluster_map_groups(const struct cluster_map *m)
{
    return (uint16_t)(m->n_shards + (m->splits.id != 0));
}
/* The first slot after `slot` that has another shard, or SLOT_COUNT. */
size_t cluster_map_run_end(const struct cluster_map *m, size_t slot);
/* Looks at all slots before it. */
struct slot_range cluster_map_range(const struct cluster_map *m, shard_id shard);
/* NULL: there is none. */
const struct map_node *cluster_map_node(const struct cluster_map *m, node_id id);
const struct node_task *cluster_map_task(const struct cluster_map *m, uint32_t id);
/* The node's index among the shard's wanted replicas; -1 if it is not wanted. */
int cluster_map_place(const struct cluster_map *m, shard_id shard, node_id node);
/* The shard's replica on that node, wanted or not; NULL if there is none. */
const struct map_replica *cluster_map_holder(const struct cluster_map *m, shard_id shard,
                                             node_id node);
/* The number of the task's shards that are not settled yet. A split to come counts as two. */
size_t cluster_map_task_left(const struct cluster_map *m, uint32_t task);
/* A hash of the whole map; equal on all nodes at the same epoch. */
uint64_t cluster_map_digest(const struct cluster_map *m);
/* Appends the portable form (run-length coded, versioned, with a checksum) to `out`, or decodes it.
 * Decoding fails with ERR_CORRUPT, or ERR_MISMATCH for another version; `out` is then undefined. */
void cluster_map_encode(const struct cluster_map *m, struct buf *out);
/* True if cluster_map_encode writes the form that older releases read. */
bool cluster_map_is_plain(const struct cluster_map *m);
/* The form with splits that clients read since 0.3, also of a rehearsal. */
void cluster_map_encode_whole(const struct cluster_map *m, struct buf *out);
/* The form that every release's clients read. It lacks all about splits. */
void cluster_map_encode_plain(const struct cluster_map *m, struct buf *out);
enum error_code cluster_map_decode(struct bytes b, struct cluster_map *out, struct error *err);
/* For clients, which do not act on the map: also accepts the node states, task kinds and task
 * states of later releases. */
enum error_code cluster_map_decode_to_show(struct bytes b, struct cluster_map *out,
                                           struct error *err);

#endif

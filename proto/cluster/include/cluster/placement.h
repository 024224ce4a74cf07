/* Map changes: node tasks and the placement of replicas.
 *
 * These are pure functions of the map. Every replica of shard 0 applies the same changes in the
 * same order and gets the same map. A task sets the final placement at once. Each shard's leader
 * then reconfigures its group one replica at a time (stand-by, catch-up, voter; unwanted replicas
 * go last) and reports the shard settled. So a crash cannot lose a step, and cancelling only
 * restores the earlier placement.
 *
 * Placement rules:
 * - Replicas are placed only on nodes that are IN.
 * - ADD: each shard with fewer than `n_replicas` gets a replica on the node. Then the most loaded
 *   nodes give it replicas until it has its share (all replicas / nodes IN, rounded down). It leads
 *   some of those shards, up to its share. The node may already be DRAINED or IN.
 * - DRAIN, REMOVE: each replica goes to the least loaded node without that shard; the lowest id
 *   wins a tie. If there is no such node, REMOVE leaves the shard with fewer replicas.
 * - REBALANCE: restores missing replicas, then moves replicas and leaders until the nodes that are
 *   IN differ by at most one in each.
 * - RESHAPE: sets `n_replicas` and follows the caller's steps: all moves at once, then one split
 *   after the other (split.h). No other task begins while it has splits left.
 * - A request of another kind may have steps too, but no splits. They replace the choices above.
 *   Only replicas that they leave on a departing node still go by those rules.
 * - A newer task takes over a shard that is still moving; the older task is done when it has no
 *   shards left. DRAIN, REMOVE and REPLACE take over every shard that their node holds, so the node
 *   is empty when they are done.
 * - A holder stays listed until the shard settles, wanted or not. If it is wanted again before
 *   that, it is the same replica (`since`).
 *
 * Every function that changes the map raises its epoch by one. A failure changes nothing. No task
 * begins unless it can end within the epochs of its generation (cluster/generation.h). */
#ifndef CLUSTER_PLACEMENT_H
#define CLUSTER_PLACEMENT_H

#include <cluster/split.h>

/* A request for a node task. `listen` is the endpoint of the joining node (ADD: `node`; REPLACE:
 * `other`). It may be empty if the map has that node, and must be empty for other kinds. */
struct node_task_spec {
    enum node_task_kind kind;
    node_id node, other;
    struct bytes listen;
    uint32_t last_task; /* REBALANCE, and with steps: that of the map that the caller saw */
    bool is_planned;    /* it has the next two; RESHAPE always has */
    uint32_t rate_kb;   /* as in struct node_task */
    struct bytes steps; /* map_step_encode */
    uint8_t n_replicas; /* RESHAPE */
};

/* Such a request needs RULES_GROWTH. */
static inline bool node_task_has_steps(const struct node_task_spec *q)
{
    return q->is_planned || q->kind == NODE_TASK_RESHAPE;
}

/* So does one that adds a node beyond MAP_NODES_PLAIN_MAX. */
bool node_task_outgrows_plain(const struct cluster_map *m, const struct node_task_spec *q);

/* Begins a task and sets its id. Repeating a request returns the same task unless a later change
 * undid it, so retries are safe. ERR_INVALID: bad ids or endpoint. ERR_NOT_FOUND: no such node.
 * ERR_CONFLICT, with a text that says why and what to do: the id or the endpoint is taken; too few
 * nodes remain (DRAIN, or REMOVE of a shard's last replica); `other` already holds a shard that it
 * should take; a node is LEAVING; REPLACE of a DRAINED node; too many holders or running tasks;
 * REBALANCE or RESHAPE while a task runs; an outdated `last_task`. */
enum error_code node_task_begin(struct cluster_map *m, const struct node_task_spec *q,
                                msec_t now_ms, uint32_t *task, struct error *err);
/* Restores the earlier placement of the task's unsettled shards; settled shards stay. A departing
 * node is IN again. A joining node that got nothing becomes DRAINED, so later tasks give it nothing
 * and `remove` can drop it. A node that another task has since drained or removed gets nothing
 * back; another holder replaces it if possible. The task is CANCELLING until its shards settle.
 * Idempotent. ERR_NOT_FOUND: no such task. ERR_CONFLICT: the task is done. */
enum error_code node_task_cancel(struct cluster_map *m, uint32_t task, msec_t now_ms,
                                 struct error *err);
/* Records that the shard's group matches the map of epoch `changed`. False: the report is outdated,
 * and nothing changed. Ends the task if this was its last shard, and removes LEAVING nodes that
 * hold nothing. */
bool placement_settle(struct cluster_map *m, shard_id shard, uint64_t changed, msec_t now_ms);

/* A map change. Commands (COMMAND_MAP) and client requests use the same form. */
enum map_change_op {
    MAP_CHANGE_SEED = 1,     /* the map of the first start: shard 0 takes it if it has none */
    MAP_CHANGE_BEGIN = 2,    /* a task */
    MAP_CHANGE_CANCEL = 3,   /* `task` */
    MAP_CHANGE_SETTLE = 4,   /* `shard`, as of `changed` */
    MAP_CHANGE_READ = 5,     /* changes nothing: the answer is the map */
    MAP_CHANGE_RESTORE = 6,  /* the first map of a later generation replaces shard 0's; rules 10 */
    MAP_CHANGE_SPLIT = 7,    /* split_begin, as of `changed` */
    MAP_CHANGE_SPLIT_END = 8 /* split_finish */
};
struct map_change {
    enum map_change_op op;
    struct bytes map;              /* SEED, RESTORE: an encoded one */
    struct node_task_spec request; /* BEGIN */
    uint32_t task;                 /* CANCEL */
    shard_id shard;                /* SETTLE */
    uint64_t changed;
    uint64_t founder;     /* SPLIT */
    struct split_end end; /* SPLIT_END */
};
/* Applies the change. `task` is set for BEGIN and CANCEL, else 0. Errors as above. The epoch shows
 * whether the map changed. SEED and READ change nothing, because `m` already exists. RESTORE
 * changes nothing within its own generation; ERR_CONFLICT in a later one. */
enum error_code map_change_apply(struct cluster_map *m, const struct map_change *c, msec_t now_ms,
                                 uint32_t *task, struct error *err);
/* Encoding appends to `out`. Decoding borrows from `b`; ERR_MALFORMED. */
void map_change_encode(const struct map_change *c, struct buf *out);
enum error_code map_change_decode(struct bytes b, struct map_change *out, struct error *err);

/* The number of replicas wanted on the node, and how many of them should lead. */
size_t placement_load(const struct cluster_map *m, node_id node, size_t *n_first);

#endif

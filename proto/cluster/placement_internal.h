/* A map change in progress. It works on a copy, so a failure changes nothing. */
#ifndef CLUSTER_PLACEMENT_INTERNAL_H
#define CLUSTER_PLACEMENT_INTERNAL_H

#include <cluster/generation.h>
#include <cluster/placement.h>

/* The epochs that running tasks may still need: each moving shard settles, each task is cancelled.
 */
enum { EPOCHS_RESERVED = CLUSTER_SHARDS_MAX + NODE_TASKS_MAX };

struct plan {
    struct cluster_map *m; /* the copy, already with the new epoch */
    uint32_t task;         /* owns the changed shards */
    uint16_t load[CLUSTER_NODES_MAX], first[CLUSTER_NODES_MAX]; /* per node: replicas, leaders */
};

/* Begins a change of `m` and counts each node's load. */
void plan_open(struct plan *p, struct cluster_map *m, uint32_t task);
/* The node's index in m->nodes; -1 if absent. */
int plan_node(const struct plan *p, node_id id);
/* Sets the node to IN, adding it if needed. The caller has checked that the endpoint is unique.
 * ERR_CONFLICT: too many nodes. */
enum error_code plan_node_in(struct plan *p, node_id id, struct bytes listen, struct error *err);
/* Assigns the shard to these nodes, leader first, and to the plan's task. ERR_CONFLICT: the shard
 * would have too many holders. */
enum error_code plan_want(struct plan *p, shard_id shard, const node_id *nodes, size_t n,
                          struct error *err);
/* The shard's wanted nodes; `out` holds CLUSTER_REPLICAS_MAX. */
size_t plan_wanted(const struct plan *p, shard_id shard, node_id *out);
size_t plan_nodes_in(const struct plan *p);
bool plan_is_among(const node_id *nodes, size_t n, node_id node);
bool node_task_is_running(const struct node_task *t);

/* Removes the LEAVING nodes that hold nothing. */
void plan_remove_departed(struct cluster_map *m);
/* Ends the tasks that have no shard left. */
void plan_end_tasks(struct cluster_map *m, msec_t now_ms);

/* The planner of each kind of task (placement_moves.c). The request is valid. */
enum error_code plan_add(struct plan *p, const struct node_task_spec *q, struct error *err);
enum error_code plan_drain(struct plan *p, const struct node_task_spec *q, struct error *err);
enum error_code plan_remove(struct plan *p, const struct node_task_spec *q, struct error *err);
enum error_code plan_replace(struct plan *p, const struct node_task_spec *q, struct error *err);
enum error_code plan_rebalance(struct plan *p, struct error *err);
enum error_code plan_reshape(struct plan *p, const struct node_task_spec *q, struct error *err);
/* Follows the request's steps, if it has any (placement_steps.c). */
enum error_code plan_steps(struct plan *p, const struct node_task_spec *q, struct error *err);

enum error_code refuse_worn_map(struct error *err);
/* Reads a number; one above `max` fails the reader. */
uint64_t number_up_to(struct reader *r, uint64_t max);
/* Can the listed splits be made, in their order? ERR_INVALID, ERR_NOT_FOUND. */
enum error_code split_check_list(const struct cluster_map *m, struct error *err);
/* Drops the later splits of the list. */
void split_keep_first(struct map_splits *s, uint16_t n);

#endif

/* A plan in the making. Nodes are indexes into the cluster's. */
#ifndef PLANNER_INTERNAL_H
#define PLANNER_INTERNAL_H

#include <planner/planner.h>

/* Memtables may take half of a node's budget, so an index counts twice. */
enum { BUDGET_PER_INDEX_BYTE = 2 };

struct draft_node {
    double weight;
    double load, lead;             /* the costs of its replicas; the heat of those that it leads */
    double disk_room, memory_room; /* left for further replicas */
    int zone;                      /* the first node in it */
    bool takes;
    bool is_shunned; /* it takes a replica only if no other node can */
};

struct draft_shard {
    double cost, heat; /* shares of the cluster; heat: of the events alone */
    int n, n_had;
    int nodes[CLUSTER_REPLICAS_MAX], had[CLUSTER_REPLICAS_MAX]; /* leader first */
};

struct draft {
    const struct planner_cluster *c;
    const struct planner_aim *aim;
    struct planner_plan *plan;
    int n_nodes, n_shards;
    double most_weight;
    int joiner; /* -1: none */
    struct draft_node nodes[CLUSTER_NODES_MAX];
    struct draft_shard shards[CLUSTER_SHARDS_MAX];
};

/* --- draft.c --- */
/* -1: the cluster has no such node. */
int planner_find(const struct planner_cluster *c, node_id id);
/* `plan` has the shards after the splits. The present ones begin on their nodes. */
void draft_open(struct draft *d, const struct planner_cluster *c, const struct planner_aim *aim,
                struct planner_plan *plan);
/* A shard's size for choices: its bytes, and some for each slot. */
double planner_size(const struct planner_cluster *c, const struct planner_part *p);
/* The node's index in the list; -1: it is not there. */
int draft_place(const int *nodes, int n, int node);
/* Gives the replica at `place` to the node. Place `n` adds a replica. */
void draft_put(struct draft *d, int shard, int place, int node);
void draft_drop(struct draft *d, int shard, int place);
bool draft_has_room(const struct draft *d, int shard, int node);
/* The shard's replicas in the node's zone, but for that at `place`. */
int draft_in_zone(const struct draft *d, int shard, int place, int node);
/* True if the shard gets a replica. */
bool draft_has_new(const struct draft *d, int shard);
/* True if the aim allows changes to any shard. */
bool draft_is_free(const struct draft *d);
/* The decrease of the sum of load² / weight, if `cost` goes from one node to another, less the
 * margin that a move must earn. */
double draft_gain(double cost, double from_load, double from_weight, double to_load,
                  double to_weight);
/* Writes the steps. */
void draft_close(const struct draft *d);

void place_replicas(struct draft *d);
void place_leaders(struct draft *d);
/* Derives the plan's numbers from its steps. */
void count_needs(const struct planner_cluster *c, uint32_t rate_kb, struct planner_plan *plan);

#endif

/* A map with facts about its nodes and slots. Plans are made from both, and the map follows them.
 */
#ifndef PLANNER_RIG_H
#define PLANNER_RIG_H

#include "cluster/placement_rig.h"

#include <planner/planner.h>

#define MIB (UINT64_C(1) << 20)
#define GIB (UINT64_C(1) << 30)

static struct {
    struct planner_node nodes[CLUSTER_NODES_MAX + 1]; /* by id */
    uint64_t slot_bytes[SLOT_COUNT];                  /* an eighth of that is index */
    double slot_rate[SLOT_COUNT];
    uint64_t table_bytes; /* among those of shard 0 */
} facts;
static struct planner_cluster cluster;
static struct planner_plan plan;

static inline void found(uint32_t n_shards, size_t n_nodes, uint32_t n_replicas)
{
    first_map(n_shards, n_nodes, n_replicas);
    memset(&facts, 0, sizeof facts);
    for (size_t i = 0; i <= CLUSTER_NODES_MAX; i++)
        facts.nodes[i] = (struct planner_node){.id = (node_id)i,
                                               .weight = CLUSTER_WEIGHT_DEFAULT,
                                               .disk_free = PLANNER_UNKNOWN,
                                               .memory = PLANNER_UNKNOWN};
}

/* One letter for each node from 1 on. */
static inline void set_zones(const char *zones)
{
    for (size_t i = 0; zones[i]; i++)
        facts.nodes[i + 1].zone[0] = zones[i];
}

static inline void set_shard(shard_id shard, uint64_t bytes, double rate)
{
    struct slot_range r = cluster_map_range(&m, shard);
    for (size_t slot = r.first; slot < (size_t)r.first + r.n; slot++) {
        facts.slot_bytes[slot] = bytes / r.n;
        facts.slot_rate[slot] = rate / r.n;
    }
}

static inline node_id joiner_of(const struct planner_aim *aim)
{
    return aim->kind == NODE_TASK_ADD ? aim->node : aim->other;
}

static inline void survey(node_id joiner)
{
    planner_cluster_init(&cluster, &m);
    if (joiner)
        assert_non_null(planner_cluster_node(&cluster, joiner));
    for (struct planner_node *n = cluster.nodes; n < cluster.nodes + cluster.n_nodes; n++) {
        facts.nodes[n->id].is_in = n->is_in;
        *n = facts.nodes[n->id];
    }
    for (size_t slot = 0; slot < SLOT_COUNT; slot++) {
        struct planner_shard *s = &cluster.shards[m.shard_of_slot[slot]];
        s->disk_bytes += facts.slot_bytes[slot];
        s->index_bytes += facts.slot_bytes[slot] / 8;
        s->rate += facts.slot_rate[slot];
    }
    cluster.shards[0].table_bytes = facts.table_bytes;
}

static inline void make(struct planner_aim aim)
{
    struct error err;
    survey(joiner_of(&aim));
    if (planner_make(&cluster, &aim, &plan, &err) != ERR_OK)
        fail_msg("%s", err.msg);
}

static inline void put_steps(struct buf *out)
{
    for (size_t i = 0; i < plan.n_shards; i++) {
        if (plan.shards[i].changes)
            map_step_encode(&plan.shards[i].step, out);
    }
}

/* Sends the plan to the map, as it travels. */
static inline enum error_code send_plan(struct planner_aim aim, struct error *err)
{
    struct buf steps = {0}, wire = {0};
    char listen[32] = "";
    uint32_t task;
    if (joiner_of(&aim))
        (void)snprintf(listen, sizeof listen, "tcp://10.0.0.1:%u", joiner_of(&aim));
    put_steps(&steps);
    struct map_change c = {.op = MAP_CHANGE_BEGIN,
                           .request = {aim.kind, aim.node, aim.other, bytes_of_str(listen),
                                       m.last_task, true, aim.rate_kb, buf_bytes(&steps),
                                       plan.n_replicas}};
    map_change_encode(&c, &wire);
    assert_int_equal(map_change_decode(buf_bytes(&wire), &c, NULL), ERR_OK);
    enum error_code rc = map_change_apply(&m, &c, NOW, &task, err);
    buf_free(&steps);
    buf_free(&wire);
    return rc;
}

/* Plays the nodes' part until all tasks have ended. */
static inline void finish(void)
{
    settle_all();
    while (m.splits.n > 0) {
        assert_true(split_begin(&m, m.epoch, 7));
        settle(m.n_shards);
        assert_true(split_finish(&m, (struct split_end){m.splits.id, 1}, NOW));
        settle_all();
    }
    for (size_t i = 0; i < m.n_tasks; i++)
        assert_int_not_equal(m.tasks[i].ended_ms, 0);
}

/* The map has become what the plan said. */
static inline void expect_planned(void)
{
    static struct planner_cluster now;
    planner_cluster_init(&now, &m);
    assert_int_equal(now.n_shards, plan.n_shards);
    assert_int_equal(now.n_replicas, plan.n_replicas);
    for (shard_id i = 0; i < m.n_shards; i++) {
        const struct planner_part *p = &plan.shards[i];
        assert_memory_equal(&now.shards[i].slots, &p->slots, sizeof p->slots);
        assert_int_equal(now.shards[i].n_nodes, p->step.n_nodes);
        assert_memory_equal(now.shards[i].nodes, p->step.nodes, p->step.n_nodes * sizeof(node_id));
    }
}

static inline void follow(struct planner_aim aim)
{
    struct error err;
    if (send_plan(aim, &err) != ERR_OK)
        fail_msg("%s", err.msg);
    finish();
    expect_planned();
}

static inline void run(struct planner_aim aim)
{
    make(aim);
    follow(aim);
}

static inline struct planner_aim reshape(uint8_t n_replicas, uint16_t n_shards)
{
    return (struct planner_aim){
        .kind = NODE_TASK_RESHAPE, .n_replicas = n_replicas, .n_shards = n_shards};
}

static inline struct planner_aim task_of(enum node_task_kind kind, node_id node, node_id other)
{
    return (struct planner_aim){.kind = kind, .node = node, .other = other};
}

#define REBALANCE task_of(NODE_TASK_REBALANCE, 0, 0)

/* The replicas that the plan gives to present shards. */
static inline size_t count_copies(void)
{
    size_t n = 0;
    for (size_t i = 0; i < cluster.n_shards; i++) {
        const struct map_step *s = &plan.shards[i].step;
        n += s->n_nodes;
        for (size_t k = 0; k < (size_t)s->n_nodes * cluster.shards[i].n_nodes; k++)
            n -= s->nodes[k % s->n_nodes] == cluster.shards[i].nodes[k / s->n_nodes];
    }
    return n;
}

/* The shard's replicas in the zone of that node. */
static inline size_t count_in_zone(shard_id shard, node_id node)
{
    size_t n = 0;
    for (size_t i = 0; i < m.shards[shard].n_replicas; i++) {
        node_id holder = m.shards[shard].holders[i].node;
        n += holder == node || (facts.nodes[node].zone[0] &&
                                strcmp(facts.nodes[holder].zone, facts.nodes[node].zone) == 0);
    }
    return n;
}

static inline size_t most_in_a_zone(void)
{
    size_t most = 0;
    for (shard_id i = 0; i < m.n_shards; i++) {
        for (size_t k = 0; k < m.shards[i].n_replicas; k++) {
            size_t n = count_in_zone(i, m.shards[i].holders[k].node);
            most = n > most ? n : most;
        }
    }
    return most;
}

#endif

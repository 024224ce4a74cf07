/* Random clusters and aims; the real map follows each plan. The seed is printed on failure. */
#include "planner_rig.h"

#include <effort.h>

#include <base/rng.h>

enum { NODES = 12, SHARDS = 24, STEPS = 8 };

static uint64_t seed;
static struct rng rng;
static bool is_even; /* equal nodes without zones, and empty shards */
static unsigned n_done[NODE_TASK_KINDS], n_refused, n_unfit;

#define MUST(what)                                                                                 \
    do {                                                                                           \
        if (!(what))                                                                               \
            fail_msg("seed %llu, task %u: %s", (unsigned long long)seed, m.last_task, #what);      \
    } while (0)

static unsigned below(unsigned n)
{
    return (unsigned)rng_below(&rng, n);
}

static void start(void)
{
    rng = rng_of_seed(seed);
    unsigned n_nodes = 1 + below(8), n_zones = below(5);
    is_even = below(3) == 0;
    found(is_even ? 1U << below(5) : 1 + below(12), n_nodes, n_nodes >= 3 && below(2) ? 3 : 1);
    for (size_t i = 1; i <= NODES && !is_even; i++) {
        facts.nodes[i].zone[0] = (char)(n_zones ? 'a' + below(n_zones) : 0);
        facts.nodes[i].weight = below(3) ? 100 : 1 + below(400);
        facts.nodes[i].disk_free = below(4) ? PLANNER_UNKNOWN : below(20) * GIB;
        facts.nodes[i].is_silent = below(10) == 0;
    }
    for (shard_id i = 0; i < m.n_shards && !is_even; i++)
        set_shard(i, below(4000) * MIB, below(3) ? below(1000) : below(50000));
}

static struct planner_aim random_aim(void)
{
    static const uint8_t REPLICAS[] = {0, 1, 3, 5};
    enum node_task_kind kind = (enum node_task_kind)(1 + below(NODE_TASK_RESHAPE));
    node_id any = (node_id)(1 + below(NODES)), member = m.nodes[below(m.n_nodes)].id;
    unsigned more = m.n_shards >= SHARDS ? 0 : is_even ? below(2) * m.n_shards : below(5);
    if (kind == NODE_TASK_RESHAPE)
        return reshape(REPLICAS[below(4)], (uint16_t)(m.n_shards + more));
    if (kind == NODE_TASK_REBALANCE)
        return REBALANCE;
    return kind == NODE_TASK_ADD ? task_of(kind, any, 0)
                                 : task_of(kind, member, kind == NODE_TASK_REPLACE ? any : 0);
}

/* No replica could go to a zone that has fewer of its shard. */
static void check_zones(void)
{
    for (shard_id s = 0; s < m.n_shards; s++) {
        for (size_t i = 0; i < (size_t)m.n_nodes * m.shards[s].n_replicas; i++) {
            const struct map_node *to = &m.nodes[i % m.n_nodes];
            node_id from = m.shards[s].holders[i / m.n_nodes].node;
            MUST(to->state != MAP_NODE_IN || cluster_map_place(&m, s, to->id) >= 0 ||
                 count_in_zone(s, to->id) + 1 >= count_in_zone(s, from));
        }
    }
}

static void check_counts(void)
{
    size_t n_in = 0;
    for (size_t i = 0; i < m.n_nodes; i++)
        n_in += m.nodes[i].state == MAP_NODE_IN;
    size_t each = n_in < m.n_replicas ? n_in : m.n_replicas, total = each * m.n_shards;
    for (shard_id s = 0; s < m.n_shards; s++)
        MUST(m.shards[s].n_replicas == each);
    for (size_t i = 0; i < m.n_nodes && is_even && n_in > 0; i++) {
        size_t leads, load = placement_load(&m, m.nodes[i].id, &leads);
        if (m.nodes[i].state != MAP_NODE_IN)
            continue;
        MUST(load >= total / n_in && load <= (total + n_in - 1) / n_in);
        MUST(leads >= m.n_shards / n_in && leads <= (m.n_shards + n_in - 1) / n_in);
    }
}

/* A node's task touches only that node's replicas. */
static void check_scope(const struct planner_aim *aim)
{
    for (shard_id s = 0; s < cluster.n_shards; s++) {
        const struct planner_shard *was = &cluster.shards[s];
        size_t n_lost = 0;
        for (size_t i = 0; i < was->n_nodes; i++)
            n_lost += was->nodes[i] != aim->node && cluster_map_place(&m, s, was->nodes[i]) < 0;
        bool has_joined = aim->kind == NODE_TASK_ADD && cluster_map_place(&m, s, aim->node) >= 0;
        MUST(n_lost <= has_joined);
    }
}

static void check_needs(void)
{
    uint64_t bytes = 0;
    bool fits = true;
    for (size_t i = 0; i < cluster.n_nodes; i++) {
        bytes += plan.nodes[i].fetch_bytes;
        fits &= plan.nodes[i].disk_needed <= cluster.nodes[i].disk_free;
    }
    MUST(bytes == plan.copy_bytes && fits == plan.fits);
    n_unfit += !fits;
}

static void step(void)
{
    struct planner_aim aim = random_aim();
    uint32_t last_task = m.last_task;
    survey(joiner_of(&aim));
    enum error_code rc = planner_make(&cluster, &aim, &plan, NULL);
    if (rc != ERR_OK || (rc = send_plan(aim, NULL)) != ERR_OK) {
        MUST(rc == ERR_CONFLICT || aim.node == aim.other);
        MUST(aim.kind != NODE_TASK_ADD && aim.kind != NODE_TASK_REBALANCE);
        n_refused++;
        return;
    }
    check_needs();
    finish();
    if (m.last_task == last_task)
        return;
    n_done[aim.kind]++;
    expect_planned();
    if (aim.kind < NODE_TASK_REBALANCE) {
        check_scope(&aim);
        return;
    }
    check_zones();
    check_counts();
    make(aim);
    MUST(plan.n_changed == 0 || !is_even);
}

/* The room that a plan has freed may allow another one. */
static void check_rest(void)
{
    for (size_t i = 1; i <= NODES; i++)
        facts.nodes[i].disk_free = PLANNER_UNKNOWN;
    run(REBALANCE);
    make(REBALANCE);
    MUST(plan.n_changed == 0);
}

static void test_the_map_follows_random_plans(void **state)
{
    (void)state;
    unsigned seeds = effort(150);
    for (seed = 1; seed <= seeds; seed++) {
        start();
        for (int i = 0; i < STEPS; i++)
            step();
        check_rest();
    }
    for (int kind = NODE_TASK_ADD; kind < NODE_TASK_KINDS; kind++)
        assert_true(n_done[kind] > seeds / 4);
    assert_true(n_refused > 0 && n_unfit > 0);
}

int main(void)
{
    const struct CMUnitTest tests[] = {cmocka_unit_test(test_the_map_follows_random_plans)};
    return cmocka_run_group_tests(tests, NULL, NULL);
}

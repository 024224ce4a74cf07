/* The planner and the map at the largest size: 1,000 nodes in five zones, and 1,024 shards. The
 * printed figures are those of docs/reference/capacity.md. */
#include "planner_rig.h"

#include <effort.h>

#include <base/rng.h>

#include <time.h>

enum { NODES = 1000, ZONES = 5 };

static double cpu_ms(void)
{
    return (double)clock() * 1000 / CLOCKS_PER_SEC;
}

/* 2 TiB and a million events a second; a slot differs from the mean by up to a fifth. */
static void found_small(void)
{
    struct rng rng = rng_of_seed(1);
    found(6, 3, 3);
    for (size_t i = 1; i <= CLUSTER_NODES_MAX; i++)
        facts.nodes[i].zone[0] = (char)('a' + i % ZONES);
    for (size_t slot = 0; slot < SLOT_COUNT; slot++) {
        facts.slot_bytes[slot] = (103 + rng_below(&rng, 51)) * MIB;
        facts.slot_rate[slot] = 49 + 24 * rng_unit(&rng);
    }
}

/* Nodes join without replicas, so that one plan fills them all. */
static void add_empty_nodes(size_t n)
{
    plan.n_shards = 0;
    while (m.n_nodes < n)
        assert_int_equal(send_plan(task_of(NODE_TASK_ADD, (node_id)(m.n_nodes + 1), 0), NULL),
                         ERR_OK);
}

static void report_map(void)
{
    static struct cluster_map back;
    struct buf b = {0};
    double began = cpu_ms();
    cluster_map_encode(&m, &b);
    assert_int_equal(cluster_map_decode(buf_bytes(&b), &back, NULL), ERR_OK);
    printf("map %3zu KiB, codec %4.1f ms, ", b.len >> 10, cpu_ms() - began);
    assert_true(is_same_map(&back));
    buf_free(&b);
}

/* No node is further from the mean than by the widest shard, and by the noise of the slots. */
static void expect_even(void)
{
    static size_t held[CLUSTER_NODES_MAX + 1], led[CLUSTER_NODES_MAX + 1];
    size_t widest = 0, mean = (size_t)SLOT_COUNT * m.n_replicas / m.n_nodes;
    memset(held, 0, sizeof held);
    memset(led, 0, sizeof led);
    for (const struct planner_part *p = plan.shards; p < plan.shards + plan.n_shards; p++) {
        widest = p->slots.n > widest ? p->slots.n : widest;
        led[p->step.nodes[0]] += p->slots.n;
        for (size_t i = 0; i < p->step.n_nodes; i++)
            held[p->step.nodes[i]] += p->slots.n;
    }
    for (size_t i = 0; i < m.n_nodes; i++) {
        assert_in_range(held[m.nodes[i].id], mean - widest - mean / 20, mean + widest + mean / 20);
        assert_in_range(led[m.nodes[i].id], 0, (size_t)SLOT_COUNT / m.n_nodes + widest);
    }
}

static void step(const char *name, struct planner_aim aim)
{
    double began = cpu_ms();
    make(aim);
    printf("%-23s plan %5.0f ms, %4zu copies, ", name, cpu_ms() - began, count_copies());
    assert_int_equal(send_plan(aim, NULL), ERR_OK);
    report_map();
    uint64_t epoch = m.epoch;
    began = cpu_ms();
    finish();
    printf("%4llu changes in %4.0f ms\n", (unsigned long long)(m.epoch - epoch), cpu_ms() - began);
    expect_planned();
    assert_int_equal(most_in_a_zone(), 1);
    assert_int_equal(plan.n_crowded, 0);
    if (aim.kind >= NODE_TASK_REBALANCE)
        expect_even();
}

static void test_a_small_cluster_grows_to_the_largest(void **state)
{
    (void)state;
    found_small();
    add_empty_nodes(30);
    step("30 nodes, 96 shards", reshape(0, 96));
    add_empty_nodes(NODES);
    step("1000 nodes, 1024 shards", reshape(0, CLUSTER_SHARDS_MAX));
    step("5 replicas", reshape(5, 0));
    make(REBALANCE);
    assert_int_equal(plan.n_changed, 0);
    step("replace a node", task_of(NODE_TASK_REPLACE, 6, NODES + 1));
    step("remove a node", task_of(NODE_TASK_REMOVE, 7, 0));
    step("add a node", task_of(NODE_TASK_ADD, 7, 0));
    step("3 replicas", reshape(3, 0));
}

static void test_equal_shards_spread_from_few_nodes_to_all(void **state)
{
    (void)state;
    found_small();
    first_map(CLUSTER_SHARDS_MAX, ZONES, 3);
    add_empty_nodes(NODES);
    step("from 5 to 1000 nodes", REBALANCE);
    step("5 replicas", reshape(5, 0));
    assert_int_equal(count_copies(), 2 * CLUSTER_SHARDS_MAX);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(test_a_small_cluster_grows_to_the_largest),
        cmocka_unit_test(test_equal_shards_spread_from_few_nodes_to_all),
    };
    cmocka_set_skip_filter(effort_is_long() ? NULL : "test_equal_shards_*");
    return cmocka_run_group_tests(tests, NULL, NULL);
}

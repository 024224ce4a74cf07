#include "planner_rig.h"

static void expect_loads(const char *replicas, const char *leads)
{
    for (size_t i = 0; replicas[i]; i++) {
        assert_int_equal(load_of((node_id)(i + 1)), replicas[i] - '0');
        if (leads)
            assert_int_equal(firsts_of((node_id)(i + 1)), leads[i] - '0');
    }
}

static void expect_refusal(struct planner_aim aim, enum error_code code, const char *text)
{
    struct error err;
    survey(0);
    assert_int_equal(planner_make(&cluster, &aim, &plan, &err), code);
    if (!strstr(err.msg, text))
        fail_msg("\"%s\" is not in: %s", text, err.msg);
}

static struct planner_aim split_of(shard_id shard)
{
    return (struct planner_aim){.kind = NODE_TASK_RESHAPE, .splits_one = true, .shard = shard};
}

/* --- replicas and shards --- */

static void test_replicas_rise_and_fall_without_further_copies(void **state)
{
    (void)state;
    found(5, 5, 1);
    run(reshape(3, 0));
    assert_int_equal(count_copies(), 10);
    expect_loads("33333", "11111");
    run(reshape(5, 0));
    expect_loads("55555", "11111");
    run(reshape(1, 0));
    assert_int_equal(count_copies(), 0);
    expect_loads("11111", "11111");
}

static void test_the_last_replica_is_not_on_a_silent_node(void **state)
{
    (void)state;
    found(6, 3, 3);
    facts.nodes[2].is_silent = true;
    run(reshape(1, 0));
    expect_loads("303", NULL);
}

static void test_one_shard_on_one_node_grows_evenly(void **state)
{
    (void)state;
    found(1, 4, 1);
    run(reshape(3, 8));
    expect_loads("6666", "2222");
    assert_int_equal(count_copies(), 2);
    for (shard_id i = 0; i < 8; i++)
        assert_int_equal(cluster_map_range(&m, i).n, SLOT_COUNT / 8);
}

static void test_the_largest_shard_splits_first(void **state)
{
    (void)state;
    found(3, 3, 1);
    set_shard(0, GIB, 90000);
    set_shard(1, 5 * GIB, 0);
    run(reshape(0, 5));
    assert_int_equal(m.shards[3].origin.parent, 1);
    assert_int_equal(cluster_map_range(&m, 0).n, 5462);
    assert_int_equal(cluster_map_range(&m, 2).n, 5461);
}

static void test_the_rows_of_tables_make_no_shard_split(void **state)
{
    (void)state;
    found(3, 3, 1);
    set_shard(0, 6 * GIB, 0);
    set_shard(1, 3 * GIB, 0);
    facts.table_bytes = 4 * GIB;
    run(reshape(0, 4));
    assert_int_equal(m.shards[3].origin.parent, 1);
}

static void test_a_single_split_moves_nothing_else(void **state)
{
    (void)state;
    found(4, 2, 1);
    run(task_of(NODE_TASK_DRAIN, 2, 0));
    m.nodes[1].state = MAP_NODE_IN;
    run(split_of(2));
    assert_int_equal(plan.n_changed, 0);
    expect_wanted(4, 2, 0, 0);
    assert_int_equal(m.shards[4].origin.parent, 2);
}

static void test_aims_out_of_reach_say_what_to_do(void **state)
{
    (void)state;
    found(2, 2, 1);
    expect_refusal(reshape(3, 0), ERR_CONFLICT, "add 1 with oneidctl node add");
    expect_refusal(reshape(2, 0), ERR_INVALID, "1, 3 or 5");
    expect_refusal(reshape(0, 1), ERR_CONFLICT, "oneidctl restore");
    expect_refusal(reshape(0, 1025), ERR_CONFLICT, "at most 1024");
    expect_refusal(split_of(2), ERR_NOT_FOUND, "no shard 2");
    while (cluster_map_range(&m, 0).n > 1)
        run(split_of(0));
    expect_refusal(split_of(0), ERR_CONFLICT, "one slot");
    set_shard(0, GIB, 0);
    run(reshape(0, (uint16_t)(m.n_shards + 1)));
    found(CLUSTER_SHARDS_MAX, 1, 1);
    expect_refusal(split_of(0), ERR_CONFLICT, "at most 1024");
}

/* --- weights, bytes and load --- */

static void test_nodes_carry_by_their_weights(void **state)
{
    (void)state;
    found(12, 3, 1);
    facts.nodes[1].weight = 300;
    facts.nodes[2].weight = 200;
    run(REBALANCE);
    expect_loads("642", "642");
    assert_int_equal(count_copies(), 2);
}

static void test_a_large_or_busy_shard_gets_a_node_of_its_own(void **state)
{
    (void)state;
    found(4, 2, 1);
    set_shard(0, 40 * GIB, 0);
    run(REBALANCE);
    expect_loads("13", NULL);
    found(4, 2, 1);
    set_shard(1, 0, 90000);
    run(REBALANCE);
    expect_loads("31", NULL);
}

static void test_noise_moves_nothing(void **state)
{
    (void)state;
    found(7, 3, 1);
    for (shard_id i = 0; i < 7; i++)
        set_shard(i, GIB + (i % 3 ? 0 : 40 * MIB), i % 3 ? 10000 : 10400);
    make(REBALANCE);
    assert_int_equal(plan.n_changed, 0);
}

static void test_leaders_pass_along_a_chain(void **state)
{
    (void)state;
    found(3, 3, 2); /* 1 2, 2 3, 3 1 */
    m.shards[2].holders[0].node = 1;
    m.shards[2].holders[1].node = 2;
    m.shards[0].holders[1].node = 2;
    facts.nodes[3].disk_free = 0; /* so only leaders can move */
    for (shard_id i = 0; i < 3; i++)
        set_shard(i, GIB, 0);
    run(REBALANCE);
    expect_loads("231", "111");
}

/* --- zones --- */

static void test_rebalance_spreads_replicas_over_zones(void **state)
{
    (void)state;
    found(6, 6, 3);
    set_zones("aabbcc");
    assert_int_equal(most_in_a_zone(), 2);
    run(REBALANCE);
    assert_int_equal(most_in_a_zone(), 1);
    assert_int_equal(plan.n_crowded, 0);
    assert_int_equal(count_copies(), 6);
    expect_loads("333333", "111111");
}

static void test_too_few_zones_are_reported(void **state)
{
    (void)state;
    found(4, 6, 3);
    set_zones("aaabbb");
    run(REBALANCE);
    assert_int_equal(most_in_a_zone(), 2);
    assert_int_equal(plan.n_crowded, 4);
    assert_int_equal(plan.n_zones, 2);
}

static void test_node_tasks_keep_zones_apart(void **state)
{
    (void)state;
    found(8, 3, 3);
    set_zones("abcabb");
    run(task_of(NODE_TASK_ADD, 4, 0));
    expect_loads("4884", NULL);
    run(task_of(NODE_TASK_ADD, 5, 0));
    run(task_of(NODE_TASK_DRAIN, 2, 0));
    expect_loads("40848", NULL);
    run(task_of(NODE_TASK_REPLACE, 1, 6)); /* of another zone, so node 4 takes over */
    expect_loads("008880", NULL);
    assert_int_equal(most_in_a_zone(), 1);
}

static void test_a_replacement_takes_the_places_of_its_node(void **state)
{
    (void)state;
    found(4, 4, 3);
    run(task_of(NODE_TASK_REPLACE, 2, 5));
    expect_wanted(0, 1, 5, 3);
    expect_wanted(1, 5, 3, 4);
    assert_int_equal(count_copies(), 3);
}

static void test_the_map_judges_a_node_that_cannot_leave(void **state)
{
    (void)state;
    struct error err;
    found(2, 3, 3);
    make(task_of(NODE_TASK_DRAIN, 3, 0));
    assert_int_equal(send_plan(task_of(NODE_TASK_DRAIN, 3, 0), &err), ERR_CONFLICT);
    assert_non_null(strstr(err.msg, "add a node first"));
    run(task_of(NODE_TASK_REMOVE, 3, 0));
    expect_wanted(0, 1, 2, 0);
}

/* --- needs --- */

static void test_a_move_needs_room_at_both_ends(void **state)
{
    (void)state;
    struct planner_aim aim = reshape(3, 0);
    found(1, 3, 1);
    set_shard(0, 8 * GIB, 0);
    aim.rate_kb = 8 * 1024;
    make(aim);
    assert_int_equal(plan.copy_bytes, 16 * GIB);
    assert_int_equal(plan.nodes[0].disk_needed, 8 * GIB);
    assert_int_equal(plan.nodes[1].disk_needed, 16 * GIB);
    assert_int_equal(plan.nodes[1].memory_needed, 2 * GIB);
    assert_in_range(plan.seconds, 1024, 1034);
    assert_true(plan.fits);
    facts.nodes[2].disk_free = 16 * GIB - 1;
    facts.nodes[3].memory = 2 * GIB - 1;
    facts.nodes[1].memory = GIB; /* short already, and it gets nothing */
    make(aim);
    assert_false(plan.fits);
    assert_true(plan.nodes[1].lacks_disk && !plan.nodes[1].lacks_memory);
    assert_true(plan.nodes[2].lacks_memory && !plan.nodes[2].lacks_disk);
    assert_false(plan.nodes[0].lacks_memory);
}

static void test_a_child_holds_its_whole_parent_at_first(void **state)
{
    (void)state;
    found(1, 1, 1);
    set_shard(0, 8 * GIB, 0);
    make(reshape(0, 4));
    assert_int_equal(plan.copy_bytes, 16 * GIB);
    assert_int_equal(plan.nodes[0].disk_needed, 16 * GIB);
    assert_int_equal(plan.nodes[0].memory_needed, 4 * GIB);
}

static void test_a_full_node_is_passed_over(void **state)
{
    (void)state;
    found(1, 4, 1);
    set_shard(0, GIB, 0);
    facts.nodes[2].disk_free = GIB;
    run(reshape(3, 0));
    assert_true(plan.fits);
    expect_loads("1011", NULL);
}

static void test_advice_names_what_fits(void **state)
{
    (void)state;
    struct planner_aim aim = reshape(0, 4);
    found(1, 1, 1);
    set_shard(0, 8 * GIB, 0);
    facts.nodes[1].disk_free = 12 * GIB;
    make(aim);
    assert_false(plan.fits);
    struct planner_advice a = planner_advise(&cluster, &aim);
    assert_true(a.more_nodes == 1 && a.model == 1 && a.n_shards == 0);

    found(5, 5, 1);
    for (shard_id i = 0; i < 5; i++) {
        set_shard(i, GIB, 0);
        facts.nodes[i + 1].disk_free = 4 * GIB;
    }
    make(aim = reshape(5, 0));
    assert_false(plan.fits);
    assert_int_equal(planner_advise(&cluster, &aim).n_replicas, 3);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(test_replicas_rise_and_fall_without_further_copies),
        cmocka_unit_test(test_the_last_replica_is_not_on_a_silent_node),
        cmocka_unit_test(test_one_shard_on_one_node_grows_evenly),
        cmocka_unit_test(test_the_largest_shard_splits_first),
        cmocka_unit_test(test_the_rows_of_tables_make_no_shard_split),
        cmocka_unit_test(test_a_single_split_moves_nothing_else),
        cmocka_unit_test(test_aims_out_of_reach_say_what_to_do),
        cmocka_unit_test(test_nodes_carry_by_their_weights),
        cmocka_unit_test(test_a_large_or_busy_shard_gets_a_node_of_its_own),
        cmocka_unit_test(test_noise_moves_nothing),
        cmocka_unit_test(test_leaders_pass_along_a_chain),
        cmocka_unit_test(test_rebalance_spreads_replicas_over_zones),
        cmocka_unit_test(test_too_few_zones_are_reported),
        cmocka_unit_test(test_node_tasks_keep_zones_apart),
        cmocka_unit_test(test_a_replacement_takes_the_places_of_its_node),
        cmocka_unit_test(test_the_map_judges_a_node_that_cannot_leave),
        cmocka_unit_test(test_a_move_needs_room_at_both_ends),
        cmocka_unit_test(test_a_child_holds_its_whole_parent_at_first),
        cmocka_unit_test(test_a_full_node_is_passed_over),
        cmocka_unit_test(test_advice_names_what_fits),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}

/* Tasks with steps, and the splits of the map. */
#include "placement_rig.h"

#include <effort.h>

#include <base/hash.h>
#include <base/rng.h>

static struct buf steps;
static struct error err;

static void step(shard_id shard, shard_id parent, slot_id border, const char *nodes)
{
    struct map_step s = {shard, parent, border, (uint8_t)strlen(nodes), {0}};
    for (size_t i = 0; i < s.n_nodes; i++)
        s.nodes[i] = (node_id)(nodes[i] - '0');
    map_step_encode(&s, &steps);
}

static void expect_round_trip(void)
{
    static struct cluster_map back;
    struct buf b = {0};
    cluster_map_encode(&m, &b);
    if (cluster_map_decode(buf_bytes(&b), &back, &err) != ERR_OK)
        fail_msg("%s", err.msg);
    assert_true(is_same_map(&back));
    buf_free(&b);
}

/* Sends the request with the collected steps, as it travels. */
static enum error_code send(struct node_task_spec q)
{
    struct map_change c = {.op = MAP_CHANGE_BEGIN, .request = q};
    struct buf wire = {0};
    uint32_t task;
    c.request.steps = buf_bytes(&steps);
    map_change_encode(&c, &wire);
    assert_int_equal(map_change_decode(buf_bytes(&wire), &c, NULL), ERR_OK);
    before = m;
    enum error_code rc = map_change_apply(&m, &c, NOW, &task, &err);
    buf_free(&wire);
    buf_free(&steps);
    assert_true(rc == ERR_OK || is_same_map(&before));
    return rc;
}

static enum error_code reshape(uint8_t n_replicas)
{
    return send((struct node_task_spec){
        .kind = NODE_TASK_RESHAPE, .last_task = m.last_task, .n_replicas = n_replicas});
}

static struct node_task_spec planned(enum node_task_kind kind, node_id node, const char *listen)
{
    struct node_task_spec q = request(kind, node, 0, listen);
    q.is_planned = true;
    q.last_task = m.last_task;
    return q;
}

static void expect_text(const char *text)
{
    if (!strstr(err.msg, text))
        fail_msg("\"%s\" is not in: %s", text, err.msg);
}

static void expect_refusal(enum error_code rc, enum error_code code, const char *text)
{
    assert_int_equal(rc, code);
    expect_text(text);
}

static void attempt(uint64_t index)
{
    assert_true(split_begin(&m, m.epoch, 7));
    expect_round_trip();
    assert_true(split_finish(&m, (struct split_end){m.splits.id, index}, NOW));
    expect_round_trip();
}

static void plan_two_splits(void)
{
    first_map(2, 3, 1);
    step(2, 0, 4096, "3");
    step(3, 2, 6144, "1");
    assert_int_equal(reshape(1), ERR_OK);
}

/* --- steps --- */

static void test_steps_that_do_not_fit_the_map_are_refused(void **state)
{
    (void)state;
    static const struct {
        shard_id shard, parent;
        slot_id border;
        const char *nodes, *text;
    } BAD[] = {{2, 0, 0, "123", "no shard 2"},
               {0, 0, 0, "129", "no node 9"},
               {0, 0, 0, "124", "takes no replicas"},
               {0, 0, 0, "1235", "at most 3 nodes"},
               {0, 0, 0, "12", "only 2 of 3"},
               {0, 0, 0, "121", "malformed"},
               {0, 0, 0, "", "malformed"},
               {3, 0, 9, "1", "expected 2 as the next"},
               {2, 1, 9, "1", "inside shard 1"},
               {2, 1, 8192, "1", "inside shard 1"},
               {2, 2, 9, "1", "inside shard 2"}};
    first_map(2, 5, 3);
    (void)fresh(NODE_TASK_DRAIN, 4, 0, "");
    settle_all();
    for (size_t i = 0; i < sizeof BAD / sizeof *BAD; i++) {
        step(BAD[i].shard, BAD[i].parent, BAD[i].border, BAD[i].nodes);
        assert_int_not_equal(reshape(3), ERR_OK);
        expect_text(BAD[i].text);
    }
    expect_refusal(reshape(2), ERR_INVALID, "1, 3 or 5");
    expect_refusal(reshape(5), ERR_CONFLICT, "add nodes first");
    expect_refusal(reshape(1), ERR_INVALID, "more than 1 replicas");
    step(2, 0, 9, "1");
    expect_refusal(send(planned(NODE_TASK_REBALANCE, 0, "")), ERR_INVALID, "only a reshape");
}

static void test_a_node_task_follows_its_steps(void **state)
{
    (void)state;
    first_map(4, 2, 1);
    step(3, 0, 0, "3");
    struct node_task_spec q = planned(NODE_TASK_ADD, 3, "tcp://10.0.0.1:3");
    assert_int_equal(send(q), ERR_OK);
    assert_int_equal(cluster_map_task_left(&m, 1), 1);
    assert_true(cluster_map_is_plain(&m));
    assert_int_equal(send(q), ERR_OK);
    expect_unchanged();

    q = planned(NODE_TASK_DRAIN, 1, "");
    q.last_task = 0;
    expect_refusal(send(q), ERR_CONFLICT, "plan again");
    q.last_task = 1;
    q.rate_kb = 5;
    step(0, 0, 0, "3"); /* shard 2 is left to the map */
    assert_int_equal(send(q), ERR_OK);
    expect_wanted(0, 3, 0, 0);
    expect_wanted(2, 2, 0, 0);
    assert_true(!cluster_map_is_plain(&m) && m.founding_shards == 0 && m.tasks[1].rate_kb == 5);
    expect_round_trip();
}

static void test_more_nodes_than_older_releases_hold_need_the_switch(void **state)
{
    (void)state;
    struct node_task_spec add = request(NODE_TASK_ADD, 999, 0, ""),
                          replace = request(NODE_TASK_REPLACE, 1, 999, ""),
                          known = request(NODE_TASK_ADD, 9, 0, "");
    first_map(1, MAP_NODES_PLAIN_MAX - 1, 1);
    assert_false(node_task_outgrows_plain(&m, &add));
    first_map(1, MAP_NODES_PLAIN_MAX, 1);
    assert_true(node_task_outgrows_plain(&m, &add) && node_task_outgrows_plain(&m, &replace));
    assert_false(node_task_outgrows_plain(&m, &known));
}

/* --- splits --- */

static void test_splits_follow_the_moves_and_each_other(void **state)
{
    (void)state;
    first_map(2, 3, 1);
    step(1, 0, 0, "3");
    step(2, 0, 4096, "2");
    step(3, 2, 6144, "1");
    assert_int_equal(reshape(1), ERR_OK);
    assert_false(split_is_due(&m));
    settle(1);
    assert_false(split_begin(&m, m.epoch - 1, 7) || split_begin(&m, m.epoch, 0));
    assert_true(split_begin(&m, m.epoch, 7));
    assert_true(m.n_shards == 2 && cluster_map_groups(&m) == 3 && m.shard_of_slot[4096] == 0);
    assert_false(split_finish(&m, (struct split_end){m.splits.id - 1, 9}, NOW));
    assert_true(split_finish(&m, (struct split_end){m.splits.id, 9}, NOW));
    assert_true(m.shard_of_slot[4095] == 0 && m.shard_of_slot[4096] == 2);
    assert_true(m.shard_of_slot[8191] == 2 && m.shard_of_slot[8192] == 1);
    assert_true(m.shards[2].origin.index == 9 && m.founding_shards == 2);
    settle(0);
    assert_false(split_is_due(&m));
    settle(2);
    attempt(11);
    assert_int_equal(state_of(1), NODE_TASK_RUNNING);
    settle_all();
    assert_int_equal(state_of(1), NODE_TASK_DONE);
    assert_int_equal(cluster_map_range(&m, 3).first, 6144);
}

static void test_a_repeated_request_is_the_same_task_and_another_aim_is_not(void **state)
{
    (void)state;
    struct node_task_spec q = {.kind = NODE_TASK_RESHAPE, .n_replicas = 1};
    plan_two_splits();
    step(2, 0, 4096, "3");
    step(3, 2, 6144, "1");
    assert_int_equal(send(q), ERR_OK);
    expect_unchanged();
    step(2, 0, 4096, "3");
    expect_refusal(send(q), ERR_CONFLICT, "plan again");
    step(2, 0, 4096, "3");
    step(3, 1, 9000, "1");
    expect_refusal(send(q), ERR_CONFLICT, "plan again");
    refuse(NODE_TASK_REMOVE, 3, 0, "", ERR_CONFLICT, "oneidctl node cancel 1");
}

static void test_void_attempts_end_the_task(void **state)
{
    (void)state;
    plan_two_splits();
    for (int i = 0; i < SPLIT_ATTEMPTS; i++) {
        assert_int_equal(state_of(1), NODE_TASK_RUNNING);
        attempt(0);
    }
    assert_int_equal(state_of(1), NODE_TASK_CANCELLED);
    assert_true(m.n_shards == 2 && m.splits.n == 0);
}

static void test_a_cancel_leaves_the_attempt_to_the_parent(void **state)
{
    (void)state;
    for (uint64_t index = 0; index < 2; index++) {
        plan_two_splits();
        assert_true(split_begin(&m, m.epoch, 7));
        cancel(1);
        assert_true(split_is_cancelled(&m) && m.splits.n == 1);
        assert_true(split_finish(&m, (struct split_end){m.splits.id, index}, NOW));
        settle_all();
        assert_int_equal(state_of(1), NODE_TASK_CANCELLED);
        assert_int_equal(m.n_shards, 2 + index);
    }
}

static void test_a_cancel_restores_the_number_of_replicas(void **state)
{
    (void)state;
    first_map(2, 3, 1);
    step(0, 0, 0, "123");
    step(1, 0, 0, "231");
    assert_int_equal(reshape(3), ERR_OK);
    settle(0);
    cancel(1);
    assert_int_equal(m.n_replicas, 1);
    expect_wanted(0, 1, 2, 3);
    expect_wanted(1, 2, 0, 0);
}

/* --- the codec --- */

static void test_the_plain_form_has_the_slots_and_no_splits(void **state)
{
    (void)state;
    static struct cluster_map back;
    struct buf b = {0};
    plan_two_splits();
    attempt(9);
    cluster_map_encode_plain(&m, &b);
    assert_int_equal(cluster_map_decode_to_show(buf_bytes(&b), &back, NULL), ERR_OK);
    assert_true(back.n_shards == 3 && back.splits.n == 0 && back.shard_of_slot[4096] == 2);
    assert_int_equal(cluster_map_decode(buf_bytes(&b), &back, NULL), ERR_CORRUPT);
    buf_free(&b);
}

/* Each byte is changed under a matching checksum. */
static void test_a_damaged_map_is_refused_or_usable(void **state)
{
    (void)state;
    static const uint8_t VALUES[] = {0, 1, 2, 3, 0x7F};
    struct buf good = {0}, bad = {0};
    size_t n_refused = 0;
    plan_two_splits();
    assert_true(split_begin(&m, m.epoch, 7));
    cluster_map_encode(&m, &good);
    for (size_t i = 0; i < (good.len - 4) * sizeof VALUES; i++) {
        buf_reset(&bad);
        buf_put(&bad, good.data, good.len - 4);
        bad.data[i / sizeof VALUES] = VALUES[i % sizeof VALUES];
        buf_put_u32(&bad, hash_checksum(buf_bytes(&bad)));
        if (cluster_map_decode(buf_bytes(&bad), &m, NULL) != ERR_OK) {
            n_refused++;
            continue;
        }
        (void)split_finish(&m, (struct split_end){m.splits.id, 1}, NOW);
        buf_reset(&bad);
        cluster_map_encode(&m, &bad);
        assert_int_equal(cluster_map_decode(buf_bytes(&bad), &m, NULL), ERR_OK);
    }
    assert_true(n_refused > good.len);
    buf_free(&good);
    buf_free(&bad);
}

/* --- at random --- */

static struct rng rng;

static void random_step(shard_id shard, shard_id parent, slot_id border, size_t n)
{
    char nodes[CLUSTER_REPLICAS_MAX + 1] = "";
    size_t first = rng_below(&rng, m.n_nodes), len = 0;
    for (size_t i = 0; i < m.n_nodes && len < n; i++) {
        const struct map_node *node = &m.nodes[(first + i) % m.n_nodes];
        if (node->state == MAP_NODE_IN)
            nodes[len++] = (char)('0' + node->id);
    }
    step(shard, parent, border, nodes);
}

static void random_reshape(void)
{
    uint8_t n = rng_below(&rng, 2) ? 3 : 1;
    for (shard_id i = 0; i < m.n_shards; i++) {
        if (m.shards[i].n_replicas != n || rng_below(&rng, 4) == 0)
            random_step(i, 0, 0, n);
    }
    for (shard_id i = m.n_shards; rng_below(&rng, 3) > 0; i++) {
        slot_id border = (slot_id)(1 + rng_below(&rng, SLOT_COUNT - 1));
        random_step(i, m.shard_of_slot[border], border, n);
    }
    (void)reshape(n);
}

static void random_change(void)
{
    static const enum node_task_kind KINDS[] = {NODE_TASK_ADD, NODE_TASK_ADD, NODE_TASK_DRAIN,
                                                NODE_TASK_REMOVE};
    shard_id shard = (shard_id)rng_below(&rng, cluster_map_groups(&m));
    node_id node = m.nodes[rng_below(&rng, m.n_nodes)].id;
    uint64_t choice = rng_below(&rng, 24);
    if (choice < 3)
        random_reshape();
    else if (choice < 4)
        (void)node_task_cancel(&m, m.last_task, NOW, NULL);
    else if (choice < 5)
        (void)send(request(KINDS[rng_below(&rng, 4)], node, 0, ""));
    else if (choice < 9)
        (void)split_begin(&m, m.epoch, 7);
    else if (choice < 12)
        (void)split_finish(&m, (struct split_end){m.splits.id, rng_below(&rng, 3)}, NOW);
    else
        (void)placement_settle(&m, shard, m.shards[shard].changed, NOW);
}

static void check_map(void)
{
    size_t n_ranges = 1;
    for (size_t slot = 1; slot < SLOT_COUNT; slot++)
        n_ranges += m.shard_of_slot[slot] != m.shard_of_slot[slot - 1];
    assert_int_equal(n_ranges, m.n_shards);
    for (const struct node_task *t = m.tasks; t < m.tasks + m.n_tasks; t++)
        assert_int_equal(t->ended_ms == 0, cluster_map_task_left(&m, t->id) > 0);
    for (shard_id i = 0; i < cluster_map_groups(&m); i++) {
        const struct map_shard *s = &m.shards[i];
        assert_int_equal(s->origin.split != 0, m.founding_shards && i >= m.founding_shards);
        assert_true(!s->is_moving || cluster_map_task(&m, s->task)->ended_ms == 0);
    }
    expect_round_trip();
}

static void test_random_changes_keep_the_map_whole_and_end(void **state)
{
    (void)state;
    size_t n_children = 0, seeds = effort(60);
    for (uint64_t seed = 1; seed <= seeds; seed++) {
        rng = rng_of_seed(seed);
        first_map(1 + (uint32_t)rng_below(&rng, 3), 5, rng_below(&rng, 2) ? 3 : 1);
        for (int i = 0; i < 100; i++) {
            uint64_t epoch = m.epoch;
            random_change();
            if (m.epoch != epoch)
                check_map();
        }
        (void)split_finish(&m, (struct split_end){m.splits.id, 1}, NOW);
        for (settle_all(); m.splits.n > 0; settle_all())
            attempt(1);
        for (size_t i = 0; i < m.n_tasks; i++)
            assert_int_not_equal(m.tasks[i].ended_ms, 0);
        n_children += m.founding_shards ? (size_t)(m.n_shards - m.founding_shards) : 0;
    }
    assert_true(n_children > seeds);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(test_steps_that_do_not_fit_the_map_are_refused),
        cmocka_unit_test(test_a_node_task_follows_its_steps),
        cmocka_unit_test(test_more_nodes_than_older_releases_hold_need_the_switch),
        cmocka_unit_test(test_splits_follow_the_moves_and_each_other),
        cmocka_unit_test(test_a_repeated_request_is_the_same_task_and_another_aim_is_not),
        cmocka_unit_test(test_void_attempts_end_the_task),
        cmocka_unit_test(test_a_cancel_leaves_the_attempt_to_the_parent),
        cmocka_unit_test(test_a_cancel_restores_the_number_of_replicas),
        cmocka_unit_test(test_the_plain_form_has_the_slots_and_no_splits),
        cmocka_unit_test(test_a_damaged_map_is_refused_or_usable),
        cmocka_unit_test(test_random_changes_keep_the_map_whole_and_end),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}

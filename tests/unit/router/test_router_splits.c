/* The router core while shards split. */
#include "fake_cluster.h"

#include <base/rng.h>
#include <cluster/generation.h>
#include <cluster/placement.h>

#include <stdio.h>

static const struct request COUNT = {.type = REQUEST_COUNT,
                                     .expr = {(const uint8_t *)"has(member)", 11}};

static int setup(void **state)
{
    (void)state;
    fake_found(2, 4, 3);
    fake_start();
    assert_true(router_is_listening(fake.router));
    return 0;
}

static uint64_t shards_of_router(void)
{
    return metric_read(&router_figures(fake.router)->shards);
}

static void split_unseen(shard_id parent)
{
    fake_begin_split(parent);
    fake_fork();
    fake_end_split();
}

static void expect_whole(const struct response *r)
{
    assert_int_equal(r->code, ERR_OK);
    assert_false(r->partial);
    assert_int_equal(r->count, SLOT_COUNT);
}

/* A first event of a person whose identity is in these slots. */
static void send_event(struct slot_range range)
{
    static unsigned number;
    char value[16];
    name_id ns = fake.config->schema.namespaces[0].id;
    do
        (void)snprintf(value, sizeof value, "m%u", ++number);
    while (!slot_range_has(range, slot_of_identity((struct identity){ns, bytes_of_str(value)})));
    struct named_identity id = {bytes_of_str("member"), bytes_of_str(value)};
    struct event_message e = {.message_id = id.value, .ids = &id, .n_ids = 1};
    fake_send(&(struct request){.type = REQUEST_INGEST, .event = &e}, 1);
}

static const struct slot_range KEPT = {0, SLOT_COUNT / 4}, MOVED = {SLOT_COUNT / 4, SLOT_COUNT / 4};

static void test_ranges_are_named_only_after_a_reshape(void **state)
{
    (void)state;
    expect_whole(fake_ask(COUNT));
    assert_int_equal(fake.shards[0].slots, 0);
    fake_begin_split(0);
    fake_push_map();
    fake.n_batches = 0;
    expect_whole(fake_ask(COUNT));
    assert_int_equal(fake.shards[0].slots, SLOT_COUNT / 2);
    assert_int_equal(fake.n_batches, 2);
    fake.shards[2].is_slow = false;
    for (int i = 0; i < 5; i++)
        fake_wait();
    assert_int_equal(fake.shards[2].asked, 0); /* the child under way gets nothing */
}

static void test_a_refused_event_goes_to_the_child_at_once(void **state)
{
    (void)state;
    fake_begin_split(0);
    fake_push_map();
    fake_fork();
    fake.n_map_requests = 0;
    send_event(MOVED);
    fake_settle();
    assert_int_equal(fake.n_answers, 1);
    assert_int_equal(fake.n_failed, 0);
    assert_int_equal(fake.shards[2].n_commands[COMMAND_APPLY], 1);
    assert_int_equal(fake.shards[2].asked, fake.map.shards[2].holders[0].node);
    assert_int_equal(fake.n_map_requests, 0);
}

static void test_queued_events_do_not_visit_the_parent(void **state)
{
    enum { SENT = 4, QUEUED = 6 };
    (void)state;
    fake_begin_split(0);
    fake_push_map();
    for (int i = 0; i < SENT + QUEUED; i++)
        send_event(i == SENT ? KEPT : MOVED);
    fake_fork();
    fake_settle();
    assert_int_equal(fake.n_answers, SENT + QUEUED);
    assert_int_equal(fake.n_failed, 0);
    assert_int_equal(fake.shards[0].n_commands[COMMAND_APPLY], SENT + 1);
    assert_int_equal(fake.shards[2].n_commands[COMMAND_APPLY], SENT + QUEUED - 1);
}

static void test_a_later_map_of_the_same_attempt_keeps_the_fork(void **state)
{
    (void)state;
    fake_begin_split(0);
    fake_push_map();
    fake_fork();
    expect_whole(fake_ask(COUNT));
    fake_push_map();
    fake.map.epoch++;
    fake_push_map();
    assert_int_equal(shards_of_router(), 3);
    assert_int_equal(metric_read(&router_figures(fake.router)->map_epoch), fake.map.epoch);
    fake_end_split();
    fake_push_map();
    assert_int_equal(shards_of_router(), 3);
    assert_int_equal(metric_read(&router_figures(fake.router)->maps_refused), 0);
    expect_whole(fake_ask(COUNT));
}

static void test_a_void_attempt_changes_nothing(void **state)
{
    (void)state;
    fake_begin_split(0);
    fake_push_map();
    assert_true(split_finish(&fake.map, (struct split_end){fake.map.splits.id, 0}, fake.now));
    assert_true(split_begin(&fake.map, fake.map.epoch, 7));
    expect_whole(fake_ask(COUNT));
    assert_int_equal(shards_of_router(), 2);
    fake_fork();
    expect_whole(fake_ask(COUNT));
    assert_int_equal(shards_of_router(), 3);
}

static void test_a_router_that_missed_splits_fetches_the_map(void **state)
{
    (void)state;
    split_unseen(0);
    split_unseen(2);
    split_unseen(1);
    expect_whole(fake_ask(COUNT));
    assert_int_equal(shards_of_router(), 5);
}

static void test_a_replica_behind_the_fork_is_passed_over(void **state)
{
    struct request stale = COUNT;
    (void)state;
    stale.stale_ok = true;
    fake.lagging = fake.shards[0];
    split_unseen(0);
    fake_push_map();
    expect_whole(fake_ask(stale));
    assert_int_equal(fake.lagging.n_commands[COMMAND_COUNT], 1);
}

static void test_the_bound_has_the_merges_of_the_child(void **state)
{
    (void)state;
    crossings_leave(&fake.shards[1].crossings, 5);
    fake_begin_split(0);
    fake_push_map();
    fake_send(&COUNT, 1);
    assert_int_equal(fake_deliver(SIZE_MAX), 2); /* the round of STATS leaves */
    fake_fork();
    crossings_leave(&fake.shards[2].crossings, 6);
    fake_settle();
    expect_whole(&fake.last);
    assert_int_equal(fake.last.in_flight, 2);
}

static void expect_all(const struct request *q, const struct response *r)
{
    uint8_t lines_of[CLUSTER_SHARDS_MAX] = {0};
    uint64_t sum = 0;
    assert_int_equal(fake.n_failed, 0);
    if (q->type == REQUEST_COUNT || q->type == REQUEST_BREAKDOWN)
        expect_whole(r);
    for (size_t i = 0; i < r->n_explain; i++)
        sum += r->explain[i].count;
    for (size_t i = 0; i < r->n_groups; i++)
        sum += r->groups[i].members;
    for (size_t i = 0; i < r->n_shards; i++)
        sum += r->shards[i].stats.profiles;
    for (size_t i = 0; i < r->n_lines; i++)
        assert_int_equal(lines_of[r->lines[i].shard]++, 0);
    for (size_t i = 0; i < r->n_members; i++)
        assert_true(i == 0 || r->members[i] != r->members[i - 1]);
    if (q->type == REQUEST_REFUSED)
        assert_in_range(r->n_lines, fake.map.n_shards - 1, fake.map.n_shards);
    else if (q->type == REQUEST_LIST)
        assert_int_equal(r->n_members, q->limit);
    else
        assert_int_equal(sum, SLOT_COUNT);
}

/* The fork, the map that begins it and the map that ends it each come after any reply. */
static void test_rounds_are_whole_wherever_a_split_falls(void **state)
{
    const struct request kinds[] = {
        {.type = REQUEST_COUNT, .expr = COUNT.expr, .explain = true},
        {.type = REQUEST_BREAKDOWN, .expr = COUNT.expr, .by = bytes_of_str("city")},
        {.type = REQUEST_STATS},
        {.type = REQUEST_REFUSED, .limit = 1000},
        {.type = REQUEST_LIST, .expr = COUNT.expr, .limit = 3000}};
    struct rng rng = rng_of_seed(1);
    (void)state;
    for (size_t round = 0; round < 100; round++) { /* beyond 64 shards, where the ring grows */
        const struct request *q = &kinds[round % 5];
        shard_id parent;
        do
            parent = (shard_id)rng_below(&rng, fake.map.n_shards);
        while (fake.shards[parent].range.n < 2);
        size_t n = fake.map.n_shards;
        fake_begin_split(parent);
        if (rng_below(&rng, 4))
            fake_push_map();
        fake_send(q, 1);
        (void)fake_deliver(rng_below(&rng, n + 1));
        fake_fork();
        (void)fake_deliver(rng_below(&rng, n));
        fake_end_split();
        if (rng_below(&rng, 2))
            fake_push_map();
        for (fake_settle(); fake.n_answers == round;)
            fake_wait();
        assert_int_equal(fake.n_answers, round + 1);
        expect_all(q, &fake.last);
        fake_push_map();
        fake_settle();
    }
}

static void test_a_child_is_swept_and_gets_the_catalogue(void **state)
{
    (void)state;
    split_unseen(1);
    fake.shards[2].version--;
    fake_push_map();
    for (msec_t end = fake.now + 3000; fake.now < end;)
        fake_wait();
    assert_int_equal(fake.shards[2].version, fake.shards[0].version);
}

static void test_the_file_binds_only_a_cluster_as_founded(void **state)
{
    (void)state;
    fake_found(2, 4, 3);
    fake.config->n_shards = 3;
    fake_start();
    assert_false(router_is_listening(fake.router));
    struct buf founded = {0};
    cluster_map_encode(&fake.map, &founded);
    split_unseen(0);
    split_unseen(0);
    for (msec_t end = fake.now + 3000; fake.now < end;)
        fake_wait();
    expect_whole(fake_ask(COUNT));
    assert_int_equal(cluster_map_decode(buf_bytes(&founded), &fake.map, NULL), ERR_OK);
    fake_push_map(); /* of a node that has been away */
    buf_free(&founded);
    assert_true(router_is_listening(fake.router));
    assert_int_equal(shards_of_router(), 4);
}

static void test_clients_get_the_map_in_both_forms(void **state)
{
    enum { VERSION_AT = 4 };
    static struct cluster_map map;
    (void)state;
    assert_int_equal(fake_ask((struct request){.type = REQUEST_NODES})->whole_map.len, 0);
    fake_begin_split(0);
    for (int is_own = 0; is_own < 2; is_own++) {
        const struct response *r =
            fake_ask((struct request){.type = REQUEST_NODES, .stale_ok = is_own});
        assert_int_equal(r->map.data[VERSION_AT], 3);
        assert_int_equal(cluster_map_decode(r->map, &map, NULL), ERR_OK); /* as release 0.2 does */
        assert_int_equal(map.tasks[0].kind, NODE_TASK_REBALANCE);
        assert_int_equal(map.epoch, fake.map.epoch);
        assert_int_equal(cluster_map_decode(r->whole_map, &map, NULL), ERR_OK);
        assert_int_equal(cluster_map_digest(&map), cluster_map_digest(&fake.map));
    }
}

static void test_clients_of_release_0_3_read_the_map_of_a_rehearsal(void **state)
{
    enum { VERSION_AT = 4 };
    (void)state;
    fake_found(2, 4, 3);
    cluster_map_restored(&fake.map, fake.config, GENERATION_REHEARSAL | 7);
    fake_start();
    fake_begin_split(0);
    const struct response *r = fake_ask((struct request){.type = REQUEST_NODES});
    assert_int_equal(r->map.data[VERSION_AT], 3);
    assert_int_equal(r->whole_map.data[VERSION_AT], 4);
}

static void test_the_longest_plan_passes_and_is_audited_with_its_aim(void **state)
{
    struct buf steps = {0}, change = {0};
    (void)state;
    for (unsigned i = 0; i < 2 * CLUSTER_SHARDS_MAX; i++) {
        struct map_step step = {.shard = (shard_id)(i / 2), .parent = 999, .border = i % 2 * 9999};
        for (; step.n_nodes < CLUSTER_REPLICAS_MAX; step.n_nodes++)
            step.nodes[step.n_nodes] = (node_id)(60000 + step.n_nodes);
        map_step_encode(&step, &steps);
    }
    struct node_task_spec spec = {
        .kind = NODE_TASK_RESHAPE, .n_replicas = 3, .steps = buf_bytes(&steps)};
    map_change_encode(&(struct map_change){.op = MAP_CHANGE_BEGIN, .request = spec}, &change);
    struct request q = {.type = REQUEST_NODE_TASK, .change = buf_bytes(&change)};
    assert_int_equal(fake_ask(q)->code, ERR_OK);
    assert_non_null(strstr(fake.audited, "reshape shards 1024 replicas 3"));
    for (enum map_change_op op = MAP_CHANGE_SPLIT; op <= MAP_CHANGE_SPLIT_END; op++) {
        buf_reset(&change);
        map_change_encode(&(struct map_change){.op = op}, &change);
        q.change = buf_bytes(&change);
        assert_int_equal(fake_ask(q)->code, ERR_INVALID);
    }
    buf_free(&steps);
    buf_free(&change);
}

int main(void)
{
#define IN_RIG(test) cmocka_unit_test_setup_teardown(test, setup, fake_close)
    const struct CMUnitTest tests[] = {
        IN_RIG(test_ranges_are_named_only_after_a_reshape),
        IN_RIG(test_a_refused_event_goes_to_the_child_at_once),
        IN_RIG(test_queued_events_do_not_visit_the_parent),
        IN_RIG(test_a_later_map_of_the_same_attempt_keeps_the_fork),
        IN_RIG(test_a_void_attempt_changes_nothing),
        IN_RIG(test_a_router_that_missed_splits_fetches_the_map),
        IN_RIG(test_a_replica_behind_the_fork_is_passed_over),
        IN_RIG(test_the_bound_has_the_merges_of_the_child),
        IN_RIG(test_rounds_are_whole_wherever_a_split_falls),
        IN_RIG(test_a_child_is_swept_and_gets_the_catalogue),
        cmocka_unit_test_teardown(test_the_file_binds_only_a_cluster_as_founded, fake_close),
        IN_RIG(test_clients_get_the_map_in_both_forms),
        cmocka_unit_test_teardown(test_clients_of_release_0_3_read_the_map_of_a_rehearsal,
                                  fake_close),
        IN_RIG(test_the_longest_plan_passes_and_is_audited_with_its_aim),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}

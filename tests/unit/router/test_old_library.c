#include "old_library.h"

#include <cluster/map.h>
#include <oneid/v1/client.pb-c.h>
#include <proto/generated.h>

#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>

#include <cmocka.h>

static struct buf out;
static struct arena arena;

static int teardown(void **state)
{
    (void)state;
    buf_free(&out);
    arena_close(&arena);
    return 0;
}

static bool is_old(uint64_t clock_ms, enum request_type type, uint32_t deadline_ms)
{
    buf_reset(&out);
    request_encode(&(struct request){.type = type, .deadline_ms = deadline_ms, .limit = 1}, &out);
    return old_library_has_sent(&(struct envelope){.epoch = clock_ms, .body = buf_bytes(&out)});
}

static void test_only_the_form_of_0_1_is_taken_for_it(void **state)
{
    (void)state;
    assert_true(is_old(0, REQUEST_STATS, 9950));
    assert_true(is_old(0, REQUEST_NODE_TASK, 1));
    assert_false(is_old(1, REQUEST_STATS, 9950));
    assert_false(is_old(0, REQUEST_STATS, 0));
    assert_false(is_old(0, REQUEST_LINK, 9950));
    assert_false(old_library_has_sent(&(struct envelope){0}));
}

/* Encodes it behind another answer, and returns it as protobuf-c reads it. */
static const Oneid__V1__Response *sent(const struct response *r)
{
    struct error err;
    old_library_encode(REQUEST_STATS, &(struct response){.item = 5, .profile = 6}, &out);
    old_library_encode(REQUEST_STATS, r, &out);
    const Oneid__V1__ResponseBatch *batch =
        generated_unpack(&oneid__v1__response_batch__descriptor, buf_bytes(&out), &arena, &err);
    assert_non_null(batch);
    assert_int_equal(batch->n_items, 2);
    assert_int_equal(batch->items[0]->profile, 6);
    assert_int_equal(batch->items[1]->item, r->item);
    return batch->items[1];
}

static void test_later_reasons_of_an_event_become_other(void **state)
{
    (void)state;
    struct named_refusal refused[] = {{bytes_of_str("a"), REFUSAL_TOO_LARGE},
                                      {bytes_of_str("b"), REFUSAL_VALUE_LIMIT},
                                      {bytes_of_str("c"), (enum refusal)REFUSAL_END}};
    const Oneid__V1__Response *r =
        sent(&(struct response){.item = 3, .profile = 9, .refused = refused, .n_refused = 3});
    assert_int_equal(r->profile, 9);
    assert_int_equal(r->n_refused, 3);
    assert_int_equal(r->refused[0]->reason, REFUSAL_TOO_LARGE);
    assert_int_equal(r->refused[1]->reason, REFUSAL_NONE);
    assert_int_equal(r->refused[2]->reason, REFUSAL_NONE);
    assert_memory_equal(r->refused[1]->ns.data, "b", 1);
}

static void test_later_reasons_of_a_listing_become_other(void **state)
{
    (void)state;
    struct refused_line lines[] = {{.reason = REFUSAL_LIMIT},
                                   {.number = 4, .reason = REFUSAL_FREED}};
    const Oneid__V1__Response *r = sent(&(struct response){.lines = lines, .n_lines = 2});
    assert_int_equal(r->lines[0]->reason, REFUSAL_LIMIT);
    assert_int_equal(r->lines[1]->reason, REFUSAL_NONE);
    assert_int_equal(r->lines[1]->number, 4);
}

static void test_statistics_have_8_counts_with_the_same_sum(void **state)
{
    (void)state;
    struct shard_status shard = {.stats = {.refused_by = {1, 2, [7] = 3, 10, 200, 3000}}};
    const Oneid__V1__Response *r = sent(&(struct response){.shards = &shard, .n_shards = 1});
    const uint64_t expected[8] = {3211, 2, [7] = 3};
    assert_int_equal(r->shards[0]->stats->n_refused_by, 8);
    assert_memory_equal(r->shards[0]->stats->refused_by, expected, sizeof expected);
}

static void test_a_map_loses_only_its_rebalances(void **state)
{
    (void)state;
    static struct cluster_map map;
    struct cluster_node node = {.id = 1, .listen = "tcp://127.0.0.1:7101"};
    struct cluster_config config = {
        .name = "test", .n_shards = 2, .n_replicas = 1, .nodes = &node, .n_nodes = 1};
    struct buf encoded = {0};
    cluster_map_init(&map, &config);
    map.tasks[0] =
        (struct node_task){.id = 1, .kind = NODE_TASK_REBALANCE, .state = NODE_TASK_DONE};
    map.tasks[1] = (struct node_task){.id = 2, .kind = NODE_TASK_REPLACE, .state = NODE_TASK_DONE};
    map.last_task = map.n_tasks = 2;
    cluster_map_encode(&map, &encoded);
    const Oneid__V1__Response *r = sent(&(struct response){.map = buf_bytes(&encoded)});
    buf_free(&encoded);
    assert_int_equal(cluster_map_decode(bytes_of_binary(r->map), &map, NULL), ERR_OK);
    assert_int_equal(map.n_tasks, 1);
    assert_int_equal(map.tasks[0].id, 2);
    assert_int_equal(map.n_shards, 2);
}

static void test_only_a_check_loses_its_rows(void **state)
{
    (void)state;
    struct response r = {.count = 7, .rows = bytes_of_str("rows"), .n_rows = 1};
    struct buf wanted = {0};
    old_library_encode(REQUEST_EXPORT, &r, &out);
    old_library_encode(REQUEST_CHECK, &r, &out);
    response_encode(&r, &wanted);
    response_encode(&(struct response){.count = 7}, &wanted);
    assert_true(bytes_equal(buf_bytes(&out), buf_bytes(&wanted)));
    buf_free(&wanted);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test_teardown(test_only_the_form_of_0_1_is_taken_for_it, teardown),
        cmocka_unit_test_teardown(test_later_reasons_of_an_event_become_other, teardown),
        cmocka_unit_test_teardown(test_later_reasons_of_a_listing_become_other, teardown),
        cmocka_unit_test_teardown(test_statistics_have_8_counts_with_the_same_sum, teardown),
        cmocka_unit_test_teardown(test_a_map_loses_only_its_rebalances, teardown),
        cmocka_unit_test_teardown(test_only_a_check_loses_its_rows, teardown),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}

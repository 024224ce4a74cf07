#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>

#include <cmocka.h>

#include <core/membership/hello.h>

#include <string.h>

static struct hello g, back;

static void test_a_hello_comes_back_as_it_was(void **state)
{
    (void)state;
    struct buf b = {0};
    struct error err;
    g = (struct hello){.rules = UINT32_MAX,
                       .members = bytes_of_str("hello"),
                       .epoch = UINT64_MAX,
                       .wall_ms = INT64_MIN};
    for (g.n_settled = 0; g.n_settled < CLUSTER_SHARDS_MAX; g.n_settled++)
        g.settled[g.n_settled] = (struct hello_settled){
            (shard_id)(CLUSTER_SHARDS_MAX - 1 - g.n_settled), g.n_settled * 1000003};
    hello_encode(&g, &b);
    assert_int_equal(hello_decode(buf_bytes(&b), &back, &err), ERR_OK);
    assert_true(bytes_equal(back.members, g.members));
    assert_true(back.rules == g.rules && back.epoch == g.epoch && back.wall_ms == g.wall_ms &&
                back.n_settled == g.n_settled);
    for (size_t i = 0; i < g.n_settled; i++)
        assert_true(back.settled[i].shard == g.settled[i].shard &&
                    back.settled[i].changed == g.settled[i].changed);
    for (size_t len = 0; len < b.len; len++)
        assert_int_equal(hello_decode(bytes_of(b.data, len), &back, &err), ERR_MALFORMED);
    buf_put(&b, "of a later release", 18);
    assert_int_equal(hello_decode(buf_bytes(&b), &back, &err), ERR_OK);
    assert_int_equal(back.n_settled, g.n_settled);
    buf_free(&b);
}

static void test_the_end_of_a_split_is_optional(void **state)
{
    (void)state;
    for (uint64_t id = 0; id < 2; id++) {
        struct buf b = {0};
        g = (struct hello){.split = {id, id * 77}};
        back.split.id = 9;
        hello_encode(&g, &b);
        assert_int_equal(hello_decode(buf_bytes(&b), &back, NULL), ERR_OK);
        assert_true(back.split.id == id && back.split.index == id * 77);
        buf_free(&b);
    }
}

static void test_a_hello_of_too_much_is_refused(void **state)
{
    (void)state;
    struct buf b = {0};
    struct error err;
    buf_put_varint(&b, 1);
    buf_put_varint(&b, 0);
    buf_put_varint(&b, 1);
    buf_put_zigzag(&b, 1);
    buf_put_varint(&b, 1);
    buf_put_varint(&b, CLUSTER_SHARDS_MAX); /* no such shard */
    buf_put_varint(&b, 1);
    assert_int_equal(hello_decode(buf_bytes(&b), &back, &err), ERR_MALFORMED);
    buf_reset(&b);
    buf_put_varint(&b, 1);
    buf_put_varint(&b, 0);
    buf_put_varint(&b, 1);
    buf_put_zigzag(&b, 1);
    buf_put_varint(&b, UINT64_MAX);
    assert_int_equal(hello_decode(buf_bytes(&b), &back, &err), ERR_MALFORMED);
    buf_free(&b);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(test_a_hello_comes_back_as_it_was),
        cmocka_unit_test(test_the_end_of_a_split_is_optional),
        cmocka_unit_test(test_a_hello_of_too_much_is_refused),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}

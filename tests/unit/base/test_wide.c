#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>

#include <cmocka.h>

#include <base/rng.h>
#include <base/wide.h>

static void expect_back(wide_t v)
{
    struct buf b = {0};
    buf_put_wide(&b, v);
    assert_true(b.len <= WIDE_VARINT_MAX);
    struct reader r = reader_of(buf_bytes(&b));
    assert_true(reader_wide(&r) == v);
    assert_true(r.ok && reader_left(&r) == 0);
    r = reader_of(bytes_of(b.data, b.len - 1));
    assert_true(reader_wide(&r) == 0);
    assert_false(r.ok);
    if (v == wide_bounded(v)) { /* the same bytes as those of 64 bits */
        struct buf narrow = {0};
        buf_put_zigzag(&narrow, (int64_t)v);
        assert_true(bytes_equal(buf_bytes(&b), buf_bytes(&narrow)));
        buf_free(&narrow);
    }
    buf_free(&b);
}

static void test_wide_numbers_come_back(void **state)
{
    (void)state;
    struct rng r = rng_of_seed(3);
    static const int64_t EDGES[] = {0, 1, -1, 63, 64, -64, -65, INT64_MAX, INT64_MIN};
    for (size_t i = 0; i < sizeof EDGES / sizeof *EDGES; i++) {
        expect_back(EDGES[i]);
        expect_back((wide_t)EDGES[i] * INT64_MAX);
        expect_back((wide_t)EDGES[i] * 2);
    }
    for (int i = 0; i < 10000; i++)
        expect_back((wide_t)((int64_t)rng_u64(&r) >> rng_below(&r, 64)) * (int64_t)rng_u64(&r) >>
                    rng_below(&r, 100));
}

static void test_wide_takes_the_shortest_form_only(void **state)
{
    (void)state;
    static const struct bytes BAD[] = {
        {(const uint8_t *)"\x80\x00", 2},
        {(const uint8_t *)"\xff\xff\xff\xff\xff\xff\xff\xff\xff\xff\xff\xff\xff\xff\xff\xff\xff\xff"
                          "\x04",
         19},
        {(const uint8_t *)"\xff\xff\xff\xff\xff\xff\xff\xff\xff\xff\xff\xff\xff\xff\xff\xff\xff\xff"
                          "\xff\x01",
         20},
        {(const uint8_t *)"", 0}};
    for (size_t i = 0; i < sizeof BAD / sizeof *BAD; i++) {
        struct reader r = reader_of(BAD[i]);
        assert_true(reader_wide(&r) == 0);
        assert_false(r.ok);
    }
}

static void test_wide_is_bounded_at_both_ends(void **state)
{
    (void)state;
    assert_true(wide_bounded((wide_t)INT64_MAX + 1) == INT64_MAX);
    assert_true(wide_bounded((wide_t)INT64_MIN - 1) == INT64_MIN);
    assert_true(wide_bounded(-5) == -5);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(test_wide_numbers_come_back),
        cmocka_unit_test(test_wide_takes_the_shortest_form_only),
        cmocka_unit_test(test_wide_is_bounded_at_both_ends),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}

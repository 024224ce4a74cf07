#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>

#include <cmocka.h>

#include <core/membership/clocks.h>

static const node_id nodes[] = {1, 2, 3, 4, 5};
static const msec_t NOW = INT64_C(1800000000000), DAY = MSEC_PER_DAY;

static struct clocks c;

static int setup(void **state)
{
    (void)state;
    clocks_init(&c);
    return 0;
}

/* Hears all of these clocks at `mono`, and says how far the cluster's time is from the true one. */
static msec_t off_by(const msec_t *off, size_t n, size_t of, msec_t mono)
{
    for (size_t i = 0; i < n; i++)
        clocks_hear(&c, nodes[i], NOW + mono + off[i], mono, mono);
    assert_true(clocks_agree(&c, nodes, of, mono));
    return c.ahead_ms - NOW;
}
#define OFF_BY(of, mono, ...)                                                                      \
    off_by((const msec_t[]){__VA_ARGS__}, sizeof((const msec_t[]){__VA_ARGS__}) / sizeof(msec_t),  \
           of, mono)

static void test_a_cluster_of_one_node_goes_by_its_clock(void **state)
{
    (void)state;
    assert_int_equal(OFF_BY(1, 0, 0), 0);
    assert_int_equal(OFF_BY(1, 1000, 200 * DAY), 200 * DAY);
    assert_int_equal(OFF_BY(1, 2000, -DAY), -DAY);
}

static void test_a_minority_does_not_decide(void **state)
{
    (void)state;
    assert_int_equal(OFF_BY(3, 0, 200 * DAY, 7, 3), 7);
    assert_int_equal(OFF_BY(3, 1000, -200 * DAY, 7, 3), 3);
    assert_int_equal(OFF_BY(5, 2000, 200 * DAY, 300 * DAY, 7, 3, 5), 7);
    assert_int_equal(OFF_BY(5, 3000, 200 * DAY, -300 * DAY, 7, 3, 5), 5);
}

static void test_a_majority_takes_the_time_along(void **state)
{
    (void)state;
    assert_int_equal(OFF_BY(3, 0, 0, 0, 0), 0);
    assert_int_equal(OFF_BY(3, 1000, 0, 2 * DAY, 3 * DAY), 2 * DAY);
}

/* One of two nodes, or of three where one is away: the other must have come to that time, too. */
static void test_nobody_is_ahead_alone(void **state)
{
    (void)state;
    assert_int_equal(OFF_BY(2, 0, 0, 0), 0);
    assert_int_equal(OFF_BY(2, 0, 200 * DAY, 4), 4);
    assert_int_equal(OFF_BY(3, 1000, 200 * DAY, 4), 4);
}

static void test_time_is_unknown_until_a_majority_agrees(void **state)
{
    (void)state;
    clocks_hear(&c, 1, NOW + 200 * DAY, 0, 0);
    assert_false(clocks_agree(&c, nodes, 3, 0));
    clocks_hear(&c, 2, NOW, 0, 0);
    assert_false(clocks_agree(&c, nodes, 3, 0));
    clocks_hear(&c, 3, NOW, 0, 0);
    assert_true(clocks_agree(&c, nodes, 3, 0));
    assert_int_equal(c.ahead_ms, NOW);
}

static void test_time_goes_on_while_a_majority_is_away(void **state)
{
    (void)state;
    assert_int_equal(OFF_BY(3, 0, 0, 0, 0), 0);
    msec_t later = 100 * DAY;
    assert_int_equal(OFF_BY(3, later, 200 * DAY), 0);
    assert_int_equal(OFF_BY(3, later + 1000, 200 * DAY, 9), 9);
}

static void test_a_node_that_starts_alone_never_trusts_its_clock(void **state)
{
    (void)state;
    clocks_hear(&c, 1, NOW + 200 * DAY, DAY, DAY);
    assert_false(clocks_agree(&c, nodes, 3, DAY));
}

static void test_a_slow_clock_does_not_decide_while_a_node_is_away(void **state)
{
    (void)state;
    assert_int_equal(OFF_BY(3, 0, 0, -200 * DAY, 0), 0);
    assert_int_equal(OFF_BY(3, DAY, 0, -200 * DAY), 0);
}

static void test_nodes_that_have_left_do_not_count(void **state)
{
    (void)state;
    clocks_hear(&c, 9, NOW + 200 * DAY, 0, 0);
    clocks_hear(&c, 8, NOW + 200 * DAY, 0, 0);
    assert_int_equal(OFF_BY(3, 0, 0, 0, 0), 0);
}

static void test_late_replies_move_the_time_only_beyond_their_range(void **state)
{
    (void)state;
    assert_int_equal(OFF_BY(3, 0, 0, 0, 0), 0);
    for (node_id node = 2; node <= 3; node++)
        clocks_hear(&c, node, NOW + 1001, 1000, 6000);
    assert_int_equal(OFF_BY(3, 6000, 0), 0);
    for (node_id node = 2; node <= 3; node++)
        clocks_hear(&c, node, NOW + 7000 - DAY, 7000, 9000);
    assert_int_equal(OFF_BY(3, 9000, 0), -DAY);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test_setup(test_a_cluster_of_one_node_goes_by_its_clock, setup),
        cmocka_unit_test_setup(test_a_minority_does_not_decide, setup),
        cmocka_unit_test_setup(test_a_majority_takes_the_time_along, setup),
        cmocka_unit_test_setup(test_nobody_is_ahead_alone, setup),
        cmocka_unit_test_setup(test_time_is_unknown_until_a_majority_agrees, setup),
        cmocka_unit_test_setup(test_time_goes_on_while_a_majority_is_away, setup),
        cmocka_unit_test_setup(test_a_node_that_starts_alone_never_trusts_its_clock, setup),
        cmocka_unit_test_setup(test_a_slow_clock_does_not_decide_while_a_node_is_away, setup),
        cmocka_unit_test_setup(test_nodes_that_have_left_do_not_count, setup),
        cmocka_unit_test_setup(test_late_replies_move_the_time_only_beyond_their_range, setup),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}

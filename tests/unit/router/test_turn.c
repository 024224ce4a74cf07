#include "turn.h"

#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>

#include <cmocka.h>

enum { AHEAD = 1000000 };

/* Returns how far the router's time is behind the true one afterwards. */
static msec_t tell(struct turn *t, msec_t after_ms, msec_t behind_ms)
{
    t->now += after_ms;
    turn_learn_time(t, (uint64_t)(t->now + AHEAD - behind_ms));
    return t->now + AHEAD - turn_cluster_ms(t);
}

static void test_turn_keeps_its_time_when_replies_are_late(void **state)
{
    (void)state;
    struct turn t = {0};
    assert_int_equal(tell(&t, 1000, 0), 0);
    for (int shard = 0; shard < 256; shard++)
        assert_int_equal(tell(&t, 0, 300), 1);
    assert_int_equal(tell(&t, 1000, 0), 0);
}

static void test_turn_follows_a_slow_clock_and_a_corrected_one(void **state)
{
    (void)state;
    struct turn t = {0};
    for (msec_t drift_ms = 0; drift_ms < 2000; drift_ms++)
        assert_int_equal(tell(&t, 1000, drift_ms), drift_ms);
    assert_int_equal(tell(&t, 0, 60000), 60000);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(test_turn_keeps_its_time_when_replies_are_late),
        cmocka_unit_test(test_turn_follows_a_slow_clock_and_a_corrected_one)};
    return cmocka_run_group_tests(tests, NULL, NULL);
}

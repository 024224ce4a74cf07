/* When the shards of a node scrub. */
#include <core/turn/pace.h>

#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>

#include <cmocka.h>

enum { SECOND = 1000, HOUR = 3600000, DEADLINE = 12 * HOUR, START = 5000 };

static void test_small_shards_scrub_soon_and_one_at_a_time(void **state)
{
    (void)state;
    struct pace p = {.deadline_ms = DEADLINE};
    msec_t now = START + PACE_GATHER_MS;
    assert_false(pace_take(&p, START, now - 1));
    for (int shard = 0; shard < 20; shard++) {
        assert_true(pace_take(&p, START, now));
        assert_false(pace_take(&p, START, now + DEADLINE));
        now += 100;
        pace_charge(&p, 100, now);
        pace_give(&p);
    }
}

/* Erasures come all the time for 100 hours. Returns the time spent on them. */
static msec_t work_of(msec_t cost_ms)
{
    struct pace p = {.deadline_ms = DEADLINE};
    msec_t work = 0, since = START;
    for (msec_t now = START; now < (msec_t)100 * HOUR; now += SECOND) {
        if (!pace_take(&p, since, now))
            continue;
        assert_false(pace_is_late(&p, since, now + cost_ms));
        since = now;
        now += cost_ms;
        work += cost_ms;
        pace_charge(&p, cost_ms, now);
        pace_give(&p);
    }
    return work;
}

static void test_frequent_erasures_cost_two_percent(void **state)
{
    (void)state;
    assert_in_range(work_of(500), HOUR, 2 * HOUR + HOUR / 10);
    assert_in_range(work_of(100000), HOUR, 2 * HOUR + HOUR / 10);
}

static void test_deadline_wins_over_the_pause(void **state)
{
    (void)state;
    assert_int_equal(work_of(HOUR) / HOUR, 17);
}

static void test_followers_are_waited_for_within_bounds(void **state)
{
    (void)state;
    struct pace p = {.deadline_ms = DEADLINE};
    assert_true(pace_waits_for(&p, false, START, START + PACE_AWAY_MS - 1));
    assert_false(pace_waits_for(&p, false, START, START + PACE_AWAY_MS));
    assert_true(pace_waits_for(&p, true, START, START + DEADLINE / 2 - 1));
    assert_false(pace_waits_for(&p, true, START, START + DEADLINE / 2));
    assert_true(pace_is_late(&p, START, START + DEADLINE + 1));
}

static void test_interrupted_scrub_is_repeated_within_a_short_deadline(void **state)
{
    (void)state;
    struct pace p = {.deadline_ms = 60000};
    assert_in_range(pace_retry_ms(&p, 5000), PACE_GATHER_MS, p.deadline_ms / 2);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(test_small_shards_scrub_soon_and_one_at_a_time),
        cmocka_unit_test(test_frequent_erasures_cost_two_percent),
        cmocka_unit_test(test_deadline_wins_over_the_pause),
        cmocka_unit_test(test_interrupted_scrub_is_repeated_within_a_short_deadline),
        cmocka_unit_test(test_followers_are_waited_for_within_bounds),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}

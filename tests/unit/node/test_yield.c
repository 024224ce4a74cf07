#include <core/turn/yield.h>

#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>

#include <cmocka.h>

enum { START_MS = 1000000 };

static struct world {
    struct yield yield;
    struct yield_usual usual;
    msec_t now;
} w;

static int setup(void **state)
{
    (void)state;
    w = (struct world){.yield = {.pace = YIELD_FULL, .began_ms = START_MS}, .now = START_MS};
    return 0;
}

/* A hundred requests in each 50 ms, of which `n_slow` take `slow_us`. Returns the pace. */
static unsigned run(msec_t ms, usec_t usual_us, uint64_t n_slow, usec_t slow_us)
{
    for (msec_t end = w.now + ms; w.now < end;) {
        struct yield_count c = {0};
        w.now += 50;
        yield_count(&c, &w.usual, usual_us, 100 - n_slow, w.now);
        yield_count(&c, &w.usual, slow_us, n_slow, w.now);
        yield_hear(&w.yield, c, w.now);
    }
    return w.yield.pace;
}

static void test_the_pace_falls_quickly_to_its_floor_and_rises_slowly(void **state)
{
    (void)state;
    assert_int_equal(run(1000, 500, 0, 500), YIELD_FULL);
    assert_int_equal(run(100, 500, 10, 20000), YIELD_FULL / 2);
    assert_int_equal(run(400, 500, 10, 20000), YIELD_FLOOR);
    assert_int_equal(run(60000, 500, 100, 20000), YIELD_FLOOR);
    assert_in_range(run(1000, 500, 0, 500), YIELD_FLOOR + 1, YIELD_CALM - 1);
    assert_int_equal(run(10000, 500, 0, 500), YIELD_FULL);
}

static void test_a_single_slow_request_is_no_queue(void **state)
{
    (void)state;
    assert_int_equal(run(10000, 500, 1, 900000), YIELD_FULL);
}

static void test_a_slow_disk_is_no_queue(void **state)
{
    (void)state;
    assert_int_equal(run(10000, 30000, 50, 80000), YIELD_FULL);
    assert_int_equal(run(1000, 30000, 50, 100000), YIELD_FLOOR);
}

static void test_a_lucky_request_does_not_set_the_standard(void **state)
{
    (void)state;
    (void)run(1000, 8000, 0, 8000);
    yield_count(&(struct yield_count){0}, &w.usual, 100, 1, w.now);
    assert_int_equal(run(10000, 8000, 50, 20000), YIELD_FULL);
}

static void test_a_lasting_change_becomes_the_usual_wait(void **state)
{
    (void)state;
    (void)run(1000, 500, 0, 500);
    assert_int_equal(run(YIELD_USUAL_MS, 30000, 0, 30000), YIELD_FLOOR);
    assert_int_equal(run(YIELD_USUAL_MS + 10000, 30000, 0, 30000), YIELD_FULL);
}

static void test_an_idle_node_has_the_full_pace_at_once(void **state)
{
    (void)state;
    assert_int_equal(run(1000, 500, 10, 20000), YIELD_FLOOR);
    for (int i = 0; i < 4; i++) {
        w.now += 250;
        yield_hear(&w.yield, (struct yield_count){.waits = 1, .late = 1}, w.now);
    }
    assert_int_equal(w.yield.pace, YIELD_FULL);
}

static void test_rests_give_work_its_share_of_the_time(void **state)
{
    (void)state;
    assert_int_equal(yield_rest_us(YIELD_FULL, 1000), 0);
    assert_int_equal(yield_rest_us(50, 1000), 1000);
    assert_int_equal(yield_rest_us(YIELD_FLOOR, 1000), 4000);
    assert_int_equal(yield_rest_us(YIELD_FLOOR, 60000000), YIELD_REST_MAX_US);
}

/* The lag changes by `step_ms` each second. Returns the lag that is reported at the end. */
static msec_t chase(struct yield_chase *c, int seconds, msec_t lag_ms, msec_t step_ms)
{
    for (int i = 0; i < seconds; i++, lag_ms += step_ms)
        yield_chase(c, lag_ms, w.now += 1000);
    return yield_behind_ms(c, w.now);
}

static void test_only_a_lag_that_does_not_shrink_is_reported(void **state)
{
    (void)state;
    struct yield_chase c = {0};
    assert_int_equal(chase(&c, 60, 3600000, -100), 0);
    assert_int_equal(chase(&c, 60, 100, 10), 0);
    assert_int_equal(chase(&c, 6, 2000, 500), 0);
    assert_in_range(chase(&c, 10, 5000, 500), 5000, 10000);
    assert_int_equal(chase(&c, 10, 9000, -500), 0);
    assert_int_equal(chase(&c, 15, 9000, 0), 9000);
    assert_int_equal(yield_behind_ms(&c, w.now + (msec_t)3 * YIELD_CHASE_MS), 0);
}

#define TEST(f) cmocka_unit_test_setup(f, setup)

int main(void)
{
    const struct CMUnitTest tests[] = {
        TEST(test_the_pace_falls_quickly_to_its_floor_and_rises_slowly),
        TEST(test_a_single_slow_request_is_no_queue),
        TEST(test_a_slow_disk_is_no_queue),
        TEST(test_a_lucky_request_does_not_set_the_standard),
        TEST(test_a_lasting_change_becomes_the_usual_wait),
        TEST(test_an_idle_node_has_the_full_pace_at_once),
        TEST(test_rests_give_work_its_share_of_the_time),
        TEST(test_only_a_lag_that_does_not_shrink_is_reported),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}

/* When a node reads rows ahead. */
#include <core/turn/cold.h>

#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>

#include <cmocka.h>

enum { REPORT_MS = 50, BUSY_US = 15000, IDLE_US = 200 };

static struct cold cold;
static msec_t now;
static uint64_t commands;

static int begin(void **state)
{
    (void)state;
    cold = (struct cold){0};
    now = 1000000;
    commands = 0;
    return 0;
}

/* Repeats a report for `ms`; its commands count only while the node is cold. Returns the time for
 * which it was. */
static msec_t run(msec_t ms, struct cold_report each)
{
    msec_t cold_ms = 0;
    for (msec_t end = now + ms; now < end;) {
        struct cold_report r = each;
        commands += cold.is_cold ? each.commands : 0;
        r.commands = commands;
        now += REPORT_MS;
        cold_hear(&cold, &r, now);
        cold_ms += cold.is_cold ? REPORT_MS : 0;
    }
    return cold_ms;
}

static void test_a_busy_node_bears_a_trickle_and_small_bursts(void **state)
{
    (void)state;
    for (int i = 0; i < 60; i++) {
        assert_int_equal(run(950, (struct cold_report){.faults = 3, .cpu_us = BUSY_US}), 0);
        assert_int_equal(run(50, (struct cold_report){.faults = 20, .cpu_us = BUSY_US}), 0);
    }
}

static void test_the_same_trickle_makes_an_idle_node_cold(void **state)
{
    (void)state;
    run(500, (struct cold_report){.faults = 3, .cpu_us = IDLE_US});
    assert_int_equal(run(60000, (struct cold_report){.faults = 3, .cpu_us = IDLE_US}), 60000);
}

static void test_past_work_pays_for_no_later_fault_and_cold_ends(void **state)
{
    (void)state;
    run(60000, (struct cold_report){.cpu_us = BUSY_US});
    assert_int_equal(run(50, (struct cold_report){.faults = 100, .cpu_us = BUSY_US}), 50);
    assert_int_equal(run(60000, (struct cold_report){.faults = 3, .cpu_us = BUSY_US}),
                     COLD_MS - REPORT_MS);
}

static void test_a_hanging_disk_is_cold_without_a_fault(void **state)
{
    (void)state;
    assert_int_equal(run(50, (struct cold_report){.cpu_us = BUSY_US, .disk_hangs = true}), 50);
}

static void test_starved_needs_more_faults_than_commands_and_outlasts_a_pause(void **state)
{
    (void)state;
    run(3000, (struct cold_report){.faults = 100, .commands = 200});
    assert_true(cold.is_cold && !cold.is_starved);
    run(3000, (struct cold_report){.faults = 300, .commands = 200});
    assert_true(cold.is_starved);
    run(3000, (struct cold_report){0});
    assert_true(cold.is_starved);
    run(COLD_MS, (struct cold_report){0});
    assert_false(cold.is_starved);
}

#define TEST(name) cmocka_unit_test_setup(name, begin)

int main(void)
{
    const struct CMUnitTest tests[] = {
        TEST(test_a_busy_node_bears_a_trickle_and_small_bursts),
        TEST(test_the_same_trickle_makes_an_idle_node_cold),
        TEST(test_past_work_pays_for_no_later_fault_and_cold_ends),
        TEST(test_a_hanging_disk_is_cold_without_a_fault),
        TEST(test_starved_needs_more_faults_than_commands_and_outlasts_a_pause),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}

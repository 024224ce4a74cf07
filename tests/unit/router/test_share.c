/* A key's share of the router. */
#include "share.h"

#include <setjmp.h>
#include <stdarg.h>

#include <cmocka.h>

enum { NOW = 1000000 };

static bool rests_after(bool is_reader, bool is_contended, usec_t took_us)
{
    struct share s = {.budget = {.is_reader = is_reader, .weight = 1}};
    share_begin_turn(&s, is_contended, NOW);
    share_note_read_time(&s, took_us, NOW);
    return share_rest_ms(&s) > NOW;
}

static void test_a_reader_rests_only_after_a_heavy_sidebar_among_others(void **state)
{
    (void)state;
    assert_true(rests_after(true, true, 10000));
    assert_false(rests_after(true, true, 2000));
    assert_false(rests_after(true, false, 10000));
    assert_false(rests_after(false, true, 10000));
}

static void test_a_reader_rests_after_joining_many_groups(void **state)
{
    struct share s = {.budget = {.is_reader = true, .weight = 1}};
    (void)state;
    share_begin_turn(&s, true, NOW);
    share_note_join_time(&s, 10000, NOW);
    assert_true(share_rest_ms(&s) <= NOW);
    share_note_join_time(&s, 100000, NOW);
    assert_int_equal(share_rest_ms(&s), NOW + SHARE_REST_MAX_MS);
}

static void test_a_key_runs_few_reports_at_once(void **state)
{
    struct share s = {.budget = {.weight = 16, .queries = 256, .answer_bytes = 32 << 20}};
    struct demand report = demand_of(&(struct request){.type = REQUEST_REPORT}, 100, 8);
    (void)state;
    while (share_fits(&s, report))
        share_start(&s, report, NOW);
    assert_int_equal(s.in_flight, SHARE_REPORTS_MAX);
    assert_true(share_fits(&s, demand_of(&(struct request){.type = REQUEST_COUNT}, 100, 8)));
    share_end(&s, report);
    assert_true(share_fits(&s, report));
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(test_a_reader_rests_only_after_a_heavy_sidebar_among_others),
        cmocka_unit_test(test_a_reader_rests_after_joining_many_groups),
        cmocka_unit_test(test_a_key_runs_few_reports_at_once),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}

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

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(test_a_reader_rests_only_after_a_heavy_sidebar_among_others),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}

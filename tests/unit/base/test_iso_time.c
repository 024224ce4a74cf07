#include <base/iso_time.h>

#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>

#include <cmocka.h>

static void test_times_of_all_forms(void **state)
{
    (void)state;
    assert_int_equal(clock_set_timezone("Asia/Shanghai"), 0);
    const msec_t noon = INT64_C(1797336000000); /* 2026-12-15 12:00 UTC */
    static const struct {
        const char *text;
        msec_t after;
    } good[] = {{"2026-12-15T12:00:00Z", 0},
                {"2026-12-15T12:00:00.000Z", 0},
                {"2026-12-15t12:00:00,5z", 500},
                {"2026-12-15T12:00:00.123456789+00:00", 123},
                {"2026-12-15T20:00:01+08:00", 1000},
                {"2026-12-15T20:00+0800", 0},
                {"2026-12-15 07:30:00-0430", 0},
                {"2026-12-15T13:00:00+01", 0},
                {"2026-12-15T20:00:00", 0},
                {"2026-12-15 20:00:00.25", 250},
                {"2026-12-15", -20 * INT64_C(3600000)},
                {"2026-12-16T00:00:00", 4 * INT64_C(3600000)}};
    static const char *const bad[] = {"",
                                      "2026-12-15T",
                                      "2026-12-15T12",
                                      "2026-12-15T24:00:00Z",
                                      "2026-12-15T12:60:00Z",
                                      "2026-12-15T12:00:61Z",
                                      "2026-12-15T12:00:00.Z",
                                      "2026-12-15T12:00:00Z ",
                                      "2026-12-15T12:00:00+8",
                                      "2026-12-15T12:00:00+08:",
                                      "2026-12-15T12:00:00+08:00x",
                                      "2026-02-30T12:00:00Z",
                                      "15.12.2026",
                                      "2026-12-15Z"};
    msec_t t;
    for (size_t i = 0; i < sizeof good / sizeof *good; i++) {
        if (!iso_time_parse(bytes_of_str(good[i].text), &t) || t != noon + good[i].after)
            fail_msg("%s", good[i].text);
    }
    for (size_t i = 0; i < sizeof bad / sizeof *bad; i++) {
        if (iso_time_parse(bytes_of_str(bad[i]), &t))
            fail_msg("taken: %s", bad[i]);
    }
}

int main(void)
{
    const struct CMUnitTest tests[] = {cmocka_unit_test(test_times_of_all_forms)};
    return cmocka_run_group_tests(tests, NULL, NULL);
}

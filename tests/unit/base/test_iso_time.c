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

static void test_the_day_that_a_text_means(void **state)
{
    static const char *const CASES[][3] = {
        {"Asia/Shanghai", "1993-04-30T16:00:00.000Z", "1993-05-01"},
        {"Asia/Shanghai", "1990-05-01T15:00:00+00:00", "1990-05-02"}, /* summer time */
        {"Asia/Shanghai", "1965-04-30T16:00:00Z", "1965-05-01"},
        {"Asia/Shanghai", "1993-05-01T00:00:00+09:00", "1993-05-01"},
        {"Asia/Shanghai", "1993-05-01 23:00:00.0", "1993-05-01"},
        {"Asia/Shanghai", "9999-12-31T23:59:59Z", "9999-12-31"},
        {"America/New_York", "1993-05-01T00:00:00Z", "1993-05-01"},
        {"America/New_York", "1993-05-01T04:00:00Z", "1993-05-01"},
        {"America/New_York", "1993-05-01", "1993-05-01"}};
    int32_t day;
    (void)state;
    for (size_t i = 0; i < sizeof CASES / sizeof *CASES; i++) {
        assert_int_equal(clock_set_timezone(CASES[i][0]), 0);
        assert_true(iso_time_parse_day(bytes_of_str(CASES[i][1]), &day));
        assert_string_equal(iso_time_date(day).text, CASES[i][2]);
    }
    assert_false(iso_time_parse_day(bytes_of_str("1993-02-30T16:00:00Z"), &day));
}

static void test_dates_are_written(void **state)
{
    (void)state;
    assert_string_equal(iso_time_date(0).text, "1970-01-01");
    assert_string_equal(iso_time_date(INT32_MAX).text, "5881580-07-11");
    assert_string_equal(iso_time_date(INT32_MIN).text, "-5877641-06-23");
    for (int32_t day = clock_day_of_date(1, 1, 1); day <= clock_day_of_date(9999, 12, 31);
         day += 97) {
        int32_t read;
        assert_int_equal(clock_parse_date(iso_time_date(day).text, &read), 0);
        assert_int_equal(read, day);
    }
}

static void test_timestamps_are_written_in_utc(void **state)
{
    static const struct {
        msec_t wall_ms;
        enum iso_precision precision;
        const char *text;
    } cases[] = {{INT64_C(1797339723004), ISO_MILLISECONDS, "2026-12-15T13:02:03.004Z"},
                 {INT64_C(1797339723999), ISO_SECONDS, "2026-12-15T13:02:03Z"},
                 {0, ISO_MILLISECONDS, "1970-01-01T00:00:00.000Z"},
                 {-1, ISO_MILLISECONDS, "1969-12-31T23:59:59.999Z"},
                 {-1, ISO_SECONDS, "1969-12-31T23:59:59Z"},
                 {INT64_MAX, ISO_MILLISECONDS, "292278994-08-17T07:12:55.807Z"},
                 {INT64_MIN, ISO_MILLISECONDS, "-292275055-05-16T16:47:04.192Z"}};
    (void)state;
    assert_int_equal(clock_set_timezone("Asia/Shanghai"), 0);
    for (size_t i = 0; i < sizeof cases / sizeof *cases; i++)
        assert_string_equal(iso_time_stamp(cases[i].wall_ms, cases[i].precision).text,
                            cases[i].text);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(test_times_of_all_forms),
        cmocka_unit_test(test_the_day_that_a_text_means),
        cmocka_unit_test(test_dates_are_written),
        cmocka_unit_test(test_timestamps_are_written_in_utc),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}

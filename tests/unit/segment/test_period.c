/* The days and seconds of windows. */
#include <segment/period.h>

#include <base/iso_time.h>

#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>

#include <cmocka.h>

static const struct schema_event ORDER = {.name = "order", .keep_days = 731, .history_days = 30};
static const struct period THIS_MONTH = {.kind = PERIOD_MONTH}, THIS_YEAR = {.kind = PERIOD_YEAR};
static const struct period LAST_MONTH = {.kind = PERIOD_MONTH, .back = 1};
static const struct period LAST_YEAR = {.kind = PERIOD_YEAR, .back = 1};

static struct period_span span;
static struct error err;

static struct moment on(int year, int month, int mday)
{
    return moment_of(clock_day_of_date(year, month, mday), 1800000000);
}

static struct moment earlier(struct moment m, int32_t days)
{
    struct moment then;
    assert_int_equal(moment_at(&m, (struct period_day){true, -days}, 1, &then, &err), ERR_OK);
    return then;
}

static enum error_code resolve(struct period p, struct moment m, bool needs_history)
{
    return period_resolve(&p, &ORDER, needs_history, &m, 1, &span, &err);
}

static void expect_days(struct period p, struct moment m, const char *from, const char *to)
{
    assert_int_equal(resolve(p, m, false), ERR_OK);
    assert_string_equal(iso_time_date((int32_t)span.day_from).text, from);
    assert_string_equal(iso_time_date((int32_t)span.day_to).text, to);
}

static struct period last_days(int32_t n)
{
    return (struct period){.kind = PERIOD_DAYS, .from = {true, 1 - n}, .to = {true, 0}};
}

static void test_the_calendar_across_years(void **state)
{
    (void)state;
    expect_days(THIS_MONTH, on(2027, 1, 1), "2027-01-01", "2027-01-01");
    expect_days(LAST_MONTH, on(2027, 1, 31), "2026-12-01", "2026-12-31");
    expect_days(LAST_MONTH, on(2027, 3, 31), "2027-02-01", "2027-02-28");
    expect_days(LAST_MONTH, on(2028, 3, 1), "2028-02-01", "2028-02-29");
    expect_days(THIS_YEAR, on(2028, 2, 29), "2028-01-01", "2028-02-29");
    expect_days(LAST_YEAR, on(2027, 1, 1), "2026-01-01", "2026-12-31");
    expect_days(LAST_YEAR, on(2028, 12, 31), "2027-01-01", "2027-12-31"); /* all 731 days */
}

static void test_an_earlier_day_moves_and_ends_windows(void **state)
{
    const struct moment now = on(2027, 1, 10), then = earlier(now, 20);
    const struct period december = {.kind = PERIOD_DAYS,
                                    .from = {false, clock_day_of_date(2026, 12, 1)},
                                    .to = {false, clock_day_of_date(2026, 12, 31)}};
    struct moment later;
    (void)state;
    expect_days(THIS_YEAR, then, "2026-01-01", "2026-12-21");
    expect_days(LAST_MONTH, then, "2026-11-01", "2026-11-30");
    expect_days(last_days(7), then, "2026-12-15", "2026-12-21");
    expect_days(december, then, "2026-12-01", "2026-12-21");
    expect_days((struct period){.kind = PERIOD_KEPT}, then, "2025-01-10", "2026-12-21");
    assert_int_equal(resolve((struct period){.kind = PERIOD_EVER}, then, false), ERR_OK);
    assert_true(span.day_from == INT64_MIN && span.day_to == then.today);
    assert_int_equal(moment_at(&now, (struct period_day){false, now.today + 1}, 1, &later, &err),
                     ERR_INVALID);
}

static void test_days_that_are_not_kept_are_refused(void **state)
{
    const struct moment now = on(2027, 1, 10);
    (void)state;
    assert_int_equal(resolve(last_days(731), now, false), ERR_OK);
    assert_int_equal(resolve(last_days(731), earlier(now, 1), false), ERR_INVALID);
    assert_non_null(strstr(err.msg, "from 2025-01-10 on (keep_days: 731)"));
    assert_int_equal(resolve(last_days(30), now, true), ERR_OK);
    assert_int_equal(resolve(last_days(31), now, true), ERR_INVALID);
    assert_non_null(strstr(err.msg, "from 2026-12-12 on (history_days: 30)"));
    assert_int_equal(resolve((struct period){.kind = PERIOD_EVER}, earlier(now, 731), false),
                     ERR_INVALID);
}

static void test_adjacent_hours_share_no_second(void **state)
{
    const struct moment now = on(2027, 1, 15);
    struct period p = {.kind = PERIOD_SECONDS, .back = 86400, .back_to = 3600};
    (void)state;
    assert_int_equal(resolve(p, now, true), ERR_OK);
    assert_true(span.second_from == now.now - 86400 && span.second_to == now.now - 3601);
    assert_true(span.day_from < now.today && span.day_to == now.today);
    p = (struct period){.kind = PERIOD_SECONDS, .back = 3600};
    assert_int_equal(resolve(p, now, true), ERR_OK);
    assert_true(span.second_from == now.now - 3600 && span.second_to == INT64_MAX);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(test_the_calendar_across_years),
        cmocka_unit_test(test_an_earlier_day_moves_and_ends_windows),
        cmocka_unit_test(test_days_that_are_not_kept_are_refused),
        cmocka_unit_test(test_adjacent_hours_share_no_second),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}

#include <base/birthday.h>

#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdlib.h>

#include <cmocka.h>

static int32_t of(const char *text)
{
    int32_t value;
    assert_true(birthday_parse(bytes_of_str(text), &value));
    return value;
}

static int32_t next(int32_t value, int32_t today)
{
    int32_t days;
    assert_true(birthday_days_until(value, today, &days));
    return today + days;
}

/* -1: it has none. */
static int32_t age(const char *born, const char *today)
{
    int32_t years;
    return birthday_age(of(born), of(today), &years) ? years : -1;
}

static void test_stored_numbers_never_change(void **state)
{
    (void)state;
    assert_int_equal(of("1970-01-02"), 1);
    assert_int_equal(of("--12-31"), 3000415);
    assert_int_equal(of("lunar:--08-15"), 3000783);
    assert_int_equal(of("lunar:1990-08-15"), 3047375);
    assert_false(birthday_is_reserved(of("9999-12-31")));
}

static void test_every_reserved_birthday_has_its_text(void **state)
{
    struct birthday b;
    int n = 0;
    (void)state;
    for (int32_t v = BIRTHDAY_RESERVED_FIRST - 600; v < BIRTHDAY_RESERVED_END + 600; v++) {
        if (!birthday_split(v, &b))
            continue;
        assert_int_equal(of(birthday_text(v).text), v);
        n++;
    }
    assert_int_equal(n, 366 + 360 + 201 * 360);
}

static void test_other_texts_are_refused(void **state)
{
    static const char *const TEXTS[] = {"",
                                        "lunar:",
                                        "12-31",
                                        "-12-31",
                                        "--02-30",
                                        "--13-01",
                                        "--00-01",
                                        "--01-00",
                                        "--1-1",
                                        "--01-011",
                                        "--01-0",
                                        "0000-01-01",
                                        "1990-02-29",
                                        "lunar:--01-31",
                                        "lunar:1899-12-01",
                                        "lunar:2101-01-01",
                                        "lunar:0000-01-01"};
    int32_t value;
    (void)state;
    for (size_t i = 0; i < sizeof TEXTS / sizeof *TEXTS; i++)
        assert_false(birthday_parse(bytes_of_str(TEXTS[i]), &value));
}

static void test_anniversaries(void **state)
{
    static const char *const CASES[][3] = {
        {"--12-31", "2026-12-31", "2026-12-31"},
        {"--01-03", "2026-12-31", "2027-01-03"},
        {"--02-29", "2027-01-01", "2027-03-01"},
        {"2000-02-29", "2027-03-02", "2028-02-29"},
        {"lunar:--01-01", "2026-12-31", "2027-02-06"},
        {"lunar:--01-01", "2030-01-01", "2030-02-03"},
        {"lunar:1990-08-15", "2026-12-31", "2027-09-15"},
        {"lunar:--08-15", "2027-09-16", "2028-10-03"}, /* after a leap month */
        {"lunar:--12-30", "2025-01-01", "2025-01-28"}, /* a short month, of the year before */
        {"lunar:--06-01", "2025-06-26", "2026-07-14"}, /* not in the second month 6 of 2025 */
        {"lunar:--12-01", "2033-06-01", "2034-01-20"}, /* month 11 comes twice */
        {"lunar:--04-01", "1906-01-01", "1906-04-24"},
    };
    int32_t days;
    (void)state;
    for (size_t i = 0; i < sizeof CASES / sizeof *CASES; i++) {
        int32_t born = of(CASES[i][0]), day = of(CASES[i][2]);
        assert_string_equal(birthday_text(next(born, of(CASES[i][1]))).text, CASES[i][2]);
        assert_true(birthday_is_on(born, day));
        assert_false(birthday_is_on(born, day - 1) || birthday_is_on(born, day + 1));
    }
    assert_false(birthday_days_until(of("lunar:--01-01"), of("2100-12-01"), &days));
    assert_false(birthday_days_until(of("lunar:--12-20"), of("1900-01-01"), &days));
    assert_false(birthday_days_until(INT64_MAX, 0, &days));
}

/* A mean month has 29.5306 days. Gaps of two months are the leap months, 7 in 19 years. */
static void test_lunar_months_follow_the_moon(void **state)
{
    const int32_t first = of("1900-01-31");
    int32_t day = first, born;
    int moons = 0, months = 1;
    (void)state;
    for (; months < 201 * 12; months++) {
        assert_true(birthday_join((struct birthday){true, 0, months % 12 + 1, 1}, &born));
        int32_t gap = next(born, day) - day;
        assert_true(gap == 29 || gap == 30 || (gap >= 58 && gap <= 60));
        day += gap;
        moons += gap / 29;
        assert_true(abs(day - first - moons * 295306 / 10000) <= 2);
    }
    assert_int_equal(moons + 1 - months, 201 * 7 / 19);
}

static void test_age_needs_a_year_and_follows_the_calendar(void **state)
{
    (void)state;
    assert_int_equal(age("--08-15", "2027-09-15"), -1);
    assert_int_equal(age("lunar:--08-15", "2027-09-15"), -1);
    assert_int_equal(age("1990-08-15", "2027-08-15"), 37);
    assert_int_equal(age("lunar:1990-08-15", "2027-09-14"), 36);
    assert_int_equal(age("lunar:1990-08-15", "2027-09-15"), 37);
    assert_int_equal(age("lunar:2024-12-29", "2025-01-27"), -1);
    assert_int_equal(age("lunar:2024-12-29", "2025-01-28"), 0);
}

static void test_the_month_is_a_solar_one(void **state)
{
    (void)state;
    assert_true(birthday_is_in_month(of("--02-29"), of("2027-02-01")));
    assert_false(birthday_is_in_month(of("2000-02-29"), of("2027-03-01")));
    for (int32_t day = of("2027-01-01"); day < of("2028-01-01"); day++)
        assert_int_equal(birthday_is_in_month(of("lunar:--08-15"), day),
                         day >= of("2027-09-01") && day <= of("2027-09-30"));
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(test_stored_numbers_never_change),
        cmocka_unit_test(test_every_reserved_birthday_has_its_text),
        cmocka_unit_test(test_other_texts_are_refused),
        cmocka_unit_test(test_anniversaries),
        cmocka_unit_test(test_lunar_months_follow_the_moon),
        cmocka_unit_test(test_age_needs_a_year_and_follows_the_calendar),
        cmocka_unit_test(test_the_month_is_a_solar_one),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}

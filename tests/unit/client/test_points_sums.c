#include <exporter/points_sums.h>

#include <setjmp.h>
#include <stdarg.h>
#include <stdio.h>

#include <cmocka.h>

static const struct names KEYS = {{"shop", "month"}, .n = 2};
enum { AT_GIVEN = 3, AT_OWED = 8 };

static bool add(struct points_sums *s, int shop, const char *month, int64_t amount)
{
    char name[256];
    (void)snprintf(name, sizeof name, "%0255d", shop);
    const struct bytes cells[] = {bytes_of_str(name), bytes_of_str(month)};
    return points_sums_add(s, cells, POINTS_EARNED, amount);
}

static void test_the_most_groups_fit_and_one_more_is_refused(void **state)
{
    (void)state;
    struct points_sums *s = points_sums_open(&KEYS, 2);
    for (int i = 0; i < POINTS_GROUPS_MAX; i++)
        assert_true(add(s, i, "2027-01", 1));
    assert_false(add(s, 0, "2027-02", 1));
    assert_true(add(s, 0, "2027-01", 1));
    const struct oneid_table *t = points_sums_table(s);
    assert_int_equal(t->n_rows, POINTS_GROUPS_MAX);
    assert_int_equal(t->rows[0]->values[AT_GIVEN].integer, 2);
    points_sums_close(s);
}

static void test_owed_begins_with_the_amounts_without_a_period(void **state)
{
    (void)state;
    struct points_sums *s = points_sums_open(&KEYS, 2);
    assert_true(add(s, 1, "2027-02", INT64_MAX) && add(s, 1, "2027-01", 20) && add(s, 1, "", 3));
    const struct oneid_table *t = points_sums_table(s);
    assert_int_equal(t->rows[0]->values[AT_OWED].integer, 3);
    assert_int_equal(t->rows[1]->values[AT_OWED].integer, 23);
    assert_int_equal(t->rows[2]->values[AT_OWED].integer, INT64_MAX);
    points_sums_close(s);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(test_the_most_groups_fit_and_one_more_is_refused),
        cmocka_unit_test(test_owed_begins_with_the_amounts_without_a_period),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}

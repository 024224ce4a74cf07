/* The groups and columns of a report, as they are parsed. */
#include <measures_scope.h>
#include <segment/report.h>

#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>
#include <stdio.h>

#include <cmocka.h>

static struct measures_scope plain;
static struct report report;
static struct error err;
static struct buf text;

static int setup(void **state)
{
    (void)state;
    return measures_open(&plain, MEASURES_YAML, &err) ? -1 : 0;
}

static int teardown(void **state)
{
    (void)state;
    measures_close(&plain);
    buf_free(&text);
    return 0;
}

static enum error_code try_parse(const char *by, const char *measures)
{
    return report_parse(bytes_of_str(by), bytes_of_str(measures), &plain.scope, &plain.arena,
                        &report, &err);
}

static void put(const char *part)
{
    buf_put(&text, part, strlen(part));
}

/* The formulas, and then the totals from #1 on. */
static const char *described(const char *measures)
{
    static const char *const folds[] = {"members ", "sum ", "min ", "max ", "percentile "};
    if (try_parse("", measures) != ERR_OK)
        fail_msg("%s: %s", measures, err.msg);
    buf_reset(&text);
    for (size_t i = 0; i < report.n_columns; i++) {
        put(i ? ", " : "");
        measure_format(report.columns[i].formula, &text);
    }
    for (size_t i = 1; i < report.n_totals; i++) {
        put("; ");
        put(folds[report.totals[i].fold]);
        measure_format(report.totals[i].measure, &text);
    }
    buf_put_u8(&text, 0);
    return (const char *)text.data;
}

static void test_columns_are_formulas_of_totals(void **state)
{
    (void)state;
    static const char *const cases[][2] = {
        {"", "#0"},
        {"count, 100 * count(tag(a)) / count", "#0, 100 * #1 / #0; sum tag(a)"},
        {"count(order), count(order) > 1, count(count(order) > 1)",
         "#1, #2, #2; sum count(order); sum count(order) >= 2"},
        {"count(loyal), count(city), count(city = a)",
         "#1, #2, #3; sum loyal; members city; sum city = \"a\""},
        {"net, sum(net), avg(net)", "#1, #1, #1 / #2; sum net; members net"},
        {"avg(order.amount, 90d), sum(order.amount, 90d) / count(order, 90d)",
         "#1 / #2, #1 / #2; sum sum(order.amount, 90d); sum count(order, 90d)"},
        {"sum(points * score), points * score",
         "#1, #2 * #3; sum points * score; sum points; sum score"},
        {"min(order.amount), max(order.amount), min(max(order.amount))",
         "#1, #2, #3; min min(order.amount); max max(order.amount); min max(order.amount)"},
        {"today - last(order), first(order)",
         "#1 - #2, #3; max 0d ago; max last(order); min first(order)"},
        {"year(min(birth)), avg(age(birth))",
         "year(#1), #2 / #3; min birth; sum age(birth); members age(birth)"},
        {"median(net), percentile(net, 50), percentile(net, 99.9)",
         "#1, #1, #2; percentile net; percentile net"},
        {"avg(order.amount) at 7d ago",
         "#1 / #2; sum sum(order.amount) at 7d ago; sum count(order) at 7d ago"},
        {"count(loyal) at 7d ago, count(loyal at 7d ago)", "#1, #1; sum loyal at 7d ago"},
        {"case tag(a): 1, else 2, count", "#1, #0; sum case tag(a): 1, else 2"},
    };
    for (size_t i = 0; i < sizeof cases / sizeof *cases; i++)
        assert_string_equal(described(cases[i][0]), cases[i][1]);
    assert_int_equal(try_parse("", " percentile(net, 99.9) , loyal, max(birth), avg(points)"),
                     ERR_OK);
    assert_true(bytes_equal(report.columns[0].text, bytes_of_str("percentile(net, 99.9)")));
    assert_int_equal(report.totals[1].percent, 99900000);
    assert_int_equal(report.columns[1].formula->type, AS_WHOLE);
    assert_int_equal(report.columns[2].formula->type, AS_DATE);
    assert_int_equal(report.columns[3].formula->type, AS_DECIMAL);
}

static void test_groups_are_measures_or_their_ranges(void **state)
{
    (void)state;
    assert_int_equal(try_parse("stage at 30d ago, ranges(net, -0.5, 1000), ranges(points, 7), "
                               "ranges(birth, 1970-01-03)",
                               ""),
                     ERR_OK);
    assert_int_equal(report.n_keys, 4);
    assert_true(report.keys[0].measure->kind == MEASURE_AT && report.keys[0].n_bounds == 0);
    assert_true(bytes_equal(report.keys[1].text, bytes_of_str("ranges(net, -0.5, 1000)")));
    assert_true(report.keys[1].n_bounds == 2 && report.keys[1].bounds[0] == -500000 &&
                report.keys[1].bounds[1] == 1000000000);
    assert_int_equal(report.keys[2].bounds[0], 7);
    assert_int_equal(report.keys[3].bounds[0], 2);
}

static void test_groups_may_be_sets(void **state)
{
    (void)state;
    assert_int_equal(try_parse("interests, tags, channels, order.shop(30d)", ""), ERR_OK);
    assert_int_equal(report.keys[0].by, REPORT_BY_SET);
    assert_string_equal(report.keys[0].trait->name, "interests");
    assert_int_equal(report.keys[1].by, REPORT_BY_TAGS);
    assert_int_equal(report.keys[2].by, REPORT_BY_CHANNELS);
    assert_int_equal(report.keys[3].by, REPORT_BY_FIELD);
    assert_int_equal(report.keys[3].field.window_days, 30);
}

static void test_mistakes_name_their_text_and_column(void **state)
{
    (void)state;
    static const char *const cases[][3] = {
        {"city, citi", "", "by: column 7: unknown trait 'citi'"},
        {"消费,,city", "", "by: column 4: expected a measure, found the end"},
        {"city，level", "", "by: column 5: found '，' (U+FF0C); write ','"},
        {"coalesce(interests, city)", "",
         "by: column 10: set trait 'interests' has several values"},
        {"city, order.amount", "", "by: column 13: expected an enum field"},
        {"1, 2, 3, 4, 5", "", "by: column 13: expected at most 4 measures"},
        {"ranges(city, 1)", "", "by: column 8: expected a number or a date, found a text"},
        {"ranges(net)", "", "by: column 11: expected ',' and the start of a range"},
        {"ranges(net, 2, 2)", "", "by: column 16: expected a bound above the one before it"},
        {"ranges(points, 0.5)", "", "by: column 16: expected a whole number"},
        {"median(net)", "", "by: column 1: a percentile is a column of a report"},
        {"", "count, city", "measure: column 8: expected a number, found a text; group by it"},
        {"", "max(tier)", "measure: column 5: expected a number, found a text"},
        {"", "avg(birth)", "measure: column 5: dates cannot be added up"},
        {"", "count(ordr)", "measure: column 7: unknown event 'ordr'"},
        {"", "sum(net / sum(net))", "measure: column 11: expected a measure of one member"},
        {"", "count > 1", "measure: column 1: expected a measure of one member"},
        {"", "count at 7d ago", "measure: column 1: 'at' cannot move the number of members"},
        {"", "percentile(net)", "measure: column 15: expected ',' and a percentage"},
        {"", "percentile(net, 0)", "measure: column 17: expected a percentage above 0"},
        {"", "ranges(net, 1)", "measure: column 1: ranges() stands only as a whole group"},
    };
    for (size_t i = 0; i < sizeof cases / sizeof *cases; i++) {
        enum error_code rc = try_parse(cases[i][0], cases[i][1]);
        if (rc == ERR_OK || strncmp(err.msg, cases[i][2], strlen(cases[i][2])) != 0)
            fail_msg("%s%s: %s", cases[i][0], cases[i][1], rc ? err.msg : "was taken");
    }
}

/* `head`, then `before` N `after` for each N from 1 to `n`, then `tail`. */
static const char *numbered(const char *head, const char *before, const char *after, int n,
                            const char *tail)
{
    buf_reset(&text);
    put(head);
    for (int i = 1; i <= n; i++) {
        char part[64];
        snprintf(part, sizeof part, "%s%d%s", before, i, after);
        put(part);
    }
    buf_put(&text, tail, strlen(tail) + 1);
    return (const char *)text.data;
}

static void test_a_report_is_bounded(void **state)
{
    (void)state;
    assert_int_equal(try_parse("", numbered("count", ", ", "", 15, "")), ERR_OK);
    assert_int_equal(try_parse("", numbered("count", ", ", "", 16, "")), ERR_TOO_LARGE);
    assert_int_equal(try_parse("", numbered("1", " + count(order, ", "d)", 31, "")), ERR_OK);
    assert_int_equal(try_parse("", numbered("1", " + count(order, ", "d)", 32, "")), ERR_TOO_LARGE);
    assert_int_equal(try_parse(numbered("ranges(net", ", ", "", 100, ")"), ""), ERR_OK);
    assert_int_equal(try_parse(numbered("ranges(net", ", ", "", 101, ")"), ""), ERR_TOO_LARGE);
    assert_int_equal(try_parse("", numbered("count", "+", "", 1000, "")), ERR_TOO_LARGE);
    assert_int_equal(try_parse(numbered("1", " + days(order, ", "d)", 64, ""), "count"), ERR_OK);
    assert_int_equal(try_parse(numbered("1", " + days(order, ", "d)", 64, ""), "net"),
                     ERR_TOO_LARGE);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(test_columns_are_formulas_of_totals),
        cmocka_unit_test(test_groups_are_measures_or_their_ranges),
        cmocka_unit_test(test_groups_may_be_sets),
        cmocka_unit_test(test_mistakes_name_their_text_and_column),
        cmocka_unit_test(test_a_report_is_bounded),
    };
    return cmocka_run_group_tests(tests, setup, teardown);
}

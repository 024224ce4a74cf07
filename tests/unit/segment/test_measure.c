/* Measures as they are parsed, checked and written. */
#include <measures_scope.h>

#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>
#include <stdio.h>

#include <cmocka.h>

#define N_OF(array) (sizeof(array) / sizeof *(array))

static struct measures_scope plain, awkward;
static struct error err;
static struct buf text;

static int setup(void **state)
{
    (void)state;
    if (!measures_open(&plain, MEASURES_YAML, &err) && !measures_open(&awkward, AWKWARD_YAML, &err))
        return 0;
    print_error("%s\n", err.msg);
    return -1;
}

static int teardown(void **state)
{
    (void)state;
    measures_close(&plain);
    measures_close(&awkward);
    buf_free(&text);
    return 0;
}

static enum error_code try_condition(struct measures_scope *s, const char *written, struct expr **e)
{
    return expr_parse_in(arena_copy(&s->arena, bytes_of_str(written)), &s->scope, &s->arena, e,
                         &err);
}

static struct expr *condition(struct measures_scope *s, const char *written)
{
    struct expr *e = NULL;
    if (try_condition(s, written, &e) != ERR_OK)
        fail_msg("%s: %s", written, err.msg);
    return e;
}

static struct measure *measure(struct measures_scope *s, const char *written)
{
    struct measure *m = NULL;
    if (measure_parse(bytes_of_str(written), &s->scope, &s->arena, &m, &err) != ERR_OK)
        fail_msg("%s: %s", written, err.msg);
    return m;
}

/* Ends `text`, and makes it ready for the next one. */
static const char *taken(void)
{
    buf_put_u8(&text, 0);
    buf_reset(&text);
    return (const char *)text.data;
}

static void repeat(const char *part, size_t n)
{
    while (n-- > 0)
        buf_put(&text, part, strlen(part));
}

/* Without a second text, the first is canonical. */
static void check_canonical(struct measures_scope *s, const char *const (*cases)[2], size_t n,
                            bool is_new)
{
    for (size_t i = 0; i < n; i++) {
        const char *canonical = cases[i][cases[i][1] != NULL];
        const struct expr *e = condition(s, cases[i][0]);
        if (e->is_new != is_new)
            fail_msg("%s: is %s", cases[i][0], is_new ? "old" : "new");
        expr_format(e, &text);
        assert_string_equal(taken(), canonical);
        expr_format(condition(s, canonical), &text);
        assert_string_equal(taken(), canonical);
    }
}

static void test_the_questions_of_a_brand_can_be_written(void **state)
{
    (void)state;
    static const char *const cases[][2] = {
        {"sum(order.amount, 365d) - sum(refund.amount, 365d) >= 1000"},
        {"count(order, 2026-11-01..2026-11-11) >= 2"},
        {"count(order, 38d ago..28d ago) >= 2"},
        {"2 * sum(order.amount, 90d) < sum(order.amount, 180d..90d)",
         "2 * sum(order.amount, 90d) < sum(order.amount, 179d ago..90d ago)"},
        {"sum(order.amount, ever) / count(order, ever) >= 500"},
        {"avg(order.amount, last_year) > 1",
         "sum(order.amount, last_year) / count(order, last_year) > 1"},
        {"last(order.line where category = 奶粉) between 45d ago and 30d ago",
         "last(order.line where category = \"奶粉\") between 45d ago and 30d ago"},
        {"last(view) > 7d ago and not last(order) >= last(view)",
         "last(view) >= 6d ago and not last(order) >= last(view)"},
        {"top(order.line.category by amount, 365d) = 奶粉",
         "top(order.line.category by amount, 365d) = \"奶粉\""},
        {"distinct(order.line.sku, this_month) > days(order, this_year)"},
        {"count(order where amount >= 1000, 90d) >= 1"},
        {"max(order.line.amount where amount not between 1 and 2.5) > min(refund.amount, 30d)"},
        {"last(view) between 24h ago and 1h ago"},
        {"count(order, 24h..30min) > 1"},
        {"anniversary(birth) <= 6 or month(birth) = 12 and day(birth) = 26"},
        {"birth between 180d ago and 150d ago"},
        {"bucket(spring) < 10", "bucket(\"spring\") < 10"},
        {"distance(lat, lon, 31.23, 121.47) <= 3"},
        {"days(order) >= 3 and (today - last(order)) * (days(order) - 1) > 2 * (last(order) - "
         "first(order))",
         "days(order) >= 3 and (0d ago - last(order)) * (days(order) - 1) > 2 * (last(order) - "
         "first(order))"},
        {"stage at 30d ago = active and stage != stage at 2026-11-11",
         "stage at 30d ago = \"active\" and stage != stage at 2026-11-11"},
        {"(count(order, 30d) >= 1) at 60d ago", "(count(order, 30d) >= 1) at 60d ago = true"},
    };
    check_canonical(&plain, cases, N_OF(cases), true);
}

static void test_weeks_own_windows_and_ranks_need_new_rules(void **state)
{
    (void)state;
    static const char *const cases[][2] = {
        {"count(order, this_week) > count(order, last_week)"},
        {"count(order, this_quarter) > count(order, last_quarter)"},
        {"week_of(birth) < month_of(birth)"},
        {"quarter_of(seen) = 2026-10-01"},
        {"count(order, first(order) + 1d..first(order)+30d) > 0",
         "count(order, first(order) + 1..first(order) + 30) > 0"},
        {"days(view, seen..today) > 0", "days(view, seen..0d ago) > 0"},
        {"days(view, 2026-11-01..birth) > 0"},
        {"days(view, (3d ago)..0d ago) > 0"},
        {"sum(order.amount, after first(order where shop = \"a\") + 7d) > 0"},
        {"count(order, AFTER last(view)+1d) > 0",
         "count(order, after last(view, last(view)..last(view)) + 1d) > 0"},
        {"first(order.shop) = a", "first(order.shop, first(order)..last(order)) = \"a\""},
        {"last(order.line.amount) > median(order.amount, 30d)"},
    };
    check_canonical(&plain, cases, N_OF(cases), true);
    check_canonical(&awkward, cases, N_OF(cases), true);
    for (size_t i = 0; i < N_OF(cases); i++)
        assert_true(expr_least_rules(condition(&plain, cases[i][0])) >= RULES_PROGRAMME);
}

static void test_a_chance_needs_rules_25(void **state)
{
    (void)state;
    assert_int_equal(expr_least_rules(condition(&plain, "chance(1) > 1")), 25);
}

static void test_a_window_after_an_event_takes_no_other_form(void **state)
{
    (void)state;
    static const char YAML[] = MEASURES_YAML_WITH(", {name: after, type: date}", "");
    static const char *const cases[][2] = {
        {"count(order, after today + 7d)", "first() or last() of an event"},
        {"count(order, after first(order.shop) + 7d)", "first() or last() of an event"},
        {"count(order, after first(order))", "'+' and days"},
        {"count(order, after first(order) + 3h)", "a window such as 30d"},
        {"count(order, after first(order) + 0d)", "at least 1d"},
        {"count(order, after first(order) + 99999d)", "the retention of event 'order'"}};
    static struct measures_scope s;
    assert_int_equal(measures_open(&s, YAML, &err), ERR_OK);
    assert_int_equal(measure_least_rules(measure(&s, "count(order, after..after + 7d)")),
                     RULES_PROGRAMME);
    for (size_t i = 0; i < N_OF(cases); i++) {
        struct measure *m;
        assert_int_not_equal(measure_parse(bytes_of_str(cases[i][0]), &s.scope, &s.arena, &m, &err),
                             ERR_OK);
        assert_non_null(strstr(err.msg, cases[i][1]));
    }
    measures_close(&s);
}

static void test_their_words_stay_free_as_names(void **state)
{
    (void)state;
    static const char YAML[] = MEASURES_YAML_WITH(
        ", {name: this_week, type: date}, {name: month_of, type: date}, {name: median, type: "
        "number}",
        "  call: {fields: {line: enum}, lines: {sku: enum}, metrics: [count], keep_days: 9}\n");
    static struct measures_scope s;
    assert_int_equal(measures_open(&s, YAML, &err), ERR_OK);
    assert_int_equal(
        expr_least_rules(condition(&s, "this_week > month_of and median > 1 and city = last_week")),
        RULES_MEASURES);
    assert_int_equal(measure(&s, "first(call.line)")->type, AS_DATE);
    assert_int_equal(measure(&s, "count(call, this_week)")->events.period.kind, PERIOD_WEEK);
    assert_int_equal(measure(&s, "count(call, this_week..month_of)")->events.period.kind,
                     PERIOD_OWN);
    measures_close(&s);
}

static void test_their_mistakes_say_what_to_write(void **state)
{
    (void)state;
    static const char *const cases[][2] = {
        {"count(order, first(order)..30d) > 0",
         "column 28: expected a date such as first(order) +"},
        {"count(order, first(order)) > 0", "expected '..' and the last day"},
        {"count(order, seen..seen + 3h) > 0", "whole days"},
        {"count(order, brith..today) > 0", "did you mean 'birth'"},
        {"count(order, birth..today) at 3d ago > 0", "'at' takes only events"},
        {"count(view, this_quarter) > 0", "can reach back 92 days"},
        {"median(refund.amount) > 0", "median() needs single events"},
        {"week(seen) = 1", "write week_of(d)"},
        {"median(order) > 1", "as in median(order.amount)"},
        {"median(order.shop) > 0", "expected a number field"},
        {"first(order.shop, ever) = a", "leave 'ever' out"},
    };
    for (size_t i = 0; i < N_OF(cases); i++) {
        struct expr *e;
        if (try_condition(&plain, cases[i][0], &e) == ERR_OK || !strstr(err.msg, cases[i][1]))
            fail_msg("%s: %s", cases[i][0], err.msg);
    }
}

static void test_own_windows_are_bounded_and_equal_ones_count_once(void **state)
{
    (void)state;
    char part[64];
    struct expr *e;
    for (int differ = 0; differ < 2; differ++) {
        for (int i = 0; i < MEASURE_AGGREGATES_MAX; i++) {
            (void)snprintf(part, sizeof part, "count(view, seen..seen + %d) > 0 or ", i * differ);
            repeat(part, 1);
        }
        repeat("false", 1);
        assert_int_equal(try_condition(&plain, taken(), &e), differ ? ERR_TOO_LARGE : ERR_OK);
    }
    repeat("floor(avg(order.amount, seen..seen + ", 50);
    repeat("1", 1);
    repeat("))", 50);
    assert_int_equal(try_condition(&plain, taken(), &e), ERR_TOO_LARGE);
    repeat("first(order, ", 4000);
    assert_int_equal(try_condition(&plain, taken(), &e), ERR_TOO_LARGE);
}

static void test_signs_names_and_windows_mean_what_people_mean(void **state)
{
    (void)state;
    static const char *const cases[][2] = {
        {"points -5 > 0", "points - 5 > 0"},
        {"points-5*2>=-5", "points - 5 * 2 >= -5"},
        {"(case -5 < points: -1) < 0", "(case (-5) < points: -1) < 0"},
        {"10-5 = points", "10 - 5 = points"},
        {"-points * -2 < - 1.50", "(0 - points) * (-2) < -1.5"},
        {"1 - (2 - points) / (3 * growth) - (4 + 5.0) = 0",
         "1 - (2 - points) / (3 * growth) - (4 + 5) = 0"},
        {"birth+7d > today-7d", "birth + 7 > 0d ago - 7"},
        {"2026-01-31-birth > 30d", "2026-01-31 - birth > 30"},
        {"birth in (yesterday, \"2026-01-31\")", "birth in (1d ago, 2026-01-31)"},
        {"last(order) between 2026-01-31 and 14d ago"},
        {"city = (home_city)"},
        {"owner not in (a, (city), level, east)", "owner not in (\"a\", (city), level, \"east\")"},
        {"points in (growth, 5, five)"},
        {"coalesce(city, \"city\") = city", "coalesce(city, \"city\") = \"city\""},
        {"least(\"2026-01-31\", birth) < today", "least(2026-01-31, birth) < 0d ago"},
        {"\"points\" + \"sum\" > 消费", "points + trait(\"sum\") > 消费"},
        {"trait(yesterday) > 1", "trait(\"yesterday\") > 1"},
        {"tag(a) + (points > 1) + true >= 2", "(tag(a)) + (points >= 2) + (true) >= 2"},
        {"not loyal or loyal = false", "not loyal = true or loyal = false"},
        {"exists(owner)", "owner = (owner)"},
        {"expiring(points, 30d) > points / 2"},
        {"count(order, yesterday) > 0", "count(order, 1d ago..1d ago) > 0"},
        {"count(order, 2026-11-11..today) > 0", "count(order, 2026-11-11..0d ago) > 0"},
        {"top(view.page by count) = a", "top(view.page) = \"a\""},
    };
    check_canonical(&plain, cases, N_OF(cases), true);
}

/* An older node could not read these texts, though they have the trees of old ones. */
static void test_new_spellings_of_a_term_keep_its_fast_path(void **state)
{
    (void)state;
    static const char *const cases[][2] = {
        {"(points) > (5)", "points >= 6"},
        {"points > - 5", "points >= -4"},
        {"city = (\"a\")", "city = \"a\""},
        {"trait(city) = a", "city = \"a\""},
        {"count(order, today) > 1", "count(order, 1d) >= 2"},
        {"count(order, 29d ago..today) > 1", "count(order, 30d) >= 2"},
        {"last(order, ever) > 3d ago", "last(order) >= 2d ago"},
        {"last(order) = yesterday", "last(order) = 1d ago"},
    };
    check_canonical(&plain, cases, N_OF(cases), true);
    for (size_t i = 0; i < N_OF(cases); i++)
        assert_int_not_equal(condition(&plain, cases[i][0])->kind, EXPR_COMPARE);
}

static void test_old_texts_may_use_the_new_words_as_names(void **state)
{
    (void)state;
    static const char *const cases[][2] = {
        {"case = 1 and else != -1 or not case between -2 and -1"},
        {"case not between 1 and 2"},
        {"case in (1)", "case = 1"},
        {"at = at and ever in (case, else)", "at = \"at\" and ever in (\"case\", \"else\")"},
        {"city = case or city = today or city = case",
         "city = \"case\" or city = \"today\" or city = \"case\""},
        {"(city = case) and city = net", "city = \"case\" and city = \"net\""},
        {"city = home_city", "city = \"home_city\""},
        {"today >= 2026-01-31 and none = 1 and by = 2 and min = 3 and days = 4 and age = 5"},
        {"top = top and trait = none", "top = \"top\" and trait = \"none\""},
        {"tag(case) and tag(at) and channel(today, 3d) and segment(ever) and exists(else)"},
        {"count(case where by = by and at = at, 3d) >= 1",
         "count(case where by = \"by\" and at = \"at\", 3d) >= 1"},
        {"sum(case.min) >= 1 and last(days) >= 3d ago and level = none"},
    };
    static const char *const mixed[][2] = {
        {"case -5 > else", "trait(\"case\") - 5 > trait(\"else\")"},
        {"birth = today", "birth = trait(\"today\")"},
        {"age(birth) > age + days(days) + days"},
        {"top(case.by by min) = by", "top(case.by by min) = \"by\""},
        {"(case case = 1: none, else = 1: 2, at = at: 3, else -1) > 0",
         "(case case = 1: (trait(\"none\")), else = 1: 2, at = \"at\": 3, else -1) > 0"},
    };
    check_canonical(&awkward, cases, N_OF(cases), false);
    check_canonical(&awkward, mixed, N_OF(mixed), true);
}

static void test_measures_have_types(void **state)
{
    (void)state;
    static const struct {
        const char *text;
        enum measure_type type;
        const char *canonical;
    } cases[] = {
        {"city", AS_TEXT, NULL},
        {"level", AS_TEXT, NULL},
        {"count(order where shop = \"a\", 30d)", AS_WHOLE, NULL},
        {"sum(order.line.amount)", AS_DECIMAL, NULL},
        {"expiring(points, next_month)", AS_WHOLE, NULL},
        {"first(order)", AS_DATE, NULL},
        {"first(order, 30d)", AS_DATE, NULL},
        {"count(order, today)", AS_WHOLE, "count(order, 1d)"},
        {"(city)", AS_TEXT, "city"},
        {"net", AS_DECIMAL, NULL},
        {"tag(a) or points >= 1", AS_TRUTH, NULL},
        {"points * growth - abs(growth)", AS_WHOLE, NULL},
        {"points / 1", AS_DECIMAL, NULL},
        {"floor(score)", AS_WHOLE, NULL},
        {"greatest(points, score)", AS_DECIMAL, NULL},
        {"birth - birth", AS_WHOLE, NULL},
        {"points + birth", AS_DATE, NULL},
        {"case tag(a): \"points\", else other", AS_TEXT, "case tag(a): \"points\", else \"other\""},
        {"case tag(a): today, else none", AS_TEXT, "case tag(a): \"today\", else \"none\""},
        {"case tag(a): (city), else \"city\"", AS_TEXT, NULL},
        {"case tag(a): points, else 0.5", AS_DECIMAL, "case tag(a): (points), else 0.5"},
        {"case tag(a): points, else growth", AS_WHOLE, "case tag(a): (points), else (growth)"},
        {"case tag(a): (net), else none", AS_DECIMAL, NULL},
        {"case tag(a): today, else birth + 1", AS_DATE, "case tag(a): 0d ago, else birth + 1"},
        {"case loyal: tag(a)", AS_TRUTH, "case loyal = true: (tag(a))"},
    };
    for (size_t i = 0; i < N_OF(cases); i++) {
        const struct measure *m = measure(&plain, cases[i].text);
        if (m->type != cases[i].type)
            fail_msg("%s: type %d", cases[i].text, m->type);
        measure_format(m, &text);
        assert_string_equal(taken(), cases[i].canonical ? cases[i].canonical : cases[i].text);
    }
    assert_null(measure(&plain, "case tag(a): 1, else none")->operands[1]);
}

static void test_windows_fill_their_periods(void **state)
{
    (void)state;
    const struct measure_events *e = &measure(&plain, "count(order, 180d..90d)")->events;
    assert_true(e->period.kind == PERIOD_DAYS && e->period.from.day == -179 &&
                e->period.to.day == -90);
    assert_false(e->needs_history);
    e = &measure(&plain, "count(order, 24h..30min)")->events;
    assert_true(e->period.kind == PERIOD_SECONDS && e->period.back == 86400 &&
                e->period.back_to == 1800);
    assert_true(e->needs_history);
    e = &measure(&plain, "count(order.line where amount > 1)")->events;
    assert_true(e->needs_history && e->wheres[0].lo == 1000001 && e->wheres[0].hi == INT64_MAX);
    assert_int_equal(measure(&plain, "last(order)")->events.period.kind, PERIOD_EVER);
    assert_int_equal(measure(&plain, "last(order where shop = a)")->events.period.kind,
                     PERIOD_KEPT);
}

static void test_only_plain_first_and_last_compare_by_the_second(void **state)
{
    (void)state;
    assert_int_equal(condition(&plain, "last(view) > first(order)")->subject->type, AS_TIME);
    assert_int_equal(condition(&plain, "last(view) > last(order, 30d)")->subject->type, AS_DATE);
    assert_int_equal(condition(&plain, "last(view) between seen and today")->subject->type,
                     AS_DATE);
    const struct expr *e = condition(&plain, "seen_too > 3h ago");
    assert_int_equal(e->subject->operands[0]->operands[0]->type, AS_TIME);
    assert_true(e->others[0]->kind == MEASURE_NOW && e->others[0]->number == -10800);
    assert_int_equal(measure(&plain, "seen_too")->operands[0]->operands[0]->type, AS_DATE);

    static const char *const cases[][2] = {
        {"count(view, 3h) >= 1", "last(view) >= 3h ago"},
        {"count(view, 90min) > 0", "last(view) >= 90min ago"},
        {"count(view, 3h) != 0", "last(view) >= 3h ago"},
        {"count(view, 3h) = 0", "not last(view) >= 3h ago"},
        {"not count(view, 3h) < 1", "last(view) >= 3h ago"},
        {"count(order, 3h) >= 1", "last(order) >= 3h ago"},
        {"count(order, 3h) >= 2"},
        {"count(order, 3h) >= five"},
    };
    check_canonical(&plain, cases, N_OF(cases), true);
}

static void test_computed_traits_are_written_out_in_full(void **state)
{
    (void)state;
    static const char *const cases[][2] = {
        {"2 * net > five", "2 * (sum(order.amount, 365d) - sum(refund.amount, 365d)) > 5"},
        {"east = city and city = (east)", "(\"city\") = \"city\" and city = \"city\""},
        {"loyal at 7d ago", "(count(order, 90d) >= 3) at 7d ago = true"},
        {"seen_too < last(view)", "last(order) < last(view)"},
        {"lately >= 1", "count(order, 3h) + 0 >= 1"},
        {"count(order, 3h) = zero", "count(order, 3h) + 0 = 0"},
        {"stage = asleep", "(case last(order) >= 29d ago: \"active\", last(order) >= 89d ago: "
                           "\"cooling\", else \"asleep\") = \"asleep\""},
    };
    assert_int_equal(measures_define(&plain, "lately", "count(order, 3h)", &err), ERR_OK);
    assert_int_equal(measures_define(&plain, "zero", "0", &err), ERR_OK);
    for (size_t i = 0; i < N_OF(cases); i++) {
        struct expr *e = condition(&plain, cases[i][0]);
        expr_format_full(e, &text);
        assert_string_equal(taken(), cases[i][1]);
        assert_int_equal(
            expr_parse(bytes_of_str(cases[i][1]), plain.scope.schema, &plain.arena, &e, &err),
            ERR_OK);
    }
}

static void check_refused(const char *written, enum error_code code, const char *part)
{
    struct expr *e = NULL;
    enum error_code rc = try_condition(&plain, written, &e);
    if (rc != code || !strstr(err.msg, part) || strstr(err.msg, "secret"))
        fail_msg("%.80s: %s: %s", written, error_name(rc), rc ? err.msg : "");
}

static void test_mistakes_say_what_to_write(void **state)
{
    (void)state;
    static const struct {
        const char *text;
        enum error_code code;
        const char *part;
    } cases[] = {
        /* spellings that people try */
        {"birth = \"12-26\"", ERR_INVALID,
         "write month(birth) = 1 and day(birth) = 31, or anniversary(birth) = 0"},
        {"city is null", ERR_SYNTAX, "not exists(TRAIT) for 'is null'"},
        {"score = NULL", ERR_INVALID, "for null, write not exists(TRAIT)"},
        {"round(net) > 1", ERR_UNKNOWN_NAME, "unknown function; write floor(x + 0.5)"},
        {"points > growht", ERR_INVALID, "found an unknown name; did you mean 'growth'?"},
        {"anniversary(birth, 7d)", ERR_SYNTAX, "write anniversary(birth) < 7"},
        {"count(order, 2026-11-01, 2026-11-11) >= 1", ERR_SYNTAX, "2026-11-01..2026-11-11)"},
        {"count(order between 2026-11-01 and 2026-11-11) >= 1", ERR_SYNTAX,
         "2026-11-01..2026-11-11)"},
        {"birth = 2026-1-31", ERR_SYNTAX, "a date as 2026-01-31"},
        {"city = secret-secret", ERR_SYNTAX,
         "column 8: expected a text; put one with + - * or / in double quotes"},
        {"max(points, growth) > 1", ERR_INVALID, "greatest(a, b)"},
        {"net > percentile(net, 90)", ERR_INVALID, "a percentile is a column of a report"},
        {"aniversary(birth) = 0", ERR_UNKNOWN_NAME, "did you mean 'anniversary'?"},
        {"distance(lat, lon, 121.47, 31.23) < 3", ERR_INVALID, "column 20: expected a latitude"},
        {"distance(lat, lon) < 3", ERR_SYNTAX, "latitude, longitude, latitude, longitude"},
        /* types */
        {"points + city > 1", ERR_INVALID, "column 10: expected a number, found a text"},
        {"birth + birth > today", ERR_INVALID, "expected days such as 7d, found a date"},
        {"birth + score > today", ERR_INVALID, "write floor() around it"},
        {"1 - birth > 1", ERR_INVALID, "expected a number, found a date"},
        {"points = birth", ERR_INVALID, "column 10: expected a number, found a date"},
        {"age(points) > 1", ERR_INVALID, "expected a date, found a number"},
        {"owner < secret", ERR_INVALID, "expected =, != or in after a text, found '<'"},
        {"least(city, owner) = a", ERR_INVALID, "expected a number or a date, found a text"},
        {"city = (interests)", ERR_INVALID, "set trait 'interests' has several values"},
        {"net", ERR_SYNTAX, "expected a comparison"},
        {"net between five and 1", ERR_INVALID, "expected the lower end first"},
        {"net > 9300000000000", ERR_INVALID, "within the supported range"},
        {"count(order where amount in (1, 2)) > 1", ERR_INVALID, "expected a sign or 'between'"},
        /* times */
        {"last(view) > 3h", ERR_INVALID, "expected a time such as 3h ago"},
        {"last(view) between 7d ago and 1h ago", ERR_INVALID,
         "column 20: a time such as 3h ago compares only"},
        {"last(order, 30d) > 1h ago", ERR_INVALID, "column 1: a time such as 3h ago compares only"},
        {"coalesce(1h ago, 2h ago) > last(view)", ERR_INVALID, "a time such as 3h ago"},
        /* windows, and what is kept */
        {"count(order, 90d..180d) > 1", ERR_INVALID, "the earlier end of the window first"},
        {"count(order, 2026-11-11..2026-11-01) > 1", ERR_INVALID,
         "the earlier end of the window first"},
        {"count(order, 1h..24h) > 1", ERR_INVALID, "the earlier end of the window first"},
        {"count(order, 30d ago) > 1", ERR_SYNTAX, "or a window without 'ago'"},
        {"count(order, 180d..90d ago) > 1", ERR_SYNTAX, "'ago' at both ends or at neither"},
        {"count(order, 0h) > 1", ERR_INVALID, "at least 1min"},
        {"count(order, next_week) > 1", ERR_SYNTAX, "this_month, last_month"},
        {"count(view, 90d ago..80d ago) > 1", ERR_INVALID,
         "reach back 91 days, but event 'view' has keep_days: 90"},
        {"count(refund, last_year) > 1", ERR_INVALID, "reach back 731 days"},
        {"count(view, 3h) >= 2", ERR_INVALID,
         "give event 'view' history_days: 2 or more in cluster.yml. It will see only events that "
         "arrive from then on"},
        {"count(view where page = secret, 3h) >= 1", ERR_INVALID, "history_days: 2"},
        {"max(refund.amount) > 1", ERR_INVALID,
         "history_days: 400 or more in cluster.yml, or choose a shorter window"},
        {"count(refund where amount > 1, 31d) > 1", ERR_INVALID, "history_days: 31"},
        {"count(order where freight > 1) > 1", ERR_INVALID,
         "does not keep the metric sum(freight)"},
        {"avg(tip.amount) > 1", ERR_INVALID, "does not keep the metric count"},
        {"count(order where shop = secret, ever) > 1", ERR_INVALID,
         "raise keep_days of event 'order'"},
        {"days(order, ever) > 1", ERR_INVALID,
         "'ever' goes only with count, sum, avg, first and last"},
        /* at */
        {"count(order) > 1 at 30d ago", ERR_INVALID, "write (CONDITION) at 30d ago"},
        {"stage = secret at 30d ago", ERR_INVALID, "write (CONDITION) at 30d ago"},
        {"points at 30d ago > 1", ERR_INVALID, "found a trait, whose past is not kept"},
        {"true and owner at 30d ago = a", ERR_INVALID,
         "column 10: 'at' takes only events, constants and bucket(), but this computed trait reads "
         "a trait"},
        {"(tag(secret)) at 1d ago", ERR_INVALID, "whose past is not kept"},
        {"(segment(a)) at 1d ago", ERR_INVALID, "a saved segment; write its condition out"},
        {"count(order, 3h) at 1d ago > 1", ERR_INVALID, "no hours or minutes"},
        {"(last(view) > last(order)) at 1d ago", ERR_INVALID, "no comparison by the second"},
        {"(count(view, 30d) > 1) at 31d ago at 30d ago", ERR_INVALID, "reach back 91 days"},
        {"net at 36d ago > 1", ERR_INVALID, "reach back 401 days, but event 'refund'"},
        {"net at 30d > 1", ERR_INVALID, "expected days such as 14d ago"},
        /* cases */
        {"tier = glod", ERR_UNKNOWN_NAME,
         "column 8: unknown label: the other side never gives it; did you mean 'gold'?"},
        {"stage at 7d ago in (active, secret)", ERR_UNKNOWN_NAME, "column 29: unknown label"},
        {"tier = 金", ERR_UNKNOWN_NAME, "the other side gives 'gold', 'silver', 'none'"},
        {"(case tag(a): secret, else b) = 金", ERR_UNKNOWN_NAME, "never gives it"},
        {"(case tag(a): points, else growht) > 1", ERR_UNKNOWN_NAME,
         "column 28: this result is no trait, but the one at column 15 is; did you mean 'growth'?"},
        {"(case net > 100: net, else null) > 1", ERR_UNKNOWN_NAME, "none or no else for no value"},
        {"(case tag(a): secret, else birth) = b", ERR_UNKNOWN_NAME, "a \"label\" in quotes"},
        {"(case loyal: loyal, else secret) = b", ERR_UNKNOWN_NAME, "a (value) in parentheses"},
        {"(CASE WHEN net > 1 THEN a END) = a", ERR_UNKNOWN_NAME, "write case CONDITION: RESULT"},
        {"(case net > 1 then a) = a", ERR_SYNTAX, "write case CONDITION: RESULT"},
        {"(case tag(a): city, else b) = b", ERR_INVALID,
         "write (city) for its value, or \"city\" for the text"},
        {"(case tag(a): net, else none) > 1", ERR_INVALID, "write (net) for its value"},
        {"(case tag(a): 1, else \"secret\") > 1", ERR_INVALID, "expected a number, found a text"},
        {"(case tag(a)：1) > 1", ERR_SYNTAX, "found '：' (U+FF1A); write ':'"},
        {"(case tag(a): 1 else 2) > 1", ERR_SYNTAX, "expected ',' before 'else'"},
        {"(case else 2) > 1", ERR_SYNTAX, "expected a condition before 'else'"},
        {"coalesce(case tag(a): 1, 2) > 1", ERR_SYNTAX, "in parentheses"},
    };
    for (size_t i = 0; i < N_OF(cases); i++)
        check_refused(cases[i].text, cases[i].code, cases[i].part);
}

static void test_depth_is_bounded(void **state)
{
    (void)state;
    static const char *const openings[] = {
        "(", "abs(", "1 + (", "case true: ", "case ", "points in ((", "-("};
    for (size_t i = 0; i < N_OF(openings); i++) {
        repeat(openings[i], 5000);
        check_refused(taken(), ERR_TOO_LARGE, "levels of nesting");
    }
    repeat("1 + ", 198);
    repeat("points > 1", 1);
    assert_int_equal(condition(&plain, taken())->kind, EXPR_COMPARE);
    repeat("1 + ", 199);
    repeat("points > 1", 1);
    check_refused(taken(), ERR_TOO_LARGE, "levels of nesting (each + - * / is one)");
    repeat("1+", 30000);
    check_refused(taken(), ERR_TOO_LARGE, "4096 terms");
}

/* Defines NAME1, NAME2 and so on, each from the one before, until one is refused. */
static int longest_chain(const char *name, const char *first, bool doubles)
{
    char next[32], definition[80];
    snprintf(next, sizeof next, "%s0", name);
    assert_int_equal(measures_define(&plain, next, first, &err), ERR_OK);
    for (int i = 1;; i++) {
        snprintf(definition, sizeof definition, doubles ? "coalesce(%s, %s)" : "%s%.0s", next,
                 next);
        snprintf(next, sizeof next, "%s%d", name, i);
        if (measures_define(&plain, next, definition, &err) != ERR_OK)
            return i - 1;
    }
}

static void test_computed_traits_count_as_written_out(void **state)
{
    (void)state;
    assert_int_equal(longest_chain("twice", "points", true), 10);
    assert_non_null(strstr(err.msg, "4096 terms"));
    assert_int_equal(longest_chain("same", "points", false), 199);
    assert_string_equal(err.msg, "column 1: expected at most 200 levels of nesting (each + - * / "
                                 "is one), with computed traits written out");
    repeat("city = \"", 1);
    repeat("x", 1000);
    repeat("\"", 1);
    assert_int_equal(longest_chain("long", taken(), true), 6);
    assert_non_null(strstr(err.msg, "65536 bytes"));
}

static const char *comparisons(const char *function, int n)
{
    for (int i = 1; i <= n; i++) {
        char window[32];
        snprintf(window, sizeof window, "(order, %dd) > 1 or ", i);
        for (int again = 0; again < 2; again++) {
            repeat(function, 1);
            repeat(window, 1);
        }
    }
    repeat("loyal", 1);
    return taken();
}

static void test_only_new_forms_count_as_aggregates(void **state)
{
    (void)state;
    assert_int_equal(condition(&plain, comparisons("days", 64))->n_children, 129);
    assert_int_equal(condition(&plain, comparisons("count", 200))->n_children, 401);
    check_refused(comparisons("days", 65), ERR_TOO_LARGE,
                  "at most 64 different functions of events");
}

static void test_without_memory_a_text_is_refused(void **state)
{
    (void)state;
    struct bytes written = bytes_of_str(
        "(case loyal: -net, count(view, 3h) = 0: avg(order.amount where amount > 1), else - 1) > "
        "least(1, expiring(points, 3d)) and seen_too > 1h ago and exists(owner)");
    enum error_code rc = ERR_NOMEM;
    size_t limit = 1;
    for (; rc == ERR_NOMEM && limit < 100000; limit += 16) {
        struct arena arena;
        struct expr *e;
        arena_init(&arena, limit);
        rc = expr_parse_in(written, &plain.scope, &arena, &e, &err);
        arena_close(&arena);
    }
    assert_int_equal(rc, ERR_OK);
    assert_true(limit > 1000);
}

static bool note_term(void *ctx, const struct expr *e)
{
    (void)ctx;
    repeat(e->kind == EXPR_TAG ? "tag " : e->trait ? "trait " : "", 1);
    return e->kind != EXPR_CONST;
}

static bool note_measure(void *ctx, const struct measure *m)
{
    (void)ctx;
    repeat(m->kind == MEASURE_COMPUTED ? "computed "
           : m->kind == MEASURE_EVENTS ? "events "
                                       : "",
           1);
    return true;
}

static void test_a_walk_meets_everything_that_is_read(void **state)
{
    (void)state;
    struct measure_walk w = {.term = note_term, .measure = note_measure};
    const struct expr *e =
        condition(&plain, "(case tag(a): net, tag(b): none, else 1) > expiring(points, 3d)");
    assert_true(expr_walk(e, &w));
    assert_string_equal(taken(), "tag computed tag trait ");
    w.enters_computed = true;
    assert_true(expr_walk(e, &w));
    assert_string_equal(taken(), "tag computed events events tag trait ");
    assert_false(measure_walk(measure(&plain, "tag(a) and true and tag(b)"), &w));
    assert_string_equal(taken(), "tag ");
}

static void test_lists_split_between_measures(void **state)
{
    (void)state;
    static const char *const cases[][2] = {
        {" ", ""},
        {"a, f(b, c), case x: 1, else 2", "a|f(b, c)|case x: 1, else 2|"},
        {"case x: 1, y: 2, city, case z: 3,case z: 4", "case x: 1, y: 2|city|case z: 3|case z: 4|"},
        {"case x: 1, case > 1: 2, else, else -1", "case x: 1, case > 1: 2|else|else -1|"},
        {"a = \"b,\\\":\" ,,(case x: 1), else 2,", "a = \"b,\\\":\"||(case x: 1)|else 2||"},
        {"a), \"b, c\\", "a)|\"b, c\\|"},
    };
    for (size_t i = 0; i < N_OF(cases); i++) {
        struct bytes parts[8];
        size_t n = measure_split(bytes_of_str(cases[i][0]), parts, N_OF(parts));
        for (size_t j = 0; j < n; j++) {
            buf_put(&text, parts[j].data, parts[j].len);
            repeat("|", 1);
        }
        assert_string_equal(taken(), cases[i][1]);
        assert_int_equal(measure_split(bytes_of_str(cases[i][0]), NULL, 0), n);
    }
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(test_the_questions_of_a_brand_can_be_written),
        cmocka_unit_test(test_weeks_own_windows_and_ranks_need_new_rules),
        cmocka_unit_test(test_a_chance_needs_rules_25),
        cmocka_unit_test(test_a_window_after_an_event_takes_no_other_form),
        cmocka_unit_test(test_their_words_stay_free_as_names),
        cmocka_unit_test(test_their_mistakes_say_what_to_write),
        cmocka_unit_test(test_own_windows_are_bounded_and_equal_ones_count_once),
        cmocka_unit_test(test_signs_names_and_windows_mean_what_people_mean),
        cmocka_unit_test(test_new_spellings_of_a_term_keep_its_fast_path),
        cmocka_unit_test(test_old_texts_may_use_the_new_words_as_names),
        cmocka_unit_test(test_measures_have_types),
        cmocka_unit_test(test_windows_fill_their_periods),
        cmocka_unit_test(test_only_plain_first_and_last_compare_by_the_second),
        cmocka_unit_test(test_computed_traits_are_written_out_in_full),
        cmocka_unit_test(test_mistakes_say_what_to_write),
        cmocka_unit_test(test_depth_is_bounded),
        cmocka_unit_test(test_computed_traits_count_as_written_out),
        cmocka_unit_test(test_only_new_forms_count_as_aggregates),
        cmocka_unit_test(test_without_memory_a_text_is_refused),
        cmocka_unit_test(test_a_walk_meets_everything_that_is_read),
        cmocka_unit_test(test_lists_split_between_measures),
    };
    return cmocka_run_group_tests(tests, setup, teardown);
}

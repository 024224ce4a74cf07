/* The columns of look-up tables, and patterns, in conditions, measures, reports and scopes. */
#include <cluster/rules.h>
#include <measures_scope.h>
#include <segment/catalogue.h>
#include <segment/joined.h>
#include <segment/within.h>

#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>

#include <cmocka.h>

static struct measures_scope s;
static struct arena arena;
static struct error err;

static int setup(void **state)
{
    (void)state;
    return measures_open(&s, MEASURES_YAML_WITH("", MEASURES_TABLES), &err) ||
           measures_define(&s, "near", "nearest(shops where region = a, lat, lon, 50)", &err) ||
           measures_define(&s, "street", "near.address", &err);
}

static int teardown(void **state)
{
    (void)state;
    measures_close(&s);
    arena_close(&arena);
    return 0;
}

static struct measure *parsed(const char *text)
{
    struct measure *m = NULL;
    if (measure_parse(bytes_of_str(text), &s.scope, &arena, &m, &err) != ERR_OK)
        fail_msg("%s: %s", text, err.msg);
    return m;
}

static void assert_text(struct buf *got, const char *wanted)
{
    buf_put_u8(got, 0);
    assert_string_equal((const char *)got->data, wanted);
    buf_free(got);
}

static void test_canonical_texts(void **state)
{
    (void)state;
    static const char *const cases[][2] = {
        {"count(order.line where sku.brand = A, 90d) >= 1 and city.region = 华东",
         "count(order.line where sku.brand = \"A\", 90d) >= 1 and city.region = \"华东\""},
        {"sum(order.line.amount where sku.price > 5 and sku.since <= 2026-01-31, 30d)",
         "sum(order.line.amount where sku.price >= 5.000001 and sku.since <= 2026-01-31, 30d)"},
        {"count(order.line where NOT exists(sku.key) and sku.count = a)",
         "count(order.line where not exists(sku.key) and sku.\"count\" = \"a\")"},
        {"top(order.line.sku.brand by amount, 365d)", "top(order.line.sku.brand by amount, 365d)"},
        {"last(order.shop.name, 30d)", "last(order.shop, 30d).name"},
        {"count(order, city.opened..today)", "count(order, city.opened..0d ago)"},
        {"exists(\"city\".address)", "city.address = city.address"},
        {"near.region != city.region",
         "nearest(shops where region = \"a\", lat, lon, 50).region != city.region"},
        {"coalesce(street, \"\")",
         "coalesce(nearest(shops where region = \"a\", lat, lon, 50).address, \"\")"},
        {"nearest(shops, 31, 121.5, 0.0019)", "nearest(shops, 31, 121.5, 0.001)"},
        {"home_city NOT LIKE \"*\\\"\"", "home_city not like \"*\\\"\""},
        {"count(view where page like \"/a/*\")", "count(view where page like \"/a/*\")"},
        {"city = \"甲*\"", "city = \"甲*\""},
        {"city = like", "city = \"like\""},
    };
    for (size_t i = 0; i < 2 * sizeof cases / sizeof *cases; i++) {
        struct buf out = {0};
        measure_format_full(parsed(cases[i / 2][i % 2]), &out);
        assert_text(&out, cases[i / 2][1]);
    }
}

static void assert_refused(enum error_code code, const char *text, const char *part)
{
    if (code == ERR_OK || !strstr(err.msg, part))
        fail_msg("%s: %s", text, code == ERR_OK ? "accepted" : err.msg);
}

static void test_mistakes_say_what_to_write(void **state)
{
    (void)state;
    static const char *const cases[][2] = {
        {"city.regoin",
         "column 6: unknown column of table 'shops': 'regoin'; did you mean 'region'?"},
        {"home_city.region", "column 10: no table has rows for this value"},
        {"count(view where page.region = a)", "column 22: no table has rows for this value"},
        {"coalesce(city, top(order.line.sku)).name", "no table has rows for this value"},
        {"count(order.line where sku.fits = a)", "'fits' of table 'products' is a list"},
        {"city.address = a", "'address' of table 'shops' is a text"},
        {"home_city = coalesce(street, \"\")", "'address' of table 'shops' is a text"},
        {"city.name like \"a*\"", "'name' of table 'shops' is a text"},
        {"count(order where shop.name = a)", "column 19: 'name' of table 'shops' is a text"},
        {"top(order.shop.name)", "'name' of table 'shops' is a text"},
        {"distinct(order.line.sku.price)", "column 25: expected an enum column"},
        {"max(order.shop.region)", "column 16: expected a number or date column"},
        {"sum(order.line.sku.price)", "a table's column has no total over events"},
        {"avg(order.line.sku.price)", "a table's column has no total over events"},
        {"top(order.line.category by sku.price)", "a table's column has no total over events"},
        {"count(order where shop.region > a)", "=, != or in after enum column 'region'"},
        {"count(order where shop.opened > 5)", "expected a date such as 2026-01-31"},
        {"count(order where exists(shop))", "as in exists(sku.key)"},
        {"city.region at 3d ago", "a trait, whose past is not kept"},
        {"nearest(shop, lat, lon)", "unknown look-up table 'shop'; did you mean 'shops'?"},
        {"nearest(products, lat, lon)", "table 'products' has no places"},
        {"nearest(shops, lat)", "nearest takes a table, a latitude and a longitude"},
        {"nearest(shops, 121.47, 31.23)", "expected a latitude from -90 to 90"},
        {"nearest(shops, city, lon)", "expected a number, found a text"},
        {"nearest(shops, lat, lon, 0)", "expected kilometres from 0.001 to 20000"},
        {"city like \"甲%\"", "column 11: expected a pattern in quotes, with * for any text"},
        {"score like \"1*\"", "expected a text before 'like', found a number"},
        {"count(order where amount like \"1*\")", "expected a text before 'like'"},
        {"interests like \"a*\"", "set trait 'interests' has several values"},
        {"city contains \"a\"", "write name like"},
        {"starts_with(city, \"a\")", "write name like"},
    };
    for (size_t i = 0; i < sizeof cases / sizeof *cases; i++) {
        struct measure *m;
        assert_refused(measure_parse(bytes_of_str(cases[i][0]), &s.scope, &arena, &m, &err),
                       cases[i][0], cases[i][1]);
    }
}

static bool put_join(void *out, struct expr_join join)
{
    const char *name = join.column ? join.column->name : "key";
    buf_put(out, name, strlen(name));
    buf_put_u8(out, ' ');
    return true;
}

static enum error_code parse_report(const char *of, const char *where, const char *by,
                                    const char *measures, struct report *r)
{
    const struct report_events events = {.of = bytes_of_str(of), .where = bytes_of_str(where)};
    return report_parse_of(&events, bytes_of_str(by), bytes_of_str(measures), &s.scope, &arena, r,
                           &err);
}

static void test_reports_list_the_columns_that_they_read(void **state)
{
    (void)state;
    static const char *const cases[][5] = {
        {"order.line", "not exists(sku.key)", "order.line.sku.brand, city.region", "count",
         "key brand region "},
        {"order", "", "year(order.shop.opened)", "people", "opened "},
        {"", "", "order.line.sku.brand(30d), near.opened", "count", "brand opened region lat lon "},
        {"", "", "city", "median(city.lat), count(city.region = a), count(order)", "lat region "},
        {"", "", "city", "count(order)", ""},
    };
    for (size_t i = 0; i < sizeof cases / sizeof *cases; i++) {
        struct report r;
        struct buf out = {0};
        if (parse_report(cases[i][0], cases[i][1], cases[i][2], cases[i][3], &r) != ERR_OK)
            fail_msg("%s: %s", cases[i][2], err.msg);
        assert_true(report_joins(&r, put_join, &out));
        assert_int_equal(report_reads_tables(&r), out.len > 0);
        assert_text(&out, cases[i][4]);
    }
}

static void test_what_a_report_refuses(void **state)
{
    (void)state;
    static const char *const cases[][5] = {
        {"", "", "city.name", "", "'name' of table 'shops' is a text"},
        {"order", "", "order.shop.address", "", "'address' of table 'shops' is a text"},
        {"", "", "order.line.sku.price", "", "expected an enum column"},
        {"order.line", "", "", "sum(order.line.sku.price)", "has no total over events"},
        {"order.line", "shop.region = a", "", "", "list it under 'carry'"},
        {"order", "order.shop.region = a", "", "", "expected a field's name without its event"},
        {"order", "", "nearest(shops, order.shop.lat, 0)", "", "takes a place of the member"},
    };
    for (size_t i = 0; i < sizeof cases / sizeof *cases; i++) {
        struct report r;
        assert_refused(parse_report(cases[i][0], cases[i][1], cases[i][2], cases[i][3], &r),
                       cases[i][4], cases[i][4]);
    }
}

static void test_whose_keys_a_measure_gives(void **state)
{
    (void)state;
    static const char *const cases[][2] = {
        {"city", "shops"},
        {"near", "shops"},
        {"case tag(a): (city), else \"s1\"", "shops"},
        {"top(order.line.sku) at 3d ago", "products"},
        {"city.region", ""},
        {"top(order.line.sku.brand)", ""},
        {"owner", ""},
        {"level", ""},
    };
    for (size_t i = 0; i < sizeof cases / sizeof *cases; i++) {
        const struct schema_table *t = measure_table(parsed(cases[i][0]));
        assert_string_equal(t ? t->name : "", cases[i][1]);
    }
}

static void test_a_scope_tests_only_enum_columns_of_stored_traits(void **state)
{
    (void)state;
    static const char *const unfit[] = {
        "city.region != a",        "city.lat = 1",          "city.key = a",
        "city.region like \"a*\"", "exists(city.region)",   "top(order.shop).region = a",
        "(city.key).region = a",   "home_city like \"a*\"", "city.region = (home_city)"};
    const struct schema *schema = s.scope.schema;
    const struct expr *e;
    assert_int_equal(within_parse(bytes_of_str("city.region in (a, b) or home_city = a"), schema,
                                  &arena, &e, &err),
                     ERR_OK);
    assert_true(within_reads(e, schema_trait_by_name(schema, bytes_of_str("city"))));
    assert_false(within_reads(e, schema_trait_by_name(schema, bytes_of_str("score"))));
    assert_true(within_wants(e->children[0], bytes_of_str("b")));
    assert_false(within_wants(e->children[0], bytes_of_str("c")));
    for (size_t i = 0; i < sizeof unfit / sizeof *unfit; i++)
        assert_refused(within_parse(bytes_of_str(unfit[i]), schema, &arena, &e, &err), unfit[i],
                       "expected '=' or 'in' on");
}

static void test_like_waits_for_its_rules(void **state)
{
    (void)state;
    static const char *const texts[] = {"city like \"a*\"", "days(view where page like \"a*\")",
                                        "count(view where page like \"a*\") > 0"};
    for (size_t i = 0; i < sizeof texts / sizeof *texts; i++)
        assert_int_equal(measure_least_rules(parsed(texts[i])), RULES_TABLES);
}

static bool is_like_by_definition(const char *text, const char *pattern)
{
    if (*pattern == '*')
        return is_like_by_definition(text, pattern + 1) ||
               (*text && is_like_by_definition(text + 1, pattern));
    return *text == *pattern && (!*text || is_like_by_definition(text + 1, pattern + 1));
}

/* Writes `n` with the first `base` of the letters a, b and *, so that each short word has one n. */
static void spell(unsigned n, unsigned base, char *out)
{
    for (; n > 0; n = (n - 1) / base)
        *out++ = "ab*"[(n - 1) % base];
    *out = '\0';
}

static void test_all_short_patterns(void **state)
{
    (void)state;
    for (unsigned i = 0; i < 364 * 127; i++) {
        char text[8], pattern[8];
        spell(i % 127, 2, text);
        spell(i / 127, 3, pattern);
        if (value_is_like(bytes_of_str(text), bytes_of_str(pattern)) !=
            is_like_by_definition(text, pattern))
            fail_msg("'%s' like '%s'", text, pattern);
    }
    assert_true(value_is_like(bytes_of_str("Li@QQ.com"), bytes_of_str("*@qq.COM")));
    assert_true(value_is_like(bytes_of_str("欧阳甲"), bytes_of_str("*阳*")));
    assert_false(value_is_like(bytes_of_str("a"), bytes_of_str("?*")));
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(test_canonical_texts),
        cmocka_unit_test(test_mistakes_say_what_to_write),
        cmocka_unit_test(test_reports_list_the_columns_that_they_read),
        cmocka_unit_test(test_what_a_report_refuses),
        cmocka_unit_test(test_whose_keys_a_measure_gives),
        cmocka_unit_test(test_a_scope_tests_only_enum_columns_of_stored_traits),
        cmocka_unit_test(test_like_waits_for_its_rules),
        cmocka_unit_test(test_all_short_patterns),
    };
    return cmocka_run_group_tests(tests, setup, teardown);
}

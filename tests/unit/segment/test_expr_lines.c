/* The lines of an event in expressions, measures and breakdowns. */
#include <cluster/config.h>
#include <lines_yaml.h>
#include <segment/measure.h>

#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>

#include <cmocka.h>

static struct cluster_config *config;
static struct arena arena;
static struct error err;

static int setup(void **state)
{
    (void)state;
    return cluster_config_parse("lines.yml", bytes_of_str(LINES_YAML), &config, &err) ? -1 : 0;
}

static int teardown(void **state)
{
    (void)state;
    cluster_config_close(config);
    arena_close(&arena);
    return 0;
}

static void check_parsed(const char *text, const char *event, const char *canonical)
{
    struct expr *e;
    struct buf out = {0};
    if (expr_parse(bytes_of_str(text), &config->schema, &arena, &e, &err) != ERR_OK)
        fail_msg("%s: %s", text, err.msg);
    assert_string_equal(e->event->name, event);
    expr_format(e, &out);
    buf_put_u8(&out, 0);
    assert_string_equal((const char *)out.data, canonical);
    buf_free(&out);
}

static void test_lines_stand_wherever_an_event_does(void **state)
{
    (void)state;
    static const struct {
        const char *text, *event, *canonical;
    } cases[] = {
        {"count(order.line where category = 奶粉, 60d) >= 1", "order.line",
         "count(order.line where category = \"奶粉\", 60d) >= 1"},
        {"sum(order.line.amount where sku in (b, a), 90d) > 1", "order.line",
         "sum(order.line.amount where sku in (\"a\", \"b\"), 90d) >= 1.000001"},
        {"first(order . line) > 3d ago", "order.line", "first(order.line) >= 2d ago"},
        {"last(\"order.line\") = 2026-01-31", "order.line", "last(order.line) = 2026-01-31"},
        {"sum(\"order\".\"line\".qty) = 2", "order.line", "sum(order.line.qty) = 2"},
        {"sum(order.amount) = 2", "order", "sum(order.amount) = 2"},
        {"sum(\"count\".line) = 2", "count", "sum(\"count\".line) = 2"},
        {"sum(\"count\".line.line) = 2", "count.line", "sum(\"count\".line.line) = 2"},
        {"count(\"count\".line) = 2", "count.line", "count(\"count\".line) = 2"},
        {"count(visit where line = a) = 2", "visit", "count(visit where line = \"a\") = 2"},
    };
    for (size_t i = 0; i < sizeof cases / sizeof *cases; i++) {
        check_parsed(cases[i].text, cases[i].event, cases[i].canonical);
        check_parsed(cases[i].canonical, cases[i].event, cases[i].canonical);
    }
}

static void test_mistakes_say_what_to_write(void **state)
{
    (void)state;
    static const struct {
        const char *text;
        enum error_code code;
        const char *message;
    } cases[] = {
        {"count(order.lines) > 0", ERR_UNKNOWN_NAME,
         "column 13: unknown name 'lines'; did you mean 'order.line'?"},
        {"count(visit.line) > 0", ERR_INVALID,
         "column 13: expected an event with lines; 'visit' declares none"},
        {"count(order.line.line) > 0", ERR_SYNTAX,
         "column 17: expected 'where', ',' or ')', found '.'"},
        {"sum(order.line) > 0", ERR_SYNTAX, "column 15: expected '.' and a field, found ')'"},
        {"count(order where sku = a) > 0", ERR_UNKNOWN_NAME,
         "column 19: 'sku' is a field of 'order.line', not of event 'order'"},
        {"count(order where order_no = a) > 0", ERR_INVALID,
         "column 19: expected an enum or number field; 'order_no' of event 'order' is a text, "
         "which only the history keeps"},
        {"sum(order.line.note) > 0", ERR_INVALID,
         "column 16: expected an enum or number field; 'note' of event 'order.line' is a text, "
         "which only the history keeps"},
        {"sum(order.line.amont) > 0", ERR_UNKNOWN_NAME,
         "column 16: unknown field of event 'order.line': 'amont'; did you mean 'amount'?"},
        {"count(order.line, 401d) > 0", ERR_INVALID,
         "column 19: expected a window of at most 400d, the retention of event 'order.line'"},
        {"count(order.\"line) > 0", ERR_SYNTAX,
         "column 12: expected 'where', ',' or ')', found '.'"},
    };
    for (size_t i = 0; i < sizeof cases / sizeof *cases; i++) {
        struct expr *e;
        enum error_code code =
            expr_parse(bytes_of_str(cases[i].text), &config->schema, &arena, &e, &err);
        assert_string_equal(err.msg, cases[i].message);
        assert_int_equal(code, cases[i].code);
    }
}

static void test_measures_and_breakdowns_take_lines(void **state)
{
    (void)state;
    const struct schema *s = &config->schema;
    struct measure *m;
    struct expr_field f;
    assert_int_equal(measure_parse(bytes_of_str("sum(order.line.qty)"),
                                   &(struct expr_scope){.schema = s}, &arena, &m, &err),
                     ERR_OK);
    assert_string_equal(m->events.field->name, "qty");
    assert_int_equal(expr_parse_field(bytes_of_str("order.line.sku(30d)"), s, &arena, &f, &err),
                     ERR_OK);
    assert_string_equal(f.event->name, "order.line");
    assert_int_equal(f.window_days, 30);
    assert_int_equal(expr_parse_field(bytes_of_str("visit.line(30d)"), s, &arena, &f, &err),
                     ERR_OK);
    assert_string_equal(f.field->name, "line");
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(test_lines_stand_wherever_an_event_does),
        cmocka_unit_test(test_mistakes_say_what_to_write),
        cmocka_unit_test(test_measures_and_breakdowns_take_lines),
    };
    return cmocka_run_group_tests(tests, setup, teardown);
}

/* Consents, pending points, reversals and birthdays in the language. */
#include <cluster/config.h>
#include <segment/catalogue.h>
#include <segment/report.h>
#include <segment/value.h>

#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdio.h>

#include <cmocka.h>

static const char YAML[] =
    "cluster: programme\ndata: ./data\nshards: 1\nreplicas: 1\nsecurity: none\ntimezone: UTC\n"
    "nodes: [{id: 1, listen: \"tcp://127.0.0.1:7101\"}]\n"
    "routers: [{id: 1, listen: \"tcp://127.0.0.1:7001\"}]\n"
    "identities: [{name: phone, limit: 3}]\n"
    "consents: {marketing: [sms, channel], profiling: []}\n"
    "traits:\n"
    "  - {name: points, type: counter, pending_days: 14}\n"
    "  - {name: pending, type: counter}\n"
    "  - {name: consent, type: enum}\n"
    "  - {name: birth, type: date, birthday: true}\n"
    "  - {name: solar, type: date}\n"
    "events:\n"
    "  order: {key: order_no, keep_days: 90, metrics: [count, sum(amount)],\n"
    "          fields: {order_no: text, amount: number, shop: enum, channel: enum}}\n"
    "  claim: {keep_days: 9, metrics: [sum(refund)], fields: {refund: number}}\n";

static struct cluster_config *config;
static struct expr_scope scope;
static struct arena arena;
static struct error err;

static const struct measure *parsed(const char *text)
{
    struct measure *m;
    if (measure_parse_watched(bytes_of_str(text), &scope, &arena, &m, &err) != ERR_OK)
        fail_msg("%s: %s", text, err.msg);
    return m;
}

static const struct measure *computed(const void *ctx, struct bytes name)
{
    (void)ctx;
    return bytes_equal(name, bytes_of_str("born")) ? parsed("coalesce(birth, solar)") : NULL;
}

static int setup(void **state)
{
    (void)state;
    if (cluster_config_parse("programme.yml", bytes_of_str(YAML), &config, &err))
        fail_msg("%s", err.msg);
    scope = (struct expr_scope){.schema = &config->schema, .computed = computed};
    return 0;
}

static int teardown(void **state)
{
    (void)state;
    cluster_config_close(config);
    arena_close(&arena);
    return 0;
}

static void assert_canonical(const struct measure *m, const char *text)
{
    struct buf out = {0};
    measure_format(m, &out);
    buf_put_u8(&out, 0);
    assert_string_equal((const char *)out.data, text);
    buf_free(&out);
}

static void test_canonical_texts_parse_to_themselves(void **state)
{
    (void)state;
    static const char *const CASES[][2] = {
        {"Consent( marketing . sms )", "consent(marketing.sms)"},
        {"consent(\"marketing.channel\")", "consent(marketing.channel)"},
        {"consent = a and not consent(profiling)", "consent = \"a\" and not consent(profiling)"},
        {"pending(points) > 0", "pending(points) >= 1"},
        {"pending+PENDING(points)", "pending + pending(points)"},
        {"sum(order.refund.amount,7d) > 0", "sum(order.refund.amount, 7d) >= 0.000001"},
        {"max(\"order.void\".amount)", "max(order.void.amount)"},
        {"sum(claim.refund)", "sum(claim.refund)"},
        {"birth < 2000-01-01", "birth <= 1999-12-31"},
        {"solar < born", "solar < solar(born)"},
        {"least(birth, solar) - born", "least(solar(birth), solar) - solar(born)"},
        {"exists(born)", "anniversary(born) = anniversary(born)"},
        {"id(phone)", "id(phone)"},
    };
    for (size_t i = 0; i < sizeof CASES / sizeof *CASES; i++) {
        assert_canonical(parsed(CASES[i][0]), CASES[i][1]);
        assert_canonical(parsed(CASES[i][1]), CASES[i][1]);
    }
}

static void test_mistakes_say_what_to_write(void **state)
{
    (void)state;
    static const char *const CASES[][2] = {
        {"consent(marketing.smss)", "column 9: unknown consent 'marketing.smss'; did you mean"},
        {"consent(sms)", "did you mean 'marketing.sms'?"},
        {"consent(marketing.)", "column 19: expected a channel"},
        {"profiling", "write consent(profiling)"},
        {"consent(profiling) at 3d ago", "but found a consent"},
        {"pending(pending)", "a counter that is declared with 'pending_days'"},
        {"pending(points) at 3d ago", "whose past is not kept"},
        {"sum(refund.amount)", "did you mean 'order.refund'? Sums of 'order' are net of it"},
        {"count(order.voids)", "did you mean 'order.void'?"},
        {"count(claim.refund)", "expected an event with a key; 'claim' declares none"},
        {"count(order.refund where shop = a)", "'shop' is a field of 'order', not of"},
        {"count(order.refund, 91d)", "at most 90d"},
        {"id(phone)", "only as a whole field of a watch"},
    };
    for (size_t i = 0; i < sizeof CASES / sizeof *CASES; i++) {
        struct measure *m;
        assert_int_not_equal(measure_parse(bytes_of_str(CASES[i][0]), &scope, &arena, &m, &err),
                             ERR_OK);
        if (!strstr(err.msg, CASES[i][1]))
            fail_msg("%s: %s", CASES[i][0], err.msg);
    }
}

static void test_definitions_wait_for_the_rules(void **state)
{
    (void)state;
    static const char *const TEXTS[] = {"count(order.void) > 0", "days(order.refund) > 0",
                                        "solar(solar) < today"};
    const struct bytes name = bytes_of_str("x");
    for (uint32_t rules = RULES_IMPORTS; rules <= RULES_PROGRAMME; rules++) {
        struct catalogue *c = catalogue_new();
        c->rules = rules;
        for (size_t i = 0; i < 2 * sizeof TEXTS / sizeof *TEXTS; i++) {
            struct catalogue *next = NULL;
            enum error_code code = (i % 2 ? catalogue_define : catalogue_define_trait)(
                c, name, bytes_of_str(TEXTS[i / 2]), scope.schema, &next, &err);
            assert_int_equal(code, rules == RULES_IMPORTS ? ERR_CONFLICT : ERR_OK);
            catalogue_drop(next);
        }
        catalogue_drop(c);
    }
}

static void test_the_functions_of_runs_wait_for_their_rules(void **state)
{
    (void)state;
    static const char *const TEXTS[] = {"since_anniversary(birth) < 3",
                                        "minute_of(last(order)) > 0"};
    for (size_t i = 0; i < sizeof TEXTS / sizeof *TEXTS; i++) {
        struct expr *e = NULL;
        assert_int_equal(expr_parse_in(bytes_of_str(TEXTS[i]), &scope, &arena, &e, &err), ERR_OK);
        assert_int_equal(expr_least_rules(e), RULES_RUNS);
    }
}

static void test_a_window_after_an_event_waits_for_its_rules(void **state)
{
    (void)state;
    const struct bytes text = bytes_of_str("count(order, after first(order) + 7d) > 0");
    struct expr *e = NULL;
    assert_int_equal(expr_parse_in(text, &scope, &arena, &e, &err), ERR_OK);
    assert_int_equal(expr_least_rules(e), RULES_CAMPAIGNS);
}

static void test_days_since_a_birthday_rise_until_the_next(void **state)
{
    (void)state;
    static const char *const TEXTS[] = {"1992-02-29", "1990-12-31", "--02-29", "lunar:1990-08-15",
                                        "lunar:--12-30"};
    for (size_t i = 0; i < sizeof TEXTS / sizeof *TEXTS; i++) {
        int32_t stored = 0, last = 0;
        assert_true(birthday_parse(bytes_of_str(TEXTS[i]), &stored));
        const struct measure_value birth = value_of_whole(stored);
        for (int32_t day = 20000; day < 27000; day++) {
            const struct measure_value v =
                value_of_birthday(MEASURE_SINCE_ANNIVERSARY, &birth, day);
            last = birthday_is_on(stored, day) ? day : last;
            assert_true(v.is_present && (!last || v.above == day - last));
        }
    }
}

static void test_reports_order_only_solar_birthdays(void **state)
{
    (void)state;
    struct report r;
    assert_int_equal(report_parse(bytes_of_str("birth, ranges(birth, 2000-01-01)"),
                                  bytes_of_str("count(birth), max(birth)"), &scope, &arena, &r,
                                  &err),
                     ERR_OK);
    assert_canonical(r.keys[0].measure, "birth");
    assert_canonical(r.keys[1].measure, "solar(birth)");
    assert_canonical(r.totals[1].measure, "birth");
    assert_canonical(r.totals[2].measure, "solar(birth)");
}

/* It is 2027-09-01, and the Mid-Autumn Festival is on the 15th. -1: no value. */
static void test_each_birthday_has_its_parts(void **state)
{
    (void)state;
    static const enum measure_kind KINDS[] = {MEASURE_YEAR, MEASURE_MONTH, MEASURE_DAY,
                                              MEASURE_ANNIVERSARY, MEASURE_AGE};
    static const struct {
        const char *text;
        int64_t values[5];
    } CASES[] = {{"1990-08-15", {1990, 8, 15, 349, 37}},
                 {"--09-03", {-1, 9, 3, 2, -1}},
                 {"lunar:1990-08-15", {1990, -1, -1, 14, 36}},
                 {"lunar:--08-15", {-1, -1, -1, 14, -1}}};
    for (size_t i = 0; i < sizeof CASES / sizeof *CASES; i++) {
        struct iso_text shown;
        int32_t number;
        assert_true(birthday_parse(bytes_of_str(CASES[i].text), &number));
        const struct measure_value birthday = value_of_whole(number);
        for (size_t k = 0; k < 5; k++) {
            struct measure_value v =
                value_of_birthday(KINDS[k], &birthday, clock_day_of_date(2027, 9, 1));
            assert_int_equal(v.is_present ? (int64_t)v.above : -1, CASES[i].values[k]);
        }
        assert_true(value_date_text(parsed("born"), number, &shown));
        assert_string_equal(shown.text, CASES[i].text);
        /* A sum that reaches a reserved number is no birthday. */
        assert_int_equal(value_date_text(parsed("birth + points"), number, &shown), i == 0);
    }
}

static void test_a_field_may_be_a_bare_keyword(void **state)
{
    struct expr *e;
    (void)state;
    assert_string_equal(parsed("top(order.channel)")->events.field->name, "channel");
    assert_int_equal(measure_least_rules(parsed("top(order.channel)")), RULES_PROGRAMME);
    assert_int_equal(measure_least_rules(parsed("top(order.\"channel\")")), RULES_OLDEST);
    struct bytes text = bytes_of_str("channel(app) and count(order where channel = app, 9d) > 0");
    assert_int_equal(expr_parse_in(text, &scope, &arena, &e, &err), ERR_OK);
    assert_int_equal(expr_least_rules(e), 18);
    text = bytes_of_str("count(order where level = a, 9d) > 0");
    assert_int_equal(expr_parse_in(text, &scope, &arena, &e, &err), ERR_SYNTAX);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(test_a_field_may_be_a_bare_keyword),
        cmocka_unit_test(test_canonical_texts_parse_to_themselves),
        cmocka_unit_test(test_mistakes_say_what_to_write),
        cmocka_unit_test(test_definitions_wait_for_the_rules),
        cmocka_unit_test(test_the_functions_of_runs_wait_for_their_rules),
        cmocka_unit_test(test_a_window_after_an_event_waits_for_its_rules),
        cmocka_unit_test(test_days_since_a_birthday_rise_until_the_next),
        cmocka_unit_test(test_reports_order_only_solar_birthdays),
        cmocka_unit_test(test_each_birthday_has_its_parts),
    };
    return cmocka_run_group_tests(tests, setup, teardown);
}

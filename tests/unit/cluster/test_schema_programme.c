/* Earning rules, keys of several parts, reversals, consents and birthdays in the schema. */
#include "config_rig.h"

#include <cluster/earn_where.h>
#include <cluster/outline.h>
#include <cluster/schema_change.h>
#include <cluster/schema_version.h>

#include <stdio.h>

#define ORDER(more)                                                                                \
    "events: {order: {fields: {no: text, shop: enum, till: text, amount: money, post: money}, "    \
    "lines: {sku: enum, amount: money}, metrics: [count], keep_days: 9, history_days: 9, " more    \
    "}}\n"
#define RULE(keys) ORDER("key: no, earn: [{counter: growth, from: 2025-01-01, " keys "}]")
#define WHERE(text) RULE("of: line.amount, rate: 1, where: \"" text "\"")
#define TRAIT(keys) "traits: [{name: growth, type: counter}, {name: t, " keys "}]\n"
#define COUNT(a) (sizeof(a) / sizeof *(a))

/* As a shard reads it: from the canonical text. */
static struct schema_version *stored(const char *section)
{
    struct cluster_config *c = parse_sound(file_with(section));
    struct schema_version *v = NULL;
    struct error err;
    if (schema_version_open(1, c->schema_text, &v, &err) != ERR_OK)
        fail_msg("%s", err.msg);
    assert_true(bytes_equal(c->schema_text, schema_version_text(v)));
    cluster_config_close(c);
    return v;
}

static void test_mistakes_are_named(void **state)
{
    (void)state;
    static const struct mistake CASES[] = {
        {RULE("of: amount"), "either 'of' with 'rate', or 'gives'"},
        {RULE("of: amount, rate: 1, gives: 2"), "either 'of' with 'rate', or 'gives'"},
        {RULE("of: line.sku, rate: 1"), "a number field of 'order', or line.FIELD"},
        {RULE("of: amount, rate: -1"), "a rate from 0.000001"},
        {RULE("of: amount, per: 3, rate: 1"), "'per' with 'of' and 'gives'"},
        {RULE("of: amount, per: 0, gives: 1"), "from 0.000001"},
        {RULE("gives: 1, days: [32]"), "31"},
        {RULE("gives: 1, weekdays: [tuesday]"), "wed"},
        {RULE("gives: 1, if: growth > 1"), "other than a counter or a birthday at character 1"},
        {RULE("gives: 1, if: tag(a) and"), "at character 11"},
        {RULE("gives: 1, if: tag(a"), "')' at character 6"},
        {RULE("gives: 1, if: tag(a) tag(b)"), "'and' or 'or' at character 8"},
        {RULE("gives: 1, birthday: {once: year, of: birth, in: day}"), "'history_days' above 300"},
        {ORDER("earn: [{counter: growth, gives: 1, from: 2025-01-01, if: tag(a)}]"),
         "only a record earns by 'if'"},
        {TRAIT("type: counter, pending_from: earned"), "'pending_days' too"},
        {RULE("gives: 1, until: 2024-12-31"), "not before 'from'"},
        {RULE("gives: 1, until: 2025-02-30"), "a date YYYY-MM-DD"},
        {RULE("gives: 1, level: [glod]"), "'glod' is not declared"},
        {RULE("gives: 1, level: [gold, silver, gold]"), "each level once"},
        {RULE("gives: 1, birthday: {of: city, in: day}"), "type date, 'city' is of another type"},
        {RULE("gives: 1, where: sku = a"), "one of the lines needs 'of: line.FIELD'"},
        {ORDER("earn: [{counter: growth, gives: 1}]"), "the key 'from'"},
        {ORDER("earn: [{counter: x, gives: 1, from: 2025-01-01}]"), "'x' is not declared"},
        {ORDER("earn: [{counter: growth, gives: 1, from: 2025-01-01, level: [gold]}]"),
         "only a record earns by level"},
        {WHERE("sku = 茶 or sku = b"), "write 'in (a, b)') at character 9"},
        {WHERE("sku in (茶，杯)"), "',' or ')' at character 10"},
        {WHERE("sku in ('甲（乙）'，杯)"), "found '，' (U+FF0C); write ','. Line"},
        {WHERE("sku = “茶”"), "found '“' (U+201C); write '\"'. Line"},
        {WHERE("sku＝茶"), "found '＝' (U+FF1D); write '='. Line"},
        {WHERE("sku in (茶, 杯）"), "found '）' (U+FF09); write ')'. Line"},
        {RULE("gives: 1, if: 'tag（a）'"), "found '（' (U+FF08); write '('. Line"},
        {WHERE("sku in (a,)"), "a value at character 11"},
        {WHERE("sku = 'a"), "a closing quote"},
        {WHERE("sku > a"), "=, !=, in or not in"},
        {WHERE("amount >= much"), "a number at character 11"},
        {WHERE("no = 1"), "another field than the record's number"},
        {WHERE("sku=a and sku=a and sku=a and sku=a and sku=a and sku=a and sku=a and sku=a and "
               "sku=a"),
         "at most 8 tests"},
        {ORDER("key: [no, no]"), "'no' once in the key"},
        {ORDER("key: [amount, no]"), "type enum or text"},
        {ORDER("key: [no, shop]"), "type text"},
        {ORDER("key: no, key_default: {shop: a}"), "a part of the key before its last"},
        {ORDER("key: [shop, no], key_default: {shop: ' '}"), "not blank"},
        {ORDER("charges: [shop]"), "type money"},
        {ORDER("charges: [amount]"), "not 'amount' itself"},
        {TRAIT("type: enum, birthday: true"), "only a date has it"},
        {TRAIT("type: date, birthday: true, merge: min"), "have no order"},
        {TRAIT("type: number, pending_days: 3"), "only a counter has it"},
        {TRAIT("type: counter, pending_days: 28, expires: {months: 1}"), "fewer than 28 days"},
        {TRAIT("type: counter, pending_days: 7, expires: {days: 7}"), "fewer than 7 days"},
        {TRAIT("type: counter, expires: {days: 7, at: month_end}"), "'days' alone"},
        {TRAIT("type: counter, expires: {at: day}"), "the key 'months'"},
        {TRAIT("type: counter, coupon: {}"), "a counter with 'min: 0'"},
        {TRAIT("type: counter, min: 0, coupon: {where: a = 1}"), "the key 'event' too"},
        {TRAIT("type: counter, min: 0, coupon: {stock: 1}"), "the key 'price' too"},
        {TRAIT("type: counter, min: 0, coupon: {event: odrer}"), "found 'odrer'"},
        {TRAIT("type: counter, min: 0, coupon: {price: {t: 1}}"), "no coupon, found 't'"},
        {TRAIT("type: counter, min: 0, coupon: {price: {x: 1}}"), "no coupon, found 'x'"},
        {TRAIT("type: enum, search: true"), "only a trait of type string has it"},
        {ORDER("search: true"), "only an event with a key has it"},
        {"identities: [{name: phone, limit: 1, search: true}]\n", "last4"},
        {"consents: {ads: [sms, sms]}\n", "'ads.sms' once"},
        {"consents: {ads: sms}\n", "a list, one item for each channel"},
    };
    for (size_t i = 0; i < COUNT(CASES); i++) {
        struct cluster_config *c = NULL;
        struct error err = {0};
        if (cluster_config_parse("t.yml", bytes_of_str(file_with(CASES[i].section)), &c, &err) !=
                ERR_CONFIG ||
            !strstr(err.msg, CASES[i].msg))
            fail_msg("%sgave: %s", CASES[i].section, err.msg);
    }
}

/* An older release cannot read the key, whatever its value. */
static void test_each_new_key_needs_the_rules(void **state)
{
    (void)state;
    static const char *const NEW[] = {ORDER("key: [no]"),
                                      ORDER("earn: []"),
                                      ORDER("charges: []"),
                                      "consents: {}\n",
                                      TRAIT("type: date, birthday: false"),
                                      TRAIT("type: counter, pending_days: 0")};
    for (size_t i = 0; i <= COUNT(NEW); i++) {
        struct schema_version *v = stored(i < COUNT(NEW) ? NEW[i] : ORDER("key: no"));
        assert_int_equal(v->config->schema.least_rules == RULES_PROGRAMME, i < COUNT(NEW));
        schema_version_drop(v);
    }
}

static void test_a_number_among_the_charges_is_money(void **state)
{
    (void)state;
    struct schema_version *v =
        stored("events: {order: {fields: {amount: number, shipping: number, weight: number}, "
               "charges: [shipping], metrics: [count], keep_days: 9}}\n");
    const struct schema_event *e = schema_event_by_name(&v->config->schema, bytes_of_str("order"));
    const struct schema_field *f = schema_field_by_name(e, bytes_of_str("shipping"));
    assert_true(f->is_money && f->is_charge);
    assert_false(schema_field_by_name(e, bytes_of_str("weight"))->is_money);
    assert_int_equal(v->config->schema.least_rules, RULES_ONE_MODEL);
    schema_version_drop(v);
}

/* An old log may hold such a schema, which its shard refused. The numbers are release 0.6's. */
static void test_later_keys_need_later_rules(void **state)
{
    (void)state;
#define TWICE(text) text text
#define POINT "{counter: growth, from: 2025-01-01, gives: 1}"
#define POINTS_32 TWICE(TWICE(TWICE(TWICE(TWICE(POINT ", ")))))
#define GIFT(keys) ORDER("key: no, earn: [{from: 2025-01-01, " keys "}]")
#define LEVELS(keys) "levels: {by: growth, steps: {gold: 50}, " keys "}\n"
    static const char HEAD[] =
        "timezone: UTC\nidentities: [{name: a, limit: 1}]\n"
        "traits: [{name: growth, type: counter, expires: {months: 12, at: month_end}},\n"
        "         {name: mug, type: counter, min: 0, coupon: {}}]\n";
    static const struct {
        const char *text;
        uint32_t rules;
    } CASES[] = {
        {ORDER("key: no, earn: [" POINTS_32 "]"), 18},
        {ORDER("key: no, earn: [" POINTS_32 POINT "]"), 25},
        {RULE("gives: 1, first: true"), 20},
        {RULE("gives: 1, first: false"), 20},
        {RULE("gives: 1, at_least: 300"), 25},
        {GIFT("coupon: mug"), 25},
        {GIFT("grant: {level: gold, months: 12}") LEVELS(""), 25},
        {RULE("gives: 1, card: [plus]") LEVELS("cards: [plus]"), 25},
        {ORDER("passive: true"), 20},
        {ORDER("passive: false"), 20},
        {LEVELS("keep: rolling"), 25},
        {LEVELS("cards: [plus]"), 25},
    };
    for (size_t i = 0; i < COUNT(CASES); i++) {
        char text[4096];
        struct schema_version *v = NULL;
        struct error err;
        (void)snprintf(text, sizeof text, "%s%s", HEAD, CASES[i].text);
        if (schema_version_open(1, bytes_of_str(text), &v, &err) != ERR_OK)
            fail_msg("%sgave: %s", CASES[i].text, err.msg);
        if (v->config->schema.least_rules != CASES[i].rules)
            fail_msg("%sneeds rules %u", CASES[i].text, v->config->schema.least_rules);
        schema_version_drop(v);
    }
}

static void test_conditions_hold_as_written(void **state)
{
    (void)state;
    struct schema_version *v =
        stored(WHERE("sku not in (z, 'a, b', 茶) and amount>=9.5 and shop = and"));
    const struct earn_test *t = v->config->schema.events[0].earn[0].where;
    assert_true(t[0].is_of_line && t[1].is_of_line && !t[2].is_of_line);
    assert_true(t[0].passes_missing && !t[1].passes_missing && !t[2].passes_missing);
    assert_true(earn_test_text(&t[0], bytes_of_str("a")));
    assert_false(earn_test_text(&t[0], bytes_of_str("z")));
    assert_false(earn_test_text(&t[0], bytes_of_str("a, b")));
    assert_false(earn_test_text(&t[0], bytes_of_str("茶")));
    assert_true(earn_test_number(&t[1], 9500000));
    assert_false(earn_test_number(&t[1], 9499999));
    assert_true(earn_test_text(&t[2], bytes_of_str("and")));
    schema_version_drop(v);
}

static void test_a_damaged_schema_is_refused_or_can_be_stored(void **state)
{
    (void)state;
    static const char SOUND[] =
        ORDER("key: [shop, no], key_default: {shop: a}, charges: [post], earn: [{counter: growth, "
              "from: 2025-01-01, of: line.amount, rate: 2, level: [gold], where: \"sku in (a, 'b') "
              "and post < 3\"}]");
    static const char SIGNS[] = " ,'[a";
    for (size_t at = strlen("events:"); at + 2 < sizeof SOUND; at++) {
        for (const char *sign = SIGNS; *sign; sign++) {
            char text[sizeof SOUND];
            struct cluster_config *c = NULL;
            struct error err;
            memcpy(text, SOUND, sizeof SOUND);
            text[at] = *sign;
            if (cluster_config_parse("t.yml", bytes_of_str(file_with(text)), &c, &err) == ERR_OK)
                schema_version_drop(stored(text));
            else
                assert_int_equal(err.code, ERR_CONFIG);
            cluster_config_close(c);
        }
    }
}

static void test_reversals_count_towards_no_limit(void **state)
{
    (void)state;
    enum { MOST = 256 };
    static char text[MOST * 160] = "timezone: UTC\nidentities: [{name: a, limit: 1}]\nevents:\n";
    struct schema_version *v = NULL;
    struct error err;
    for (int i = 0; i < MOST; i++)
        (void)sprintf(
            text + strlen(text),
            "  e%0*d: {key: k, fields: {k: text, amount: money}, metrics: [count], keep_days: 9}\n",
            i ? 1 : NAME_MAX_LEN - 1, i);
    assert_int_equal(schema_version_open(1, bytes_of_str(text), &v, &err), ERR_OK);
    const struct schema *s = schema_version_schema(v);
    const struct schema_event *e = schema_event_by_name(s, bytes_of_str("e7.void"));
    assert_int_equal(s->n_events, 3 * MOST - 2);
    assert_ptr_equal(e, schema_event_by_id(s, schema_reversal_id(s->events[7].id, REVERSAL_VOID)));
    assert_true(e && e->parent == s->events[7].id && e->fields[0].summed);
    assert_null(schema_event_by_name(s, bytes_of_str("e7.void.refund")));
    schema_version_drop(v);
}

static void test_keys_are_equal_only_if_their_parts_are(void **state)
{
    (void)state;
    static const char *const PARTS[] = {"a", "b", "ab", "aa"};
    enum { N = 4 * 4 * 4 };
    struct schema_version *v =
        stored(ORDER("key: [shop, till, no], key_default: {shop: a, till: a}"));
    const struct schema_event *e = v->config->schema.events;
    uint8_t rooms[N][RECORD_KEY_MAX], wide[RECORD_KEY_MAX] = {0};
    struct bytes keys[N], scopes[2];
    for (size_t i = 0; i < N; i++) {
        struct bytes number = bytes_of_str(PARTS[i % 4]);
        scopes[0] = bytes_of_str(PARTS[i / 16]);
        scopes[1] = bytes_of_str(PARTS[i / 4 % 4]);
        keys[i] = schema_key_join(e, scopes, number, rooms[i]);
        assert_true(bytes_equal(schema_key_number(keys[i]), number));
        assert_int_equal(bytes_equal(keys[i], number), i < 4);
        for (size_t k = 0; k < i; k++)
            assert_false(bytes_equal(keys[i], keys[k]));
    }
    assert_true(bytes_equal(keys[4], bytes_of_str("b\037a"))); /* as under `key: [till, no]` */
    assert_int_equal(schema_key_join(e, scopes, keys[4], rooms[0]).len, 0);
    assert_int_equal(schema_key_join(e, scopes, bytes_of(wide, 94), rooms[0]).len, 100);
    assert_int_equal(schema_key_join(e, scopes, bytes_of(wide, 95), rooms[0]).len, 0);
    schema_version_drop(v);
}

struct change {
    const char *was, *now, *text;
    enum schema_effect effect;
    int n_told;
};

static void expect_change(void *ctx, const struct schema_change *c)
{
    struct change *wanted = ctx;
    if (c->effect != wanted->effect || !strstr(c->text, wanted->text))
        fail_msg("%sgave: %s", wanted->now, c->text);
    wanted->n_told++;
}

static void test_each_change_is_told_once(void **state)
{
    (void)state;
#define GROWN ORDER("key: [shop, no], key_default: {shop: a}")
    struct change cases[] = {
        {ORDER(""), ORDER("key: [shop, no]"), "can be corrected", SCHEMA_CHANGES, 0},
        {ORDER("key: no"), GROWN, "another shop counts again", SCHEMA_CHANGES, 0},
        {GROWN, ORDER("key: [till, shop, no], key_default: {shop: a, till: b}"), "gains till",
         SCHEMA_CHANGES, 0},
        {GROWN, ORDER("key: [shop, till, no], key_default: {shop: a, till: b}"), "only gain",
         SCHEMA_REFUSED, 0},
        {GROWN, ORDER("key: [shop, no], key_default: {shop: b}"), "only gain", SCHEMA_REFUSED, 0},
        {GROWN, ORDER("key: no"), "only gain", SCHEMA_REFUSED, 0},
        {ORDER("key: no"), ORDER("key: [shop, no]"), "only gain", SCHEMA_REFUSED, 0},
        {ORDER("key: [shop, no]"), GROWN, "only gain", SCHEMA_REFUSED, 0},
        {ORDER("key: no"), RULE("gives: 1"), "import --earn-again", SCHEMA_CHANGES, 0},
        {RULE("gives: 1"), ORDER("key: no"), "records keep these points", SCHEMA_CHANGES, 0},
        {RULE("gives: 1"), RULE("gives: 1, until: 2025-03-01"), "until 2025-03-01 had another end",
         SCHEMA_CHANGES, 0},
        {ORDER(""), ORDER("charges: [post]"), "post is a charge", SCHEMA_CHANGES, 0},
        {TRAIT("type: date"), TRAIT("type: date, birthday: true"), "lunar", SCHEMA_CHANGES, 0},
        {TRAIT("type: date, birthday: true"), TRAIT("type: date"), "cannot go", SCHEMA_REFUSED, 0},
        {TRAIT("type: counter, pending_days: 3"), TRAIT("type: counter"), "at once", SCHEMA_CHANGES,
         0},
        {"consents: {ads: [a, b]}\n", "consents: {ads: [b]}\n", "ads.a goes", SCHEMA_REMOVES, 0},
        {"consents: {ads: []}\n", "consents: {ads: [b]}\n", "yes to ads covers it", SCHEMA_CHANGES,
         0},
    };
    for (size_t i = 0; i < COUNT(cases); i++) {
        struct schema_version *was = stored(cases[i].was), *now = stored(cases[i].now);
        schema_compare(was->config, now->config, expect_change, &cases[i]);
        schema_compare(now->config, now->config, expect_change, &cases[i]);
        assert_int_equal(cases[i].n_told, 1);
        schema_version_drop(was);
        schema_version_drop(now);
    }
}

static void test_an_outline_has_no_values_of_rules(void **state)
{
    (void)state;
    struct buf out = {0};
    assert_true(cluster_outline(
        bytes_of_str(ORDER("key_default: {shop: secret}, earn: [{counter: growth, where: secret, "
                           "level: [secret]}]") "consents: {ads: [sms]}\n"),
        &out));
    buf_put_u8(&out, 0);
    assert_null(strstr((char *)out.data, "secret"));
    assert_non_null(strstr((char *)out.data, "counter: growth"));
    assert_non_null(strstr((char *)out.data, "ads: [sms]"));
    buf_free(&out);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(test_mistakes_are_named),
        cmocka_unit_test(test_each_new_key_needs_the_rules),
        cmocka_unit_test(test_a_number_among_the_charges_is_money),
        cmocka_unit_test(test_later_keys_need_later_rules),
        cmocka_unit_test(test_conditions_hold_as_written),
        cmocka_unit_test(test_a_damaged_schema_is_refused_or_can_be_stored),
        cmocka_unit_test(test_reversals_count_towards_no_limit),
        cmocka_unit_test(test_keys_are_equal_only_if_their_parts_are),
        cmocka_unit_test(test_each_change_is_told_once),
        cmocka_unit_test(test_an_outline_has_no_values_of_rules),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}

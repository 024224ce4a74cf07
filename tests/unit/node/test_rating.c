/* `rated`: each case of the manual, and what each operation does to a rated order. */
#include "rated_rig.h"

#include <cluster/former_steps.h>
#include <cluster/rules.h>
#include <cluster/schema_change.h>
#include <cluster/schema_version.h>
#include <oneid/v1/client.pb-c.h>
#include <proto/doubt.h>

#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdio.h>

#include <cmocka.h>

#define RULE(rest) "    - {from: 2024-01-01, counter: " rest "}\n"
#define SCHEMA_OF(gold, rated, rules)                                                              \
    "traits:\n"                                                                                    \
    "  - {name: points, type: counter, min: 0, ledger: true}\n"                                    \
    "  - {name: spend_year, type: counter, ledger: true, expires: {months: 12, at: month_end}}\n"  \
    "  - {name: plus_card, type: counter, expires: {months: 12}}\n"                                \
    "  - {name: guide, type: enum}\n"                                                              \
    "  - {name: city, type: enum}\n"                                                               \
    "  - {name: birth, type: date}\n"                                                              \
    "  - {name: given, type: enum}\n"                                                              \
    "  - {name: given_until, type: date}\n"                                                        \
    "levels: {by: spend_year, steps: {silver: 1000, gold: " gold "}, keep: true,\n"                \
    "  given: {level: given, until: given_until}, paid: {plus: plus_card}}\n"                      \
    "events:\n"                                                                                    \
    "  order:\n"                                                                                   \
    "    key: no\n"                                                                                \
    "    keep_days: 1000\n"                                                                        \
    "    metrics: [count, sum(amount)]\n"                                                          \
    "    fields: {no: text, amount: number, shipping: money, guide: enum}\n"                       \
    "    charges: [shipping]\n"                                                                    \
    "    lines: {sku: enum, qty: number, amount: number}\n"                                        \
    "    carry: [guide]\n"                                                                         \
    "    inherit: {fields: {guide: guide}, from: 2024-01-01}\n"                                    \
    "    " rated "\n"                                                                              \
    "    earn:\n" RULE("points, of: amount, rate: 1") RULE("spend_year, of: amount, rate: 1")      \
        RULE("points, of: amount, rate: 1, level: [gold, plus]")                                   \
            RULE("plus_card, of: line.qty, rate: 1, where: sku = PLUS") rules
#define RATED_FROM(day) "rated: {from: " day "}"
#define SCHEMA(rules) SCHEMA_OF("5000", RATED_FROM("2024-01-01"), rules)
#define FIRST RULE("points, gives: 500, first: true")
#define BIRTHDAY RULE("points, gives: 70, birthday: {of: birth, in: month, once: year}")
#define PLUS "amount=99 | sku=PLUS qty=1 amount=99"

#define assert_orders(person, text) assert_string_equal(rated_orders(w, person, "points"), text)
#define assert_quiet(...) assert_int_equal(RATED(__VA_ARGS__), 0)

static struct world *begin(void **state, const char *schema)
{
    rated_setup(state, schema, "2027-03-10");
    return *state;
}

static void end(struct world *w)
{
    world_check(w);
    world_replay(w);
}

/* --- the schema --- */

static void test_mistakes_are_named(void **state)
{
#define PLAIN(by, order)                                                                           \
    "timezone: UTC\nidentities: [{name: m, limit: 1}]\n"                                           \
    "traits: [{name: by, " by "}]\nlevels: {by: by, steps: {gold: 1}}\n"                           \
    "events: {order: {keep_days: 9, metrics: [count], fields: {no: text}, " order "}}"
    static const char *const CASES[][2] = {
        {PLAIN("type: counter, ledger: true", "history_days: 9, rated: {from: 2027-01-01}"),
         "expected a 'key'"},
        {PLAIN("type: counter, ledger: false", "key: no, rated: {from: 2027-01-01}"),
         "'ledger: true'"},
        {PLAIN("type: number, merge: max", "key: no, rated: {from: 2027-01-01}"), "'ledger: true'"},
        {PLAIN("type: counter, ledger: true, pending_days: 7",
               "key: no, rated: {from: 2027-01-01}"),
         "'pending_days'"},
        {PLAIN("type: counter, ledger: true", "key: no, rated: true"), "a mapping"},
        {PLAIN("type: counter, ledger: true", "key: no, rated: {}"), "from"},
        {PLAIN("type: counter, ledger: true", "key: no, rated: {from: now}"), "YYYY-MM-DD"}};
    (void)state;
    for (size_t i = 0; i < sizeof CASES / sizeof *CASES; i++) {
        struct schema_version *v = NULL;
        struct error err;
        assert_int_equal(schema_version_open(1, bytes_of_str(CASES[i][0]), &v, &err), ERR_CONFIG);
        if (!strstr(err.msg, CASES[i][1]))
            fail_msg("%s", err.msg);
    }
}

static void test_the_key_waits_for_its_rules(void **state)
{
    assert_int_equal(world_setup(state), 0);
    struct command c = {.type = COMMAND_SCHEMA,
                        .content = bytes_of_str(PLAIN("type: counter, ledger: true",
                                                      "key: no, rated: {from: 2027-01-01}")),
                        .rules = RULES_ACCOUNT - 1};
    assert_int_equal(world_run_at(*state, 0, &c).error, ERR_CONFLICT);
    c.rules = RULES_ACCOUNT;
    assert_int_equal(world_run_at(*state, 0, &c).status, REPLY_OK);
}

static void add_text(void *told, const struct schema_change *change)
{
    buf_put(told, change->text, strlen(change->text));
}

static void test_changes_are_told(void **state)
{
#define WHOLE(gold, rated)                                                                         \
    "timezone: UTC\nidentities: [{name: m, limit: 1}]\n" SCHEMA_OF(gold, rated, "")
    static const char *const CASES[][3] = {
        {WHOLE("5000", ""), WHOLE("5000", RATED_FROM("2027-01-01")), "of 2027-01-01 or later"},
        {WHOLE("5000", RATED_FROM("2027-01-01")), WHOLE("5000", ""), "rated once"},
        {WHOLE("5000", RATED_FROM("2027-01-01")), WHOLE("5000", RATED_FROM("2027-02-01")),
         "before 2027-02-01 keep"},
        {WHOLE("5000", RATED_FROM("2027-01-01")), WHOLE("4000", RATED_FROM("2027-01-01")),
         "by the former steps"}};
    (void)state;
    for (size_t i = 0; i < sizeof CASES / sizeof *CASES; i++) {
        struct schema_version *was = NULL, *now = NULL;
        struct buf told = {0};
        struct error err;
        assert_int_equal(schema_version_open(1, bytes_of_str(CASES[i][0]), &was, &err), ERR_OK);
        assert_int_equal(schema_version_open(2, bytes_of_str(CASES[i][1]), &now, &err), ERR_OK);
        schema_compare(was->config, now->config, add_text, &told);
        buf_put_u8(&told, 0);
        assert_non_null(strstr((const char *)told.data, CASES[i][2]));
        buf_free(&told);
        schema_version_drop(was);
        schema_version_drop(now);
    }
}

static void test_only_new_orders_from_the_day_on_are_rated(void **state)
{
    struct world *w = begin(state, SCHEMA_OF("5000", "", ""));
    RATED("1 at=2026-01-01T10:00:00 guide=g1");
    RATED("1 at=2027-03-05T10:00:00 | no=OLD amount=100");
    rated_apply(w, SCHEMA_OF("5000", RATED_FROM("2027-03-03"), ""));
    RATED("1 at=2027-03-02T10:00:00 | no=EARLY amount=100");
    RATED("1 at=2027-03-04T10:00:00 | no=A amount=100");
    RATED("1 at=2027-03-08T10:00:00 | no=B amount=100");
    RATED("1 at=2027-03-05T10:00:00 | no=OLD amount=200");
    RATED("1 at=2027-03-01T10:00:00 spend_year=5000");
    assert_orders(1, "EARLY:100:g1 A:200:g1 OLD:200:g1 B:200:g1");
    rated_apply(w, SCHEMA_OF("5000", RATED_FROM("2027-03-06"), ""));
    RATED("1 at=2027-03-01T11:00:00 spend_year=-5000");
    assert_orders(1, "EARLY:100:g1 A:200:g1 OLD:200:g1 B:100:g1");
    rated_apply(w, SCHEMA_OF("5000", "", ""));
    RATED("1 at=2027-03-01T12:00:00 spend_year=5000");
    assert_orders(1, "EARLY:100:g1 A:200:g1 OLD:200:g1 B:100:g1");
    end(w);
}

static void test_an_order_has_the_thresholds_of_its_day(void **state)
{
    struct world *w = begin(state, SCHEMA(""));
    for (unsigned person = 1; person <= WORLD_SHARDS; person++)
        RATED("%u at=2027-03-05T10:00:00 | no=B amount=100", person);
    rated_apply(w, SCHEMA_OF("9000", RATED_FROM("2024-01-01"), ""));
    rated_apply(w, SCHEMA_OF("4000", RATED_FROM("2024-01-01"), ""));
    rated_go_to(w, "2027-03-12");
    rated_apply(w, SCHEMA_OF("6000", RATED_FROM("2024-01-01"), ""));
    world_reopen(w);
    for (unsigned person = 1; person <= WORLD_SHARDS; person++) {
        RATED("%u at=2027-03-10T10:00:00 | no=C amount=100", person);
        RATED("%u at=2027-03-12T10:00:00 | no=D amount=100", person);
        RATED("%u at=2027-03-01T10:00:00 | no=A amount=4500", person);
        assert_orders(person, "A:4500 B:100 C:200 D:100");
    }
    rated_apply(w, SCHEMA_OF("4000", "", ""));
    rated_apply(w, SCHEMA_OF("4000", RATED_FROM("2024-01-01"), ""));
    RATED("1 at=2027-03-01T10:00:00 | no=A amount=4400");
    assert_orders(1, "A:4400 B:200 C:200 D:200");
    end(w);
}

static void test_former_steps_are_bounded(void **state)
{
    const struct schema_trait by = {.id = 1};
    struct schema_level steps[2] = {{"gold", 0}, {"gold", 1}}, found[SCHEMA_LEVELS_MAX];
    struct schema was = {.has_rated = true, .level_by = &by, .levels = steps, .n_levels = 1};
    struct schema now = was;
    struct buf list = {0};
    (void)state;
    now.levels = steps + 1;
    for (int32_t day = 1; day <= FORMER_STEPS_MAX + 1; day++, steps[1].at_least++) {
        struct buf next = {0};
        former_steps_put(&next, buf_bytes(&list), &was, &now, day);
        buf_free(&list);
        list = next;
        steps[0] = steps[1];
    }
    assert_int_equal(former_steps_on(buf_bytes(&list), 0, found), 1);
    assert_int_equal(found->at_least, 1);
    assert_int_equal(former_steps_on(buf_bytes(&list), FORMER_STEPS_MAX + 1, found), 0);
    assert_true(former_steps_check(buf_bytes(&list)));
    assert_false(former_steps_check(bytes_of(list.data, list.len - 1)));
    buf_free(&list);
}

/* --- levels --- */

static void test_yesterdays_order_gets_yesterdays_level(void **state)
{
    struct world *w = begin(state, SCHEMA(""));
    RATED("1 at=2026-12-01T10:00:00 given=gold given_until=2027-03-09");
    RATED("2 at=2026-03-09T10:00:00 | no=P " PLUS);
    RATED("3 given=gold given_until=2027-06-18");
    RATED("4 at=2026-03-20T10:00:00 | no=P amount=5000");
    for (unsigned person = 1; person <= 3; person++)
        assert_quiet("%u at=2027-03-09T10:00:00 | no=A amount=1000", person);
    assert_int_equal(balance(w, 1), 2000);
    assert_int_equal(balance(w, 2), 2099);
    assert_int_equal(balance(w, 3), 1000);
    rated_go_to(w, "2027-04-01");
    assert_quiet("4 at=2027-03-31T10:00:00 | no=A amount=1000");
    assert_orders(4, "P:5000 A:2000");
    end(w);
}

static void test_a_bonus_goes_with_its_level(void **state)
{
    struct world *w = begin(state, SCHEMA(""));
    RATED("1 | no=A " PLUS);
    RATED("1 | no=B amount=3000");
    RATED("2 | no=A amount=5000");
    RATED("2 | no=B amount=3000");
    assert_int_equal(balance(w, 1), 6099);
    RATED("1 | no=A refund=R");
    RATED("2 | no=A void=true");
    assert_int_equal(balance(w, 1), 3000);
    assert_string_equal(entries(w, 2), "A:5000, A (void):-5000, B:6000, B (rated again):-3000");
    end(w);
}

static void test_late_orders_raise_no_doubt(void **state)
{
    struct world *w = begin(state, SCHEMA(""));
    assert_quiet("1 at=2027-03-09T10:00:00 guide=g2");
    assert_quiet("1 at=2027-03-08T10:00:00 | no=C amount=100");
    assert_quiet("1 at=2027-03-04T10:00:00 | no=B amount=6000");
    assert_quiet("1 at=2027-03-02T10:00:00 | no=A amount=100");
    assert_quiet("1 at=2027-03-01T10:00:00 given=gold");
    assert_orders(1, "A:200 B:12000 C:200");
    end(w);
}

static void test_an_order_that_moves_takes_its_effect_along(void **state)
{
    struct world *w = begin(state, SCHEMA(FIRST));
    RATED("1 at=2027-03-02T10:00:00 | no=A amount=5000 updated=1");
    RATED("1 at=2027-03-04T10:00:00 | no=B amount=100");
    assert_orders(1, "A:5500 B:200");
    RATED("1 at=2027-03-06T10:00:00 | no=A amount=5000 updated=2 corrects=1");
    assert_orders(1, "B:600 A:5000");
    RATED("1 at=2027-03-03T10:00:00 | no=A amount=5000 updated=3 corrects=1");
    assert_orders(1, "A:5500 B:200");
    end(w);
}

static void test_the_ledger_dates_an_addition(void **state)
{
    struct world *w = begin(state, SCHEMA(""));
    RATED("1 at=2027-03-05T10:00:00 spend_year=5000");
    RATED("2 at=2027-03-05T10:00:00 spend_year=5000 last_day=2027-08-31");
    for (unsigned person = 1; person <= 2; person++) {
        RATED("%u at=2027-03-04T10:00:00 | no=A amount=100", person);
        RATED("%u at=2027-03-06T10:00:00 | no=B amount=100", person);
        assert_orders(person, "A:100 B:200");
        RATED("%u at=2027-03-07T10:00:00 spend_year=-4000", person);
        RATED("%u at=2027-03-03T10:00:00 spend_year=1", person);
        assert_orders(person, "A:100 B:200");
    }
    end(w);
}

static void test_an_addition_from_before_the_key_is_dated_too(void **state)
{
    struct world *w = begin(state, SCHEMA_OF("5000", "", ""));
    RATED("1 at=2027-03-05T10:00:00 spend_year=5000");
    rated_apply(w, SCHEMA(""));
    RATED("1 at=2027-03-04T10:00:00 | no=A amount=100");
    assert_orders(1, "A:100");
}

/* --- bonuses --- */

static void test_the_first_order_is_the_oldest_that_stands(void **state)
{
    struct world *w = begin(state, SCHEMA(FIRST));
    RATED("1 at=2027-03-06T10:00:00 | no=C amount=3");
    RATED("1 at=2027-03-04T10:00:00 | no=B amount=2");
    RATED("2 at=2027-03-02T10:00:00 | no=A amount=1");
    assert_orders(1, "B:502 C:3");
    RATED("1 | no=B void=true");
    assert_orders(1, "C:503");
    RATED("1 2");
    assert_orders(1, "A:501 C:3");
    unlink_people(w, 1, 2);
    assert_orders(1, "C:503");
    assert_orders(2, "A:501");
    end(w);
}

static void test_an_order_from_before_the_key_keeps_its_bonuses_alone(void **state)
{
    struct world *w = begin(state, SCHEMA_OF("5000", "", FIRST BIRTHDAY));
    RATED("1 at=2026-01-01T10:00:00 birth=1990-03-20");
    RATED("1 at=2027-03-06T10:00:00 | no=B amount=2");
    rated_apply(w, SCHEMA(FIRST BIRTHDAY));
    RATED("1 at=2027-03-04T10:00:00 | no=A amount=1");
    assert_orders(1, "A:1 B:572");
}

static void test_the_birthday_bonus_goes_to_the_years_first_order(void **state)
{
    struct world *w = begin(state, SCHEMA(BIRTHDAY));
    RATED("1 at=2027-03-06T10:00:00 | no=C amount=3");
    assert_quiet("1 at=2025-01-01T10:00:00 birth=1990-03-20");
    assert_orders(1, "C:73");
    assert_quiet("1 at=2027-03-04T10:00:00 | no=B amount=2");
    assert_quiet("1 at=2026-03-04T10:00:00 | no=A amount=1");
    assert_quiet("1 at=2027-03-08T10:00:00 | no=D amount=4");
    assert_orders(1, "A:71 B:72 C:3 D:4");
    RATED("1 birth=1990-07-01");
    RATED("1 | no=B void=true");
    assert_orders(1, "A:71 C:73 D:4");
    RATED("2 birth=1990-03-01");
    assert_quiet("2 at=2027-03-04T10:00:00 | no=A amount=1");
    assert_orders(2, "A:71");
    end(w);
}

static void test_an_if_reads_the_values_of_its_time(void **state)
{
    struct world *w = begin(state, SCHEMA(RULE("points, gives: 9, if: city = sh or tag(vip)")));
    RATED("1 at=2027-03-04T10:00:00 | no=A amount=1");
    RATED("1 at=2027-03-08T10:00:00 | no=B amount=1");
    assert_quiet("1 at=2027-03-06T10:00:00 city=sh");
    assert_orders(1, "A:1 B:10");
    RATED("1 city=bj");
    RATED("1 at=2027-03-01T10:00:00 spend_year=1");
    assert_orders(1, "A:1 B:10");
    RATED("2 at=2027-03-04T10:00:00 | no=A amount=1");
    RATED("3 at=2027-03-01T10:00:00 tag=vip");
    RATED("2 3");
    assert_orders(2, "A:10");
    unlink_people(w, 2, 3);
    assert_orders(2, "A:1");
    RATED("4 city=sh");
    RATED("4 city=bj");
    assert_quiet("4 at=2027-03-04T10:00:00 | no=A amount=1");
    assert_orders(4, "A:10");
    RATED("5 at=2027-03-09T10:00:00 city=bj");
    RATED("5 at=2027-03-04T10:00:00 | no=A amount=1");
    RATED("6 at=2027-03-02T10:00:00 city=sh");
    RATED("5 6");
    assert_orders(5, "A:10");
    unlink_people(w, 5, 6);
    assert_orders(5, "A:1");
    end(w);
}

static void test_an_if_keeps_its_answer_beyond_the_history(void **state)
{
    struct world *w = begin(state, SCHEMA(RULE("points, gives: 9, if: city = sh")));
    RATED("1 at=2027-02-01T10:00:00 city=sh");
    RATED("1 at=2027-02-02T10:00:00 | no=A amount=1");
    for (unsigned i = 0; i < 600; i++)
        RATED("1 at=2027-02-03T%02u:%02u:00 city=c%u", i / 60, i % 60, i);
    RATED("1 at=2027-01-01T10:00:00 spend_year=1");
    assert_orders(1, "A:10");
    assert_quiet("1 at=2027-02-03T09:50:30 | no=B amount=1");
    assert_int_equal(RATED("1 at=2027-02-01T12:00:00 | no=C amount=1"), doubt_bit(DOUBT_LATE));
    assert_orders(1, "C:1 A:10 B:1");
    end(w);
}

/* --- guides --- */

static void test_an_order_has_the_guide_of_its_time(void **state)
{
    struct world *w = begin(state, SCHEMA(""));
    RATED("1 at=2027-03-07T10:00:00 guide=g3");
    for (int day = 2; day <= 8; day += 2)
        assert_quiet("1 at=2027-03-0%dT10:00:00 | no=N%d amount=1", day, day);
    RATED("1 at=2027-03-03T10:00:00 guide=g1");
    RATED("1 at=2027-03-05T10:00:00 guide=");
    assert_orders(1, "N2:1 N4:1:g1 N6:1 N8:1:g3");
    assert_int_equal(count(w, "sum(order.amount where guide = \"g1\") = 1"), 1);
    end(w);
}

static void test_a_named_guide_stays(void **state)
{
    struct world *w = begin(state, SCHEMA(""));
    RATED("1 at=2027-03-04T10:00:00 | no=A amount=3 updated=3");
    RATED("1 at=2027-03-04T10:00:00 | no=A amount=1 updated=1 guide=g8");
    RATED("1 at=2027-03-04T10:00:00 | no=A amount=2 updated=2 guide=g9");
    RATED("1 at=2027-03-01T10:00:00 guide=g1");
    assert_orders(1, "A:3:g9");
    end(w);
}

static void test_a_closed_month_keeps_its_guides(void **state)
{
    struct world *w = begin(state, SCHEMA(""));
    RATED("1 at=2027-03-04T10:00:00 | no=A amount=100");
    rated_go_to(w, "2027-04-01");
    RATED("1 at=2027-03-01T10:00:00 guide=g1");
    rated_go_to(w, "2027-04-02");
    RATED("1 at=2027-03-02T10:00:00 guide=g2 given=gold");
    RATED("1 at=2027-03-04T10:00:00 | no=A amount=150");
    RATED("1 at=2027-03-05T10:00:00 | no=B amount=1");
    assert_orders(1, "A:300:g1 B:2:g2");
    end(w);
}

static void test_a_value_from_before_the_key_outlives_a_handover(void **state)
{
    struct world *w = begin(state, SCHEMA_OF("5000", "", ""));
    RATED("1 at=2026-01-01T10:00:00 guide=g1");
    RATED("2 at=2026-01-01T10:00:00 guide=g1");
    rated_apply(w, SCHEMA(""));
    RATED("1 guide=g2");
    RATED("3 guide=g3");
    RATED("1 at=2027-03-04T10:00:00 | no=A amount=1");
    RATED("2 at=2027-03-04T10:00:00 | no=A amount=1");
    RATED("2 3");
    assert_orders(1, "A:1:g1");
    assert_orders(2, "A:1:g1");
    end(w);
}

static size_t stored_bytes;

static bool add_row(void *ctx, struct bytes key, struct bytes value)
{
    (void)ctx;
    stored_bytes = key.len + value.len > stored_bytes ? key.len + value.len : stored_bytes;
    return true;
}

static size_t largest_row(struct world *w)
{
    stored_bytes = 0;
    for (unsigned i = 0; i < WORLD_SHARDS; i++)
        store_scan(w->stores[i], bytes_of_str("F"), add_row, NULL);
    return stored_bytes;
}

static void test_the_changes_of_a_trait_are_bounded(void **state)
{
    struct world *w = begin(state, SCHEMA(""));
    for (int i = 0; i < 300; i++)
        RATED("1 guide=g1");
    assert_true(largest_row(w) < 2000);
    for (int i = 0; i < 1500; i++)
        RATED("1 at=2027-03-%02dT%02d:%02d:00 guide=g%d", 1 + i / 1440, i / 60 % 24, i % 60, i % 7);
    assert_true(largest_row(w) < 10000);
    RATED("1 at=2027-03-02T00:10:30 | no=A amount=1");
    assert_orders(1, "A:1:g1");
    end(w);
}

/* --- operations --- */

static int64_t points_that_would_leave(struct world *w, unsigned stays, unsigned leaves)
{
    struct identity ids[] = {id_of(w, stays), id_of(w, leaves)};
    struct command c = {.type = COMMAND_GET, .aspect = ASPECT_UNLINK, .ids = ids, .n_ids = 2};
    struct profile_view *view;
    struct error err;
    c.profile = world_view(w, 0, ids[0])->id;
    const Oneid__V1__Graph *g =
        generated_unpack(&oneid__v1__graph__descriptor, world_run(w, &c).content, &w->arena, &err);
    assert_non_null(g);
    assert_int_equal(profile_decode(bytes_of_binary(g->leaves), &w->arena, &view, &err), ERR_OK);
    return view_counter(view, "points");
}

static void test_a_link_and_an_unlink_rate_both_sides(void **state)
{
    struct world *w = begin(state, SCHEMA(""));
    /* The pairs meet on one shard and on two, with either as the older person. */
    static const unsigned PAIRS[][2] = {{1, 4}, {10, 7}, {2, 3}, {6, 5}};
    for (size_t i = 0; i < sizeof PAIRS / sizeof *PAIRS; i++) {
        unsigned member = PAIRS[i][0], account = PAIRS[i][1];
        RATED("%u", member < account ? member : account);
        RATED("%u at=2026-12-01T10:00:00 guide=g1 given=gold", member);
        RATED("%u | no=A amount=1000", account);
        assert_quiet("%u %u", member, account);
        assert_orders(member, "A:2000:g1");
        world_check(w);
        assert_int_equal(points_that_would_leave(w, member, account), 1000);
        unlink_people(w, member, account);
        assert_orders(account, "A:1000");
        assert_string_equal(entries(w, account), "A:1000");
    }
    end(w);
}

static void test_an_undo_rates_what_is_left(void **state)
{
    struct world *w = begin(state, SCHEMA(FIRST));
    RATED("1 at=2027-03-01T10:00:00 guide=g1");
    RATED("1 at=2027-03-08T10:00:00 | no=B amount=100");
    uint32_t import = import_begin(w, 7);
    rated_send(w, import, "1 at=2027-03-02T10:00:00 guide=g2 spend_year=3000");
    rated_send(w, import, "1 at=2027-03-04T10:00:00 | no=A amount=3000");
    assert_orders(1, "A:3500:g2 B:200:g2");
    Oneid__V1__UndoFigures figures = import_preview(w, import);
    assert_int_equal(preview_amount(&figures, "points", ""), 3700 - 600);
    import_undo(w, import);
    assert_orders(1, "B:600:g1");
    end(w);
}

static void test_an_undo_takes_its_guide_out_of_a_closed_month(void **state)
{
    struct world *w = begin(state, SCHEMA(""));
    RATED("1 at=2027-03-01T10:00:00 guide=g1");
    RATED("1 at=2027-03-02T10:00:00 | no=A amount=1");
    RATED("1 at=2027-03-08T10:00:00 | no=B amount=2");
    rated_go_to(w, "2027-03-30");
    uint32_t import = import_begin(w, 7);
    rated_send(w, import, "1 at=2027-03-05T10:00:00 guide=g2");
    rated_go_to(w, "2027-04-02");
    RATED("1 at=2027-03-01T12:00:00 guide=g3");
    assert_orders(1, "A:1:g1 B:2:g2");
    import_undo(w, import);
    assert_orders(1, "A:1:g1 B:2:g3");
    end(w);
}

static void test_all_goods_back_return_the_spend(void **state)
{
    struct world *w = begin(state, SCHEMA(""));
    RATED("1 points=1000");
    RATED("1 spend=1000 | no=A amount=180 shipping=10 | sku=T amount=100 | sku=F amount=70");
    assert_quiet("1 | no=A refund=R1 | sku=T");
    assert_int_equal(balance(w, 1), 70 + 588);
    assert_quiet("1 | no=A refund=R2 | sku=F");
    assert_int_equal(balance(w, 1), 1000);
    end(w);
}

/* --- former answers --- */

static void test_a_statement_has_one_new_rating_a_month(void **state)
{
    struct world *w = begin(state, SCHEMA(FIRST));
    RATED("1 at=2027-03-08T10:00:00 | no=B amount=100");
    RATED("1 at=2027-03-02T10:00:00 given=gold");
    RATED("1 at=2027-03-01T10:00:00 | no=A amount=1");
    assert_string_equal(entries(w, 1), "A:501, B:600, B (rated again):-400");
    rated_go_to(w, "2027-04-05");
    RATED("1 | no=A void=true");
    RATED("1 | no=B refund=R amount=10");
    assert_string_equal(entries(w, 1), "A:501, A (void):-501, B:600, B (refund):-10, "
                                       "B (rated again):-410, B (rated again):500");
    end(w);
}

static void test_a_backfill_keeps_no_former_answers(void **state)
{
    struct world *w = begin(state, SCHEMA(""));
    RATED("1 backfill=1 at=2026-03-08T10:00:00 | no=B amount=100");
    RATED("1 backfill=1 at=2026-03-01T10:00:00 | no=A amount=5000");
    assert_string_equal(entries(w, 1), "A:5000, B:200");
}

/* --- the limit --- */

static void test_the_round_of_expiry_makes_a_long_walk(void **state)
{
    struct world *w = begin(state, SCHEMA(""));
    for (unsigned person = 1; person <= 2; person++) {
        for (unsigned i = 0; i < 255 + person; i++)
            RATED("%u at=2027-03-05T%02u:%02u:00 | no=N%u amount=1", person, i / 60, i % 60, i);
    }
    assert_quiet("1 at=2027-03-01T10:00:00 | no=A amount=5000");
    assert_int_equal(balance(w, 1), 5000 + 2 * 256);
    assert_int_equal(RATED("2 at=2027-03-02T10:00:00 | no=A amount=5000"), doubt_bit(DOUBT_LATE));
    assert_int_equal(RATED("2 at=2027-03-01T10:00:00 given=gold"), doubt_bit(DOUBT_LATE));
    assert_int_equal(balance(w, 2), 5000 + 257);
    world_check(w);
    world_reopen(w);
    pass_days(w, 8);
    assert_int_equal(balance(w, 2), 2 * (5000 + 257));
    assert_int_equal(count(w, "points = 10514"), 1);
    end(w);
}

#define TEST(name) cmocka_unit_test_teardown(name, rated_teardown)

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(test_mistakes_are_named),
        TEST(test_the_key_waits_for_its_rules),
        cmocka_unit_test(test_changes_are_told),
        TEST(test_only_new_orders_from_the_day_on_are_rated),
        TEST(test_an_order_has_the_thresholds_of_its_day),
        cmocka_unit_test(test_former_steps_are_bounded),
        TEST(test_yesterdays_order_gets_yesterdays_level),
        TEST(test_a_bonus_goes_with_its_level),
        TEST(test_late_orders_raise_no_doubt),
        TEST(test_an_order_that_moves_takes_its_effect_along),
        TEST(test_the_ledger_dates_an_addition),
        TEST(test_an_addition_from_before_the_key_is_dated_too),
        TEST(test_the_first_order_is_the_oldest_that_stands),
        TEST(test_an_order_from_before_the_key_keeps_its_bonuses_alone),
        TEST(test_the_birthday_bonus_goes_to_the_years_first_order),
        TEST(test_an_if_reads_the_values_of_its_time),
        TEST(test_an_if_keeps_its_answer_beyond_the_history),
        TEST(test_an_order_has_the_guide_of_its_time),
        TEST(test_a_named_guide_stays),
        TEST(test_a_closed_month_keeps_its_guides),
        TEST(test_a_value_from_before_the_key_outlives_a_handover),
        TEST(test_the_changes_of_a_trait_are_bounded),
        TEST(test_a_link_and_an_unlink_rate_both_sides),
        TEST(test_an_undo_rates_what_is_left),
        TEST(test_an_undo_takes_its_guide_out_of_a_closed_month),
        TEST(test_all_goods_back_return_the_spend),
        TEST(test_a_statement_has_one_new_rating_a_month),
        TEST(test_a_backfill_keeps_no_former_answers),
        TEST(test_the_round_of_expiry_makes_a_long_walk),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}

/* The versions that a router makes of orders: their keys, marks and earning terms. */
#include <prepare/prepare.h>

#include <base/rng.h>
#include <cluster/schema_version.h>
#include <proto/earning.h>

#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>

#include <cmocka.h>

#include <stdio.h>

#define SCHEMA(of_order)                                                                           \
    "timezone: UTC\ncurrency: CNY\nrates: {USD: 7}\nidentities: [{name: member, limit: 1}]\n"      \
    "traits: [{name: points, type: counter}, {name: growth, type: counter}]\n"                     \
    "levels: {by: growth, steps: {gold: 100}}\nevents:\n"                                          \
    "  trade: {key: no, fields: {no: text, exchange: enum, seq: number}, metrics: [count], "       \
    "keep_days: 9}\n"                                                                              \
    "  order: {fields: {no: text, shop: enum, amount: money, post: money}, metrics: [count], "     \
    "keep_days: 9, lines: {sku: enum, qty: number, amount: money}, " of_order "}\n"
static const char EARNING[] =
    SCHEMA("key: [shop, no], key_default: {shop: main}, charges: [post], earn: ["
           "{counter: points, of: amount, rate: 1, from: 2025-01-01},"
           "{counter: growth, of: line.amount, rate: 0.1, from: 2025-01-01, where: sku = milk and "
           "shop = main},"
           "{counter: points, of: amount, rate: 0.5, from: 2025-11-02, until: 2025-11-03},"
           "{counter: points, gives: 7, from: 2025-01-01, where: amount >= 500},"
           "{counter: points, gives: 9, from: 2025-12-01, level: [gold]}]");

static struct schema_version *schema;
static struct prepare_rules rules;
static struct arena arena;

static void use(const char *text)
{
    struct error err;
    schema_version_drop(schema);
    if (schema_version_open(1, bytes_of_str(text), &schema, &err) != ERR_OK)
        fail_msg("%s", err.msg);
    rules =
        (struct prepare_rules){.schema = schema_version_schema(schema),
                               .now_ms = (msec_t)clock_day_of_date(2025, 12, 20) * MSEC_PER_DAY};
}

/* "a=1 b=x", up to a | or the end. */
static struct named_value *values_of(const char *text, size_t *n)
{
    struct named_value *v = arena_alloc(&arena, 8 * sizeof *v);
    for (*n = 0; text += strspn(text, " "), *text && *text != '|'; text += strcspn(text, " ")) {
        size_t name = strcspn(text, "=");
        v[(*n)++] =
            (struct named_value){.name = bytes_of(text, name),
                                 .type = VALUE_TEXT,
                                 .text = bytes_of(text + name + 1, strcspn(text, " ") - name - 1)};
    }
    return v;
}

/* Each | begins a line. */
static struct event_message order(const char *text)
{
    static struct named_identity id;
    id = (struct named_identity){bytes_of_str("member"), bytes_of_str("m17")};
    struct event_message e = {.message_id = bytes_of_str("x1"),
                              .ids = &id,
                              .n_ids = 1,
                              .event = bytes_of_str("order"),
                              .lines = arena_alloc(&arena, 32 * sizeof *e.lines)};
    e.fields = values_of(text, &e.n_fields);
    for (; (text = strchr(text, '|')); e.n_lines++)
        e.lines[e.n_lines].fields = values_of(++text, &e.lines[e.n_lines].n_fields);
    return e;
}

struct prepared {
    struct saga_ingest in;
    struct record_message record;
    uint32_t n_ignored;
};

static struct prepared prepared(struct event_message e)
{
    struct prepared p;
    struct error err;
    if (prepare_event(&e, &rules, &arena, &p.in, &p.n_ignored, &err) != ERR_OK)
        fail_msg("%s", err.msg);
    assert_true(record_message_decode(p.in.record, &p.record));
    return p;
}

static void expect_refusal(struct event_message e, const char *why)
{
    struct prepared p;
    struct error err = {0};
    if (prepare_event(&e, &rules, &arena, &p.in, &p.n_ignored, &err) == ERR_OK ||
        !strstr(err.msg, why))
        fail_msg("not '%s': %s", why, err.msg);
}

static int64_t gain(struct event_message e, const char *counter, int32_t day)
{
    struct version v = prepared(e).record.version;
    struct record_counter c;
    size_t place = 0;
    for (struct reader r = reader_of(v.counters); record_counter_next(&r, &c); place++) {
        if (c.id == name_id_of(NAME_TRAIT, bytes_of_str(counter)) && !c.is_spent)
            return c.is_earned ? earning_of_version(&v, place, day, &arena) : c.amount;
    }
    return 0;
}

/* Dated records, undated ones and plain events, against sums of cents. */
static void test_random_orders_earn_by_the_rules(void **state)
{
    (void)state;
    struct rng r = rng_of_seed(63);
    use(EARNING);
    for (int i = 0; i < 1500; i++) {
        static const char *const SHOPS[] = {"", "main", "outlet"};
        int shop = (int)rng_below(&r, 3), mday = 1 + (int)rng_below(&r, 4),
            post = (int)rng_below(&r, 20);
        int64_t rate = rng_below(&r, 2) ? 7 : 1, goods = 0, milk = 0;
        char text[1024];
        int len = sprintf(text, "no=%s shop=%s post=%d currency=%s", i % 3 ? "A1" : "", SHOPS[shop],
                          post, rate == 7 ? "USD" : "CNY");
        for (uint64_t n = 1 + rng_below(&r, 20); n > 0; n--) {
            int cents = (int)rng_below(&r, 6000);
            bool is_milk = rng_below(&r, 2);
            len += sprintf(text + len, " | sku=%s amount=%d.%02d", is_milk ? "milk" : "tea",
                           cents / 100, cents % 100);
            goods += cents * rate;
            milk += is_milk && shop < 2 ? cents * rate : 0;
        }
        struct event_message e = order(text);
        int32_t day = clock_day_of_date(2025, 11, mday);
        e.ts = i % 3 == 2 ? 0 : (msec_t)day * MSEC_PER_DAY;
        e.spends = values_of(i % 2 ? "points=3 growth=4" : "", &e.n_spends);
        assert_int_equal(gain(e, "points", day), goods * (mday == 2 || mday == 3 ? 3 : 2) / 200 +
                                                     (goods + rate * post * 100 >= 50000 ? 7 : 0));
        assert_int_equal(gain(e, "growth", day), milk / 1000);
    }
}

static void test_own_numbers_and_public_sources_earn_nothing(void **state)
{
    (void)state;
    int32_t day = clock_day_of_date(2025, 12, 20);
    use(EARNING);
    for (int is_plain = 0; is_plain < 2; is_plain++) {
        struct event_message e =
            order(is_plain ? "| sku=milk amount=90" : "no=A1 | sku=milk amount=90");
        assert_int_equal(prepared(e).n_ignored, is_plain); /* the rule by level */
        e.counters = values_of("points=0 growth=", &e.n_counters);
        assert_int_equal(gain(e, "points", day), 0);
        assert_int_equal(gain(e, "growth", day), 9);
        e.is_public = true;
        assert_int_equal(gain(e, "growth", day), 0);
    }
}

static void test_a_copy_stays_one_under_new_rules_and_a_grown_key(void **state)
{
    (void)state;
    struct event_message e = order("no=A1 amount=95 post=5 | sku=milk amount=90");
    use(SCHEMA("key: no"));
    struct prepared was = prepared(e);
    use(EARNING);
    struct prepared now = prepared(e);
    assert_int_equal(was.in.scope, UINT64_C(0xb05b83e5f957211c)); /* as in logs of rules 17 */
    assert_true(bytes_equal(was.record.key, now.record.key));
    assert_int_equal(was.in.scope, now.in.scope);
}

static void test_a_key_needs_its_parts(void **state)
{
    (void)state;
    use(SCHEMA("key: [shop, no]"));
    assert_true(
        bytes_equal(prepared(order("shop=b no=A1 void=true")).record.key, bytes_of_str("b\037A1")));
    expect_refusal(order("shop= no=A1 amount=5"), "'shop' is a part of the key");
    expect_refusal(order("shop=b\037c no=A1 amount=5"), "U+001F");
    expect_refusal(order("shop=b no=A1 status=sent"), "says nothing");
}

static void test_seq_tells_versions_apart(void **state)
{
    (void)state;
    use(SCHEMA("key: no"));
    uint64_t without = prepared(order("no=A1 amount=5")).in.scope;
    assert_int_equal(prepared(order("no=A1 amount=5 seq=0")).in.scope, without);
    assert_int_not_equal(prepared(order("no=A1 amount=5 seq=1")).in.scope, without);
    assert_int_equal(prepared(order("no=A1 seq=9223372036854775807")).record.version.seq,
                     INT64_MAX);
    assert_int_equal(prepared(order("no=A1 amount=5 seq=9223372036854775808")).n_ignored, 1);
    assert_int_equal(prepared(order("no=A1 amount=5 seq=-1")).n_ignored, 1);
}

static void test_a_declared_field_is_no_mark(void **state)
{
    (void)state;
    use(EARNING);
    struct event_message e = order("no=A1 exchange=NYSE seq=4");
    e.event = bytes_of_str("trade");
    struct version v = prepared(e).record.version;
    assert_true(!v.is_exchange && v.seq == 0);
    assert_int_equal(v.fields.data[0], 2);
}

static void test_an_exchange_must_say_what_moves(void **state)
{
    (void)state;
#define SWAP " | sku=s qty=-1 | sku=m qty=1 amount=20"
    use(EARNING);
    struct event_message e = order("no=A1 exchange=E1" SWAP);
    assert_true(prepared(e).record.version.is_exchange);
    assert_int_equal(prepared(e).n_ignored, 0);
    assert_int_equal(prepared(order("no=A1 refund=R1" SWAP)).n_ignored, 1);
    assert_int_equal(prepared(order("no=A1 refund=R1 | sku=s qty=1 amount=-5")).n_ignored, 0);
    assert_true(prepared(order("no=A1 exchange=E1 void=true")).record.version.flags &
                VERSION_IS_VOID);
    expect_refusal(order("exchange=E1" SWAP), "an exchange needs 'no'");
    expect_refusal(order("no=A1 exchange=true" SWAP), "its id");
    expect_refusal(order("no=A1 exchange=E1 refund=R1" SWAP), "both");
    expect_refusal(order("no=A1 exchange=E1"), "says nothing");
    expect_refusal(order("no=A1 exchange=E1 | sku=m amount=5"), "no line of the exchange leaves");
    expect_refusal(order("no=A1 exchange=E1 | sku=s"), "line 1 of the exchange needs a number");
    expect_refusal(order("no=A1 exchange=E1 | sku=s qty=-1 | sku=m qty=1"), "would be free");
    e.counters = values_of("points=5", &e.n_counters);
    expect_refusal(e, "no 'counters'");
}

static void test_an_undeclared_property_is_no_exchange(void **state)
{
    (void)state;
    static const char *const ORDERS[] = {"no=A1 exchange=SSE amount=5",
                                         "no=A1 exchange=true | amount=5"};
    use(SCHEMA("key: no"));
    for (size_t i = 0; i < sizeof ORDERS / sizeof *ORDERS; i++) {
        struct prepared p = prepared(order(ORDERS[i]));
        assert_int_equal(p.record.version.flags, 0);
        assert_int_equal(p.n_ignored, 1);
    }
}

static void test_an_exchange_with_0_points_keeps_its_terms(void **state)
{
    (void)state;
    use(EARNING);
    struct event_message e = order("no=A1 exchange=E1 | sku=milk qty=-1 | sku=milk amount=20");
    e.counters = values_of("growth=0", &e.n_counters);
    assert_true(prepared(e).record.version.terms.len > 0);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(test_random_orders_earn_by_the_rules),
        cmocka_unit_test(test_own_numbers_and_public_sources_earn_nothing),
        cmocka_unit_test(test_a_copy_stays_one_under_new_rules_and_a_grown_key),
        cmocka_unit_test(test_a_key_needs_its_parts),
        cmocka_unit_test(test_seq_tells_versions_apart),
        cmocka_unit_test(test_a_declared_field_is_no_mark),
        cmocka_unit_test(test_an_exchange_must_say_what_moves),
        cmocka_unit_test(test_an_undeclared_property_is_no_exchange),
        cmocka_unit_test(test_an_exchange_with_0_points_keeps_its_terms),
    };
    (void)clock_set_timezone("UTC");
    int failed = cmocka_run_group_tests(tests, NULL, NULL);
    schema_version_drop(schema);
    arena_close(&arena);
    return failed;
}

/* `inherit`, from the schema to the index. The rig's trait `city` holds the member's guide. */
#include "imports_rig.h"

#include <base/rng.h>
#include <cluster/rules.h>
#include <cluster/schema_version.h>
#include <proto/doubt.h>
#include <proto/records.h>

#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdio.h>

#include <cmocka.h>

enum { SEEDS = 12, STEPS = 40, ORDERS = 6, GUIDES = 3, TEXT_SIZE = 128 };
enum { FROM_AGO = 20 }; /* it is 2026-11-10 */

#define SCHEMA(more)                                                                               \
    "timezone: UTC\n"                                                                              \
    "identities: [{name: order, limit: 1000}]\n"                                                   \
    "traits: [{name: points, type: counter}, {name: city, type: enum}]\n"                          \
    "events: {order: {keep_days: 40, history_days: 40, metrics: [count, sum(amount)],\n"           \
    "  fields: {no: text, amount: number, shipping: money, category: enum, guide: enum,\n"         \
    "           a: enum, b: enum, c: enum}, charges: [shipping],\n"                                \
    "  lines: {sku: enum, category: enum, qty: number, amount: number},\n  " more "}}\n"
#define INHERIT(fields) "inherit: {from: 2026-10-21, fields: {" fields "}}"

static const char YAML[] =
    "cluster: inherited\n"
    "data: ./data\n"
    "shards: 6\n"
    "security: none\n"
    "replicas: 1\n"
    "nodes: [{id: 1, listen: \"tcp://127.0.0.1:7101\"}]\n"
    "routers: [{id: 1, listen: \"tcp://127.0.0.1:7001\"}]\n" SCHEMA(
        "key: no, spread: paid, carry: [guide], entries: true, "
        "earn: [{counter: points, of: amount, rate: 1, from: 2026-01-01}], " INHERIT(
            "guide: city, a: city, b: city, c: city"));

static int setup(void **state)
{
    return records_setup_from(state, YAML, RULES_NEWEST);
}

#define assert_one(condition) assert_int_equal(count(w, condition), 1)
#define assert_sold(guide, sum) assert_one("sum(order.amount where guide = \"" guide "\") = " sum)
#define LINES "| sku=F category=food qty=1 amount=300 | sku=T category=tea qty=1 amount=100"

/* --- the schema and the format --- */

static void test_mistakes_are_named(void **state)
{
    static const char *const CASES[][2] = {
        {SCHEMA(INHERIT("guide: city")), "expected a 'key'"},
        {SCHEMA("key: [guide, no], " INHERIT("guide: city")), "outside the key"},
        {SCHEMA("key: no, " INHERIT("amount: city")), "a field of type enum"},
        {SCHEMA("key: no, " INHERIT("gide: city")), "a field of type enum"},
        {SCHEMA("key: no, " INHERIT("guide: points")), "a trait of type enum"},
        {SCHEMA("key: no, " INHERIT("guide: town")), "a trait of type enum"},
        {SCHEMA("key: no, inherit: {fields: [guide], from: 2026-01-01}"), "a mapping"},
        {SCHEMA("key: no, inherit: {fields: {guide: city}}"), "from"},
        {SCHEMA("key: no, inherit: {fields: {guide: city}, from: today}"), "YYYY-MM-DD"}};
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
    assert_int_equal(world_setup_with(state, YAML), 0);
    struct world *w = *state;
    struct command c = {
        .type = COMMAND_SCHEMA, .content = w->config->schema_text, .rules = RULES_LOYALTY - 1};
    assert_int_equal(world_run_at(w, 0, &c).error, ERR_CONFLICT);
    c.rules = RULES_LOYALTY;
    assert_int_equal(world_run_at(w, 0, &c).status, REPLY_OK);
}

static void test_only_shards_set_the_part(void **state)
{
    struct record_value guide = {.id = 1, .type = FIELD_ENUM, .text = bytes_of_str("g1")};
    struct record_message sent = {
        .event = 1, .key = bytes_of_str("A"), .version.is_extended = true};
    struct record_message read;
    struct buf part = {0}, message = {0};
    (void)state;
    record_inherited_put(&part, &(struct record_inherited){7, {&guide, 1}});
    for (size_t len = 0; len <= part.len; len++) {
        sent.version.inherited = bytes_of(part.data, len);
        assert_int_equal(version_check(&sent.version), len == 0 || len == part.len);
        buf_reset(&message);
        record_message_encode(&sent, &message);
        assert_int_equal(record_message_decode(buf_bytes(&message), &read), len == 0);
    }
    buf_free(&part);
    buf_free(&message);
}

/* The flags of the extension's parts are used up, so a later format needs this bit. */
static void test_the_bit_for_further_parts_is_refused(void **state)
{
    struct buf out = {0};
    struct version read;
    (void)state;
    version_put(&out, &(struct version){.is_extended = true, .keeps = VERSION_KEEPS_LINES});
    struct reader r = reader_of(buf_bytes(&out));
    assert_true(version_take(&r, &read));
    out.data[out.len - 1] |= 1 << 7;
    r = reader_of(buf_bytes(&out));
    assert_false(version_take(&r, &read));
    buf_free(&out);
}

/* --- one person --- */

static void test_a_guide_from_after_the_order_is_told(void **state)
{
    struct world *w = *state;
    SEND("1 id=joins ago=2 city=g1");
    assert_int_equal(send_event(w, "1 ago=1 | no=A amount=1").doubts, 0);
    assert_int_equal(send_event(w, "1 ago=5 | no=B amount=1").doubts, doubt_bit(DOUBT_LATE));
    assert_int_equal(send_event(w, "1 ago=5 | no=B amount=2").doubts, 0);
    assert_int_equal(send_event(w, "1 ago=5 | no=C amount=1 guide=g a=g b=g c=g").doubts, 0);
    SEND("1 | no=D refund=R amount=1");
    assert_int_equal(send_event(w, "1 ago=5 | no=D amount=2").doubts, doubt_bit(DOUBT_LATE));
    assert_false(send_event(w, "1 ago=%d | no=E amount=1", FROM_AGO + 1).doubts &
                 doubt_bit(DOUBT_LATE));
}

static void test_kept_lines_and_charges_stay_in_place(void **state)
{
    struct world *w = *state;
    SEND("1 city=g1 | no=A amount=412 shipping=12 updated=1 " LINES);
    SEND("1 city=g2 keeps=%d | no=A amount=212 shipping=12 updated=2", VERSION_KEEPS_LINES);
    assert_one("sum(order.line.paid where guide = \"g1\" and sku != \"\") = 200");
    SEND("1 | no=A refund=R | sku=F");
    assert_sold("g1", "62");
    assert_one("sum(order.amount where category = \"tea\") = 62");
    assert_one("sum(order.amount where c = \"g1\") = 62");
    assert_int_equal(balance(w, 1), 50);
    SEND("1 | no=A void=true");
    assert_one("sum(order.refund.amount where guide = \"g1\") = 150");
    assert_one("sum(order.void.amount where guide = \"g1\") = 62");
    world_check(w);
}

static void test_an_order_that_turns_out_older_inherits_nothing(void **state)
{
    struct world *w = *state;
    SEND("1 city=g1 | no=A amount=100");
    assert_sold("g1", "100");
    SEND("1 ago=%d | no=A amount=120 updated=1", FROM_AGO + 1);
    assert_sold("g1", "0");
    world_check(w);
}

static void test_a_handover_changes_no_closed_month(void **state)
{
    struct world *w = *state;
    SEND("1 backfill=1 city=g1 ago=15 | no=A amount=100 updated=1");
    SEND("1 id=handover city=g2");
    SEND("1 ago=15 | no=A amount=100 updated=2");
    SEND("1 ago=15 | no=A amount=100 updated=3 guide=g1");
    assert_int_equal(count(w, "count(order.entry) = 1"), 1);
    SEND("1 ago=15 | no=A amount=100 updated=4 guide=g2");
    assert_int_equal(count(w, "sum(order.entry.amount where guide = \"g1\", 1d) = -100 and "
                              "sum(order.entry.amount where guide = \"g2\", 1d) = 100"),
                     1);
}

static void test_an_undo_leaves_the_guide_of_a_later_version(void **state)
{
    struct world *w = *state;
    FIRM("a1 city=g1 | no=A amount=1");
    uint32_t import = import_begin(w, 7);
    IMPORT(import, "a1 | no=A amount=2 guide=g3");
    IMPORT(import, "a1 | no=B amount=100");
    FIRM("a1 city=g2 | no=B amount=80");
    import_undo(w, import);
    assert_sold("g1", "81");
}

static void test_a_spare_finds_the_guide_that_the_undo_leaves(void **state)
{
    struct world *w = *state;
    FIRM("a1 id=joins city=g1");
    uint32_t import = import_begin(w, 7);
    IMPORT(import, "a1 id=wrong city=g2");
    IMPORT(import, "a1 | no=A amount=100");
    FIRM("a1 | no=A amount=100");
    import_undo(w, import);
    assert_sold("g1", "100");
}

static void test_a_retired_order_keeps_its_guide(void **state)
{
    struct world *w = *state;
    SEND("1 city=g1 | no=A amount=100");
    SEND("1 id=handover city=g2");
    pass_days(w, 65);
    assert_int_equal(send_event(w, "1 | no=A amount=80").code, ERR_TOO_OLD);
    assert_non_null(strstr(portrait(w, "a1"), "g1")); /* among the last fields */
    world_check(w);
}

/* --- two people with one order --- */

static void test_a_merge_finds_the_only_guide(void **state)
{
    struct world *w = *state;
    SEND("1 city=g1 | no=A amount=100 updated=1");
    SEND("2 | no=A amount=80 updated=2");
    SEND("1 | no=B amount=5 updated=1");
    SEND("2 | no=B amount=5 updated=1");
    SEND("2 | no=C amount=1000");
    SEND("1 2 id=link");
    assert_sold("g1", "85");
    world_check(w);
    unlink_people(w, 1, 2);
    assert_sold("g1", "105");
    assert_sold("g1", "0");
}

static void test_a_merge_prefers_the_best_version(void **state)
{
    struct world *w = *state;
    SEND("1 city=g1 | no=A amount=100 updated=1");
    SEND("2 city=g2 | no=A amount=80 updated=2");
    SEND("2 | no=B amount=5 updated=1");
    SEND("1 | no=B amount=5 updated=1");
    SEND("1 2 id=link city=g3");
    assert_sold("g1", "5");
    assert_sold("g2", "80");
    SEND("1 | no=B amount=6 updated=3");
    SEND("2 | no=A amount=70 updated=3");
    assert_sold("g1", "6");
    assert_sold("g2", "70");
    world_check(w);
    unlink_people(w, 1, 2);
    assert_sold("g1", "106");
    assert_sold("g2", "75");
}

/* --- a model --- */

/* Guide 0 is none. */
struct model_order {
    unsigned updated, voided, amount, refunded, guide;
    unsigned guided; /* `updated` of the newest version that named a guide */
};

/* Order 0 is a day too old. */
static void send_version(struct world *w, struct rng *rng, unsigned no, unsigned updated,
                         struct model_order *o)
{
    static const char *const NAMED[] = {"", "guide=g1", "guide=g2", "guide=g3"};
    unsigned amount = 100 + (unsigned)rng_below(rng, 900);
    unsigned named = rng_below(rng, 2) ? 0 : (unsigned)rng_below(rng, GUIDES + 1);
    SEND("1 ago=%u | no=N%u amount=%u updated=%u %s", FROM_AGO + 1 - no, no, amount, updated,
         NAMED[named]);
    if (updated > o->updated) {
        o->updated = updated;
        o->amount = amount;
    }
    if (updated > o->guided && named) {
        o->guided = updated;
        o->guide = named;
    }
}

static void assert_model(struct world *w, const struct model_order *orders)
{
    unsigned sums[GUIDES + 1] = {0};
    char text[TEXT_SIZE];
    for (const struct model_order *o = orders; o < orders + ORDERS; o++)
        sums[o->guide] += o->updated > o->voided ? o->amount - o->refunded : 0;
    for (unsigned g = 1; g <= GUIDES; g++) {
        (void)snprintf(text, sizeof text, "sum(order.amount where guide = \"g%u\") = %u", g,
                       sums[g]);
        assert_one(text);
    }
}

static void run_seed(struct world *w, unsigned seed)
{
    struct rng rng = rng_of_seed(seed);
    struct model_order orders[ORDERS] = {0};
    unsigned guide = 0;
    for (unsigned step = 1; step <= STEPS; step++) {
        unsigned no = (unsigned)rng_below(&rng, ORDERS), kind = (unsigned)rng_below(&rng, 8);
        unsigned updated = (unsigned)rng_below(&rng, 10) * STEPS + step;
        struct model_order *o = &orders[no];
        if (kind == 0) {
            guide = 1 + (unsigned)rng_below(&rng, GUIDES);
            SEND("1 id=h%u city=g%u", step, guide);
        } else if (kind == 1) {
            guide = 1 + (unsigned)rng_below(&rng, GUIDES);
            SEND("%u id=h%u city=g%u", step + 1, step, guide);
            SEND("1 %u id=m%u", step + 1, step);
        } else if (kind == 2) {
            SEND("1 | no=N%u refund=R%u amount=2", no, step);
            o->refunded += 2;
        } else if (kind == 3) {
            SEND("1 | no=N%u void=true updated=%u", no, updated);
            o->voided = updated > o->voided ? updated : o->voided;
        } else {
            o->guide = o->updated || no == 0 ? o->guide : guide;
            send_version(w, &rng, no, updated, o);
        }
        assert_model(w, orders);
    }
    world_check(w);
}

static void test_sales_equal_the_model(void **state)
{
    for (unsigned seed = 1; seed <= setting("INHERITED_SEEDS", SEEDS); seed++) {
        print_message("seed %u\n", seed);
        run_seed(*state, seed);
        assert_int_equal(world_teardown(state), 0);
        assert_int_equal(setup(state), 0);
    }
}

#define TEST(name) cmocka_unit_test_setup_teardown(name, setup, world_teardown)

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(test_mistakes_are_named),
        cmocka_unit_test_teardown(test_the_key_waits_for_its_rules, world_teardown),
        cmocka_unit_test(test_only_shards_set_the_part),
        cmocka_unit_test(test_the_bit_for_further_parts_is_refused),
        TEST(test_a_guide_from_after_the_order_is_told),
        TEST(test_kept_lines_and_charges_stay_in_place),
        TEST(test_an_order_that_turns_out_older_inherits_nothing),
        TEST(test_a_handover_changes_no_closed_month),
        TEST(test_an_undo_leaves_the_guide_of_a_later_version),
        TEST(test_a_spare_finds_the_guide_that_the_undo_leaves),
        TEST(test_a_retired_order_keeps_its_guide),
        TEST(test_a_merge_finds_the_only_guide),
        TEST(test_a_merge_prefers_the_best_version),
        TEST(test_sales_equal_the_model),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}

/* Earning by `per`, days and `if`, once a year, and `pending_from: earned`. */
#include "imports_rig.h"

#include <cluster/rules.h>
#include <proto/doubt.h>

#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdio.h>

#include <cmocka.h>

#define RULE(keys) "{counter: points, from: 2025-01-01, " keys "},"
#define ONCE "birthday: {of: city, in: month, once: year}"
#define BIRTHDAY "date, birthday: true"
#define WAITS ", pending_days: 7, pending_from: earned"
#define assert_points(person, n) assert_int_equal(balance(w, person), n)
#define assert_late(is, ...)                                                                       \
    assert_int_equal(send_event(w, __VA_ARGS__).doubts >> DOUBT_LATE & 1, is)

/* It is Tuesday, 2026-11-10. The rig can set only `city` and `likes`, so `city` takes any type. */
static struct world *open_under(uint32_t version, void **state, const char *city,
                                const char *points, const char *rules)
{
    static char yaml[2048];
    (void)snprintf(
        yaml, sizeof yaml,
        "cluster: bonuses\ndata: ./data\nshards: 6\nsecurity: none\nreplicas: 1\ntimezone: UTC\n"
        "nodes: [{id: 1, listen: \"tcp://127.0.0.1:7101\"}]\n"
        "routers: [{id: 1, listen: \"tcp://127.0.0.1:7001\"}]\n"
        "identities: [{name: order, limit: 1000}]\n"
        "traits: [{name: city, type: %s}, {name: likes, type: set},\n"
        "         {name: points, type: counter, ledger: true%s}]\n"
        "currency: CNY\nrates: {USD: 7}\n"
        "events:\n"
        "  order: {key: no, keep_days: 800, metrics: [count, sum(amount)], spread: paid,\n"
        "          fields: {no: text, amount: number, stage: enum},\n"
        "          lines: {sku: enum, qty: number, amount: number}, earn: [%s]}\n",
        city, points, rules);
    assert_int_equal(records_setup_from(state, yaml, version), 0);
    return *state;
}
#define open_world(...) open_under(RULES_NEWEST, __VA_ARGS__)

/* The `updated` of the rig for noon of that day. */
static int days_ago(int days)
{
    return (date("2026-11-10") - date("2026-01-01") - days) * 1440 + 720;
}

static void test_steps_are_filled_by_an_order_and_its_exchanges(void **state)
{
    struct world *w = open_world(state, "enum", "",
                                 RULE("of: line.amount, per: 100, gives: 1")
                                     RULE("of: line.paid, per: 100, gives: 10")
                                         RULE("of: line.qty, per: 2, gives: 100"));
    SEND("1 | no=A | sku=M qty=1 amount=150 | sku=N qty=1 amount=50");
    assert_points(1, 122);
    SEND("1 | no=A exchange=E | sku=N qty=-1 amount=-50 | sku=L qty=1 amount=50");
    assert_points(1, 122);
    SEND("1 keeps=2 | no=A amount=200 stage=received");
    assert_points(1, 122);
    SEND("1 | no=A refund=R | sku=L");
    assert_points(1, 11);
    SEND("2 | no=A | sku=M amount=99.999997");
    SEND("2 | no=B | sku=M amount=99.9999");
    assert_points(2, 11);
    world_check(w);
}

static void test_an_undated_version_earns_by_the_day_of_its_order(void **state)
{
    struct world *w = open_world(state, "enum", "",
                                 RULE("gives: 1, days: [8, 31]") RULE("gives: 10, weekdays: [tue]")
                                     RULE("gives: 100, days: [1, 8], weekdays: [sun]"));
    const int CASES[][2] = {{1, 0}, {2, 101}, {7, 10}, {9, 100}, {10, 1}, {16, 0}};
    for (unsigned i = 0; i < sizeof CASES / sizeof *CASES; i++) {
        SEND("%u ago=%d | no=A amount=1 updated=1", i + 1, CASES[i][0]);
        assert_points(i + 1, CASES[i][1]);
        SEND("%u | no=A amount=2 updated=2", i + 11);
        SEND("%u ago=%d | no=A amount=1 updated=1", i + 11, CASES[i][0]);
        assert_points(i + 11, CASES[i][1]);
    }
    world_check(w);
}

static void test_an_order_keeps_the_traits_of_its_first_arrival(void **state)
{
    struct world *w = open_world(state, "enum", "",
                                 RULE("of: line.amount, rate: 1, where: sku = M, if: city = sh"));
    SEND("1 city=sh keeps=2 | no=A amount=100");
    SEND("1 | no=B | sku=N qty=1 amount=20");
    SEND("1 id=moves city=bj");
    SEND("1 | no=A | sku=M qty=1 amount=100");
    SEND("1 | no=B exchange=E | sku=N qty=-1 amount=-20 | sku=M qty=1 amount=20");
    SEND("1 | no=C | sku=M qty=1 amount=3");
    assert_points(1, 120);
    SEND("2 id=joins city=sh");
    SEND("1 2 id=link");
    SEND("1 | no=C | sku=M qty=1 amount=4");
    assert_points(1, 120);
    world_check(w);
    world_replay(w);
}

static void test_traits_out_of_order_are_told(void **state)
{
    struct world *w = open_world(state, "enum", "", RULE("gives: 5, if: city = sh"));
    SEND("1 id=joins ago=5 city=sh");
    assert_late(false, "1 ago=3 | no=A amount=1");
    assert_late(false, "1 ago=9 points=0 | no=B amount=1");
    assert_late(true, "1 ago=9 | no=C amount=1");
    assert_late(false, "1 ago=9 | no=C amount=2");
    assert_non_null(strstr(entries(w, 1), "C (rated on arrival)"));
    assert_null(strstr(entries(w, 1), "A (rated on arrival)"));
    assert_late(true, "1 id=moved ago=4 city=bj");
    assert_late(false, "1 id=back ago=2 city=sh");
    assert_late(false, "1 id=away ago=1 city=bj");
}

static void test_only_an_order_with_the_bonus_bars_others(void **state)
{
    struct world *w =
        open_world(state, BIRTHDAY, "", RULE("of: amount, per: 100, gives: 1, " ONCE));
    SEND("1 ago=350 city=--11-20 | no=Z amount=1000");
    SEND("1 ago=6 | no=A amount=99");
    assert_late(false, "1 ago=5 | no=B amount=100");
    assert_late(false, "1 ago=4 | no=C amount=800");
    assert_points(1, 11);
    assert_late(true, "1 | no=A amount=400");
    SEND("1 | no=B amount=200");
    SEND("2 city=--11-20 | no=B amount=100 updated=1");
    SEND("2 | no=B amount=200 updated=2");
    assert_points(2, 2);
    SEND("2 | no=B void=1 updated=3");
    SEND("2 | no=D amount=300");
    SEND("2 | no=B amount=200 updated=4");
    assert_points(2, 3);
    assert_points(1, 12);
    SEND("1 2 id=link");
    world_check(w);
    world_replay(w);
}

static void test_an_undo_frees_the_bonus_and_a_new_rate_does_not(void **state)
{
    struct world *w =
        open_world(state, BIRTHDAY, "",
                   RULE("gives: 1, until: 2026-11-05, " ONCE) "{counter: points, gives: 20, from: "
                                                              "2026-11-06, " ONCE "}");
    uint32_t import = import_begin(w, 7);
    SEND("1 id=joins city=--11-20");
    IMPORT(import, "a1 ago=8 | no=A amount=1");
    SEND("1 ago=2 | no=B amount=1");
    assert_points(1, 1);
    import_undo(w, import);
    SEND("1 ago=1 | no=C amount=1");
    assert_points(1, 20);
}

static void test_points_wait_from_the_delivery_in_any_order(void **state)
{
    struct world *w = open_world(state, "enum", WAITS,
                                 RULE("of: amount, rate: 1, where: stage = received")
                                     RULE("gives: 1, if: tag(vip)"));
    const char *const ORDERS[] = {"012", "021", "102", "120", "201", "210"};
    const char *const VERSIONS[] = {"ago=20 | stage=paid amount=500", "| stage=received amount=500",
                                    "| stage=received amount=400"};
    const int AGES[] = {20, 3, 1};
    for (unsigned i = 0; i < 6; i++) {
        for (const char *v = ORDERS[i]; *v; v++)
            SEND("%u %s no=A updated=%d", i + 1, VERSIONS[*v - '0'], days_ago(AGES[*v - '0']));
    }
    SEND("7 ago=20 points=0 | no=A amount=1 updated=%d", days_ago(20));
    SEND("8 ago=20 points=400 | no=A amount=1 updated=%d", days_ago(3));
    SEND("7 8 id=link");
    SEND("9 ago=20 | no=A stage=paid updated=%d | sku=M amount=500", days_ago(20));
    SEND("9 keeps=2 | no=A stage=received updated=%d", days_ago(3));
    SEND("9 | no=A stage=received updated=%d | sku=M amount=400", days_ago(1));
    pass_days(w, 3);
    assert_int_equal(count(w, "points = 0 and pending(points) = 400"), 8);
    pass_days(w, 1);
    assert_int_equal(count(w, "points = 400 and pending(points) = 0"), 8);
    world_check(w);
    world_replay(w);
}

static void test_an_undone_delivery_starts_no_wait(void **state)
{
    struct world *w = open_world(state, "enum", WAITS, RULE("of: amount, rate: 1"));
    uint32_t import = import_begin(w, 7);
    IMPORT(import, "a1 ago=20 | no=A amount=500 updated=%d", days_ago(10));
    SEND("1 ago=20 | no=A amount=400 updated=%d", days_ago(1));
    assert_points(1, 400);
    import_undo(w, import);
    assert_int_equal(count(w, "points = 0 and pending(points) = 400"), 1);
}

static void test_points_that_would_expire_first_do_not_wait(void **state)
{
    struct world *w =
        open_world(state, "enum", WAITS ", expires: {days: 20}", RULE("of: amount, rate: 1"));
    SEND("1 ago=17 | no=A amount=500");
    SEND("1 ago=500 | no=B amount=30");
    SEND("1 | no=C amount=4");
    for (int day = 0; day < 9; day++) {
        assert_int_equal(count(w, day < 3   ? "points = 500"
                                  : day < 7 ? "points = 0"
                                            : "points = 4 and pending(points) = 0"),
                         1);
        world_check(w);
        pass_days(w, 1);
    }
}

static void test_a_converted_refund_costs_no_extra_point(void **state)
{
    for (uint32_t rules = RULES_BONUSES - 1; rules <= RULES_BONUSES; rules++) {
        struct world *w = open_under(rules, state, "enum", "", RULE("of: amount, rate: 1"));
        SEND("1 | no=A amount=100 currency=USD");
        SEND("1 | no=A refund=R amount=200 currency=CNY");
        assert_points(1, rules < RULES_BONUSES ? 499 : 500);
        SEND("1 | no=A refund=S amount=0.01 currency=CNY");
        assert_points(1, 499);
        world_check(w);
        assert_int_equal(world_teardown(state), 0);
    }
}

#define TEST(name) cmocka_unit_test_teardown(name, world_teardown)

int main(void)
{
    const struct CMUnitTest tests[] = {
        TEST(test_steps_are_filled_by_an_order_and_its_exchanges),
        TEST(test_an_undated_version_earns_by_the_day_of_its_order),
        TEST(test_an_order_keeps_the_traits_of_its_first_arrival),
        TEST(test_traits_out_of_order_are_told),
        TEST(test_only_an_order_with_the_bonus_bars_others),
        TEST(test_an_undo_frees_the_bonus_and_a_new_rate_does_not),
        TEST(test_points_wait_from_the_delivery_in_any_order),
        TEST(test_an_undone_delivery_starts_no_wait),
        TEST(test_points_that_would_expire_first_do_not_wait),
        cmocka_unit_test(test_a_converted_refund_costs_no_extra_point),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}

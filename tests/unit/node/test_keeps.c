/* Versions that keep parts, paid spends and first orders, from the router to the index. */
#include "imports_rig.h"

#include <base/rng.h>
#include <cluster/rules.h>

#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdio.h>

#include <cmocka.h>

/* It is 2026-11-10. */
static const char YAML[] =
    "cluster: keeps\n"
    "data: ./data\n"
    "shards: 6\n"
    "security: none\n"
    "replicas: 1\n"
    "nodes: [{id: 1, listen: \"tcp://127.0.0.1:7101\"}]\n"
    "routers: [{id: 1, listen: \"tcp://127.0.0.1:7001\"}]\n"
    "timezone: UTC\n"
    "identities: [{name: order, limit: 1000}]\n"
    "traits:\n"
    "  - {name: points, type: counter, min: 0, expires: {months: 2}, ledger: true}\n"
    "  - {name: growth, type: counter}\n"
    "  - {name: gift, type: counter}\n"
    "events:\n"
    "  order:\n"
    "    key: no\n"
    "    keep_days: 90\n"
    "    metrics: [count, sum(amount)]\n"
    "    fields: {no: text, amount: number, shipping: money, category: enum}\n"
    "    charges: [shipping]\n"
    "    lines: {sku: enum, category: enum, qty: number, amount: number}\n"
    "    earn:\n"
    "      - {counter: points, of: amount, rate: 1, from: 2026-09-01}\n"
    "      - {counter: growth, of: line.amount, rate: 0.1, from: 2026-09-01,\n"
    "         where: \"category = milk\"}\n"
    "      - {counter: gift, gives: 500, first: true, from: 2026-09-01}\n"
    "currency: CNY\n"
    "rates: {USD: 7}\n";

static int setup(void **state)
{
    return records_setup_from(state, YAML, RULES_NEWEST);
}

static int64_t counter(struct world *w, unsigned person, const char *name)
{
    return view_counter(world_view(w, 0, id_of(w, person)), name);
}

#define assert_points(person, n) assert_int_equal(balance(w, person), n)
#define assert_counter(person, name, n) assert_int_equal(counter(w, person, name), n)
#define BASKET "| sku=M category=milk qty=2 amount=300 | sku=N category=nappies qty=1 amount=200"
#define KEEPS_SPEND " keeps=1 "
#define KEEPS_LINES " keeps=2 "
#define ROW " keeps=4 "

static void test_a_kept_spend_keeps_its_lots_through_many_versions(void **state)
{
    struct world *w = *state;
    SEND("1 id=old ago=20 points=1000");
    SEND("1 spend=1000 | no=A amount=200 updated=1");
    for (int i = 2; i < 130; i++)
        SEND("1" ROW "| no=A amount=200 updated=%d", i);
    assert_string_equal(entries(w, 1), "old:1000, A:200, A:-1000");
    assert_int_equal(statement(w, 1).n_lots, 1);
    SEND("1 spend=0" ROW "| no=A amount=200 updated=200");
    SEND("1" ROW "| no=A amount=100 updated=201");
    assert_points(1, 1100);
    world_check(w);
}

static void test_a_row_replaces_only_the_spend_of_a_counter_that_it_names(void **state)
{
    struct world *w = *state;
    SEND("1 paid=1 spend=50 growth=-7 | no=A amount=200 updated=1");
    SEND("1 points=100" KEEPS_SPEND "| no=A amount=200 updated=2");
    assert_points(1, 50);
    SEND("1 points=100" ROW "| no=A amount=200 updated=3");
    assert_points(1, 100);
    assert_counter(1, "growth", -7);
    assert_counter(1, "gift", 500);
    world_check(w);
}

static void test_a_late_giver_is_tested(void **state)
{
    struct world *w = *state;
    SEND("1" ROW "| no=A amount=200 updated=2");
    assert_int_equal(send_event(w, "1 spend=201 | no=A amount=200 updated=1").code, ERR_SHORT);
    SEND("1 paid=1 spend=201 | no=A amount=200 updated=1");
    assert_points(1, -1);
    world_check(w);
}

static void test_the_marks_make_no_new_message(void **state)
{
    struct world *w = *state;
    SEND("1 | no=A amount=100");
    SEND("1 id=m spend=10 | no=B amount=0");
    assert_true(send_event(w, "1 keeps=6 | no=A amount=100").duplicate);
    assert_true(send_event(w, "1 id=m paid=1 spend=10 | no=B amount=0").duplicate);
}

static void test_kept_lines_earn_and_can_be_returned(void **state)
{
    struct world *w = *state;
    SEND("1 | no=A updated=1 " BASKET);
    SEND("1" KEEPS_LINES "| no=A amount=510 shipping=10 updated=2");
    assert_counter(1, "growth", 30);
    assert_int_equal(count(w, "count(order where category = \"milk\", 7d) = 1"), 1);
    SEND("1 | no=A refund=R | sku=M qty=1");
    assert_counter(1, "growth", 15);
    assert_points(1, 350);
    assert_int_equal(count(w, "count(order where category = \"nappies\", 7d) = 1"), 1);
    SEND("2 | no=A currency=USD shipping=1 updated=1 " BASKET);
    SEND("2" KEEPS_LINES "| no=A category=other updated=2");
    assert_summary(2, "1 orders of 3507, 0 to 0 days ago, 3500 points");
    assert_counter(2, "growth", 210);
    world_check(w);
}

static void test_kept_parts_leave_with_their_version(void **state)
{
    struct world *w = *state;
    uint32_t import = import_begin(w, 7);
    FIRM("a1 paid=1 spend=30 | no=A amount=100 updated=1");
    IMPORT(import, "a1 paid=1 spend=70 | no=A amount=100 updated=2");
    FIRM("a2" ROW "| no=A amount=200 updated=3");
    FIRM("a1 a2 id=link");
    assert_points(1, 130);
    import_undo(w, import);
    assert_points(1, 170);
    unlink_people(w, 1, 2);
    assert_points(1, 70);
    assert_points(2, 200);
    world_check(w);
}

enum { VERSIONS = 6, TEXT_MAX = 160 };
struct expected {
    int64_t earned, spent, growth;
};

/* Draws the next version by rank, and applies it to `e`. */
static void draw_version(struct rng *rng, unsigned rank, struct expected *e, char *text)
{
    static const char *const POINTS[] = {"", "", "points=9", "spend=0", "spend=20", "spend=30"};
    static const int64_t SPENT[] = {0, 0, 0, 0, 20, 30};
    unsigned keeps = (unsigned)rng_below(rng, 8), k = (unsigned)rng_below(rng, 6);
    bool has_lines = rng_below(rng, 3) == 0;
    bool keeps_spend =
        (k < 3 && (keeps & EVENT_KEEPS_SPEND)) || (k < 2 && (keeps & EVENT_KEEPS_OTHER_SPENDS));
    e->earned = k == 2 ? 9 : 500;
    e->spent = keeps_spend ? e->spent : SPENT[k];
    e->growth = has_lines ? rank : keeps & EVENT_KEEPS_LINES ? e->growth : 0;
    int n = snprintf(text, TEXT_MAX, "paid=1 keeps=%u %s | no=A amount=500 updated=%u", keeps,
                     POINTS[k], rank);
    if (has_lines)
        (void)snprintf(text + n, (size_t)(TEXT_MAX - n), " | sku=M category=milk amount=%u0", rank);
}

static void test_neither_arrival_nor_identity_matters(void **state)
{
    struct world *w = *state;
    struct rng rng = rng_of_seed(1);
    for (unsigned person = 1; person < 200; person += 2) {
        char texts[VERSIONS][TEXT_MAX];
        struct expected e = {0};
        for (unsigned i = 0; i < VERSIONS; i++)
            draw_version(&rng, i + 1, &e, texts[i]);
        for (unsigned left = VERSIONS; left > 0; left--) {
            char *text = texts[rng_below(&rng, left)];
            SEND("%u %s", person + (rng_below(&rng, 3) == 0), text);
            memmove(text, texts[left - 1], TEXT_MAX);
        }
        SEND("%u %u id=link", person, person + 1);
        assert_points(person, e.earned - e.spent);
        assert_counter(person, "growth", e.growth);
        assert_int_equal(statement(w, person).carried, 0);
    }
    world_check(w);
}

static void test_a_paid_spend_takes_the_lots_of_its_own_day(void **state)
{
    struct world *w = *state;
    SEND("1 id=expired ago=65 points=100");
    SEND("1 id=new points=40");
    SEND("1 id=coffee ago=10 paid=1 spend=60");
    SEND("1 ago=10 paid=1 spend=40 | no=A amount=0");
    assert_points(1, 40);
    world_check(w);
}

static void test_a_first_order_that_comes_back_gets_no_second_gift(void **state)
{
    struct world *w = *state;
    SEND("1 | no=A amount=10 updated=1");
    SEND("1 | no=A void=1 updated=2");
    SEND("1 | no=A amount=10 updated=3");
    assert_counter(1, "gift", 500);
    SEND("1 | no=A void=1 updated=4");
    SEND("1 | no=B amount=900 updated=5");
    SEND("1 | no=A amount=10 updated=6");
    SEND("1 | no=B amount=800 updated=7");
    assert_counter(1, "gift", 500);
    SEND("1 | no=B refund=R");
    assert_counter(1, "gift", 0);
    world_check(w);
}

static void test_the_marks_need_their_rules(void **state)
{
    struct world *w = *state;
    assert_int_equal(send_event(w, "1 keeps=8 | no=A amount=1").code, ERR_INVALID);
    records_rules = RULES_SPENDS - 1;
    assert_int_equal(send_event(w, "1" KEEPS_LINES "| no=A amount=1").code, ERR_CONFLICT);
    assert_int_equal(send_event(w, "1 id=m paid=1 spend=1").code, ERR_CONFLICT);
    assert_int_equal(send_event(w, "1" ROW "| no=A amount=1").code, ERR_BUSY);
}

#define TEST(name) cmocka_unit_test_setup_teardown(name, setup, world_teardown)

int main(void)
{
    const struct CMUnitTest tests[] = {
        TEST(test_a_kept_spend_keeps_its_lots_through_many_versions),
        TEST(test_a_row_replaces_only_the_spend_of_a_counter_that_it_names),
        TEST(test_a_late_giver_is_tested),
        TEST(test_the_marks_make_no_new_message),
        TEST(test_kept_lines_earn_and_can_be_returned),
        TEST(test_kept_parts_leave_with_their_version),
        TEST(test_neither_arrival_nor_identity_matters),
        TEST(test_a_paid_spend_takes_the_lots_of_its_own_day),
        TEST(test_a_first_order_that_comes_back_gets_no_second_gift),
        TEST(test_the_marks_need_their_rules),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}

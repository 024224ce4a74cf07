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
    "  - {name: stars, type: counter}\n"
    "  - {name: miles, type: counter}\n"
    "  - {name: gift, type: counter}\n"
    "events:\n"
    "  order:\n"
    "    key: no\n"
    "    keep_days: 90\n"
    "    metrics: [count, sum(amount)]\n"
    "    fields: {no: text, amount: number, shipping: money, category: enum, shop: enum}\n"
    "    charges: [shipping]\n"
    "    lines: {sku: enum, category: enum, qty: number, amount: number}\n"
    "    earn:\n"
    "      - {counter: points, of: amount, rate: 1, from: 2026-09-01}\n"
    "      - {counter: growth, of: line.amount, rate: 0.1, from: 2026-09-01,\n"
    "         where: \"category = milk\"}\n"
    "      - {counter: stars, gives: 3, from: 2026-09-01, where: \"shop = north\"}\n"
    "      - {counter: miles, of: amount, rate: 1, from: 2026-09-01, where: \"sku != N\"}\n"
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

static void test_a_row_replaced_the_spend_of_a_counter_that_it_named(void **state)
{
    struct world *w = *state;
    records_rules = RULES_ONE_MODEL - 1;
    SEND("1 paid=1 spend=50 growth=-7 | no=A amount=200 updated=1");
    SEND("1 points=100" KEEPS_SPEND "| no=A amount=200 updated=2");
    assert_points(1, 50);
    SEND("1 points=100" ROW "| no=A amount=200 updated=3");
    assert_points(1, 100);
    assert_counter(1, "growth", -7);
    assert_counter(1, "gift", 500);
    world_check(w);
}

static void test_an_absent_part_stays_and_a_null_removes_it(void **state)
{
    struct world *w = *state;
    SEND("1 paid=1 spend=50 points=70 stars=-2 | no=A amount=510 shipping=10 updated=1 " BASKET);
    SEND("1 | no=A shop=south updated=2");
    assert_summary(1, "1 orders of 510, 0 to 0 days ago, 20 points");
    assert_counter(1, "growth", 30);
    assert_counter(1, "stars", -2);
    SEND("1 points=null stars=4 | no=A lines=null updated=3");
    assert_points(1, 450);
    assert_counter(1, "growth", 0);
    assert_counter(1, "stars", 4);
    SEND("1 spend=null | no=A shipping=null updated=4");
    SEND("1 | no=A amount=510 updated=5");
    assert_points(1, 510);
    assert_int_equal(
        count(w, "count(order where shop = \"south\", 7d) = 1 and count(order.line, 7d) = 0"), 1);
    world_check(w);
}

static void test_a_named_amount_stays_until_the_lines_have_another_sum(void **state)
{
    struct world *w = *state;
    SEND("1 | no=A amount=460 shipping=10 updated=1 " BASKET);
    SEND("1 | no=A updated=2 " BASKET);
    assert_summary(1, "1 orders of 460, 0 to 0 days ago, 450 points");
    SEND("1 | no=A updated=3 | sku=M amount=300");
    assert_summary(1, "1 orders of 310, 0 to 0 days ago, 300 points");
    SEND("3 | no=A amount=70 shipping=10 updated=1");
    SEND("3 | no=A amount=80 updated=2 | sku=M amount=90");
    SEND("3 | no=A updated=3 | sku=M amount=300");
    assert_summary(3, "1 orders of 310, 0 to 0 days ago, 300 points");
    SEND("2 | no=A amount=460 updated=1");
    SEND("2 | no=A updated=2 " BASKET);
    assert_summary(2, "1 orders of 460, 0 to 0 days ago, 460 points");
    world_check(w);
}

static void test_a_rule_sees_a_kept_field(void **state)
{
    struct world *w = *state;
    SEND("1 | no=A amount=90 updated=2");
    SEND("1 | no=A amount=100 shop=north updated=1");
    SEND("1 | no=A amount=80 updated=3");
    assert_counter(1, "stars", 3);
    assert_string_equal(entries(w, 1), "A:100, A (corrected):-10, A (corrected):-10");
    SEND("1 | no=A shop=null updated=4");
    assert_counter(1, "stars", 0);
    assert_points(1, 80);
    SEND("2 | no=A amount=500 shop=north updated=1 " BASKET);
    SEND("2 | no=A amount=250 updated=2");
    assert_counter(2, "miles", 150);
    SEND("2 | no=A amount=500 updated=3 " BASKET);
    assert_counter(2, "miles", 300);
    assert_counter(2, "stars", 3);
    world_check(w);
}

static void test_a_refund_returns_its_share_of_the_spend(void **state)
{
    struct world *w = *state;
    SEND("1 paid=1 spend=1001 points=0 | no=A amount=510 shipping=10 " BASKET);
    SEND("1 | no=A refund=R shipping=10");
    assert_points(1, -1001);
    SEND("1 | no=A refund=S | sku=M qty=1");
    assert_points(1, -701);
    assert_int_equal(send_event(w, "1 spend=100 | no=A refund=T").code, ERR_INVALID);
    assert_int_equal(send_event(w, "1 | no=A refund=T | sku=X").code, ERR_INVALID);
    SEND("1 spend=100 | no=A refund=T amount=0");
    assert_summary(1, "1 orders of 350, 0 to 0 days ago, -601 points");
    SEND("2 paid=1 spend=100 | no=A amount=0 " BASKET);
    SEND("2 | no=A refund=R | sku=N");
    assert_points(2, -60);
    world_check(w);
}

static void test_a_row_without_a_refund_withdraws_the_total(void **state)
{
    struct world *w = *state;
    SEND("1 | no=A amount=100 refunded=null updated=1");
    SEND("1 | no=A refund=total amount=40 updated=2");
    SEND("1 | no=A refund=R amount=1 updated=2");
    SEND("1 | no=A amount=100 updated=3");
    assert_points(1, 60); /* the sum includes R */
    SEND("1 | no=A amount=100 refunded=null updated=4");
    SEND("1 | no=A amount=100 updated=5");
    assert_points(1, 99);
    SEND("1 | no=A refund=total amount=40 updated=6");
    assert_points(1, 60);
    SEND("1 | no=A refund=S amount=5 updated=7"); /* after the export */
    assert_points(1, 55);
    SEND("1 | no=A refund=total amount=45 updated=8");
    assert_points(1, 55);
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

/* --- a model: the versions that are left, applied in the order of `updated` --- */

enum { VERSIONS = 7, SENDERS = 3, BOTH_SIDES = 3, NO_SPEND = -1 };

struct drawn {
    unsigned keeps, side; /* side: which of the person's two identities has it */
    int spend;
    bool adds, has_lines, is_void;
    unsigned senders; /* a bit for each that has sent it. Sender 0 is no import */
};

static struct drawn draw_version(struct rng *rng)
{
    static const int SPENDS[] = {NO_SPEND, NO_SPEND, NO_SPEND, 0, 20, 30};
    struct drawn v = {.keeps = (unsigned)rng_below(rng, 8)};
    v.side = rng_below(rng, 3) == 0;
    v.spend = SPENDS[rng_below(rng, 6)];
    v.adds = rng_below(rng, 4) == 0;
    v.has_lines = rng_below(rng, 3) == 0;
    v.is_void = rng_below(rng, 8) == 0;
    return v;
}

static void send_version(struct world *w, uint32_t import, unsigned person, const struct drawn *v,
                         unsigned rank)
{
    char spend[32] = "", line[64] = "";
    if (v->spend != NO_SPEND)
        (void)snprintf(spend, sizeof spend, "spend=%d", v->spend);
    if (v->has_lines)
        (void)snprintf(line, sizeof line, " | sku=M category=milk amount=%u0", rank);
    if (v->is_void)
        IMPORT(import, "a%u | no=A void=1 updated=%u", person + v->side, rank);
    else
        IMPORT(import, "a%u paid=1 keeps=%u %s %s | no=A amount=500 updated=%u%s", person + v->side,
               v->keeps, spend, v->adds ? "points=9" : "", rank, line);
}

/* `sides` and `senders` have a bit for each whose versions count. */
static void assert_model(struct world *w, unsigned person, const struct drawn *versions,
                         unsigned sides, unsigned senders)
{
    int64_t earned = 0, spent = 0, growth = 0;
    bool stands = false;
    for (unsigned i = 0; i < VERSIONS; i++) {
        const struct drawn *v = &versions[i];
        if (!(v->senders & senders) || !(sides >> v->side & 1))
            continue;
        stands = !v->is_void;
        if (v->is_void)
            continue;
        const bool is_patch = records_rules >= RULES_ONE_MODEL;
        bool keeps_spend = is_patch || (v->keeps & EVENT_KEEPS_SPEND) ||
                           ((v->keeps & EVENT_KEEPS_OTHER_SPENDS) && !v->adds);
        earned = v->adds || (is_patch && earned == 9) ? 9 : 500;
        spent = v->spend != NO_SPEND ? v->spend : keeps_spend ? spent : 0;
        growth = v->has_lines ? i + 1 : is_patch || (v->keeps & EVENT_KEEPS_LINES) ? growth : 0;
    }
    assert_points(person, stands ? earned - spent : 0);
    assert_counter(person, "growth", stands ? growth : 0);
    assert_int_equal(statement(w, person).carried, 0);
}

/* Only force joins people who were unlinked. */
static void link_people(struct world *w, unsigned person, unsigned step)
{
    char text[64];
    (void)snprintf(text, sizeof text, "a%u a%u id=link%u", person, person + 1, step);
    struct saga_start link = import_start(w, 0, text);
    link.in.ingest.mandate = MANDATE_FORCE;
    assert_int_equal(run_saga(w, &link).code, ERR_OK);
}

static void run_seed(struct world *w, unsigned seed)
{
    struct rng rng = rng_of_seed(seed);
    struct drawn versions[VERSIONS];
    uint32_t imports[SENDERS] = {0};
    unsigned person = 2 * seed + 1, senders = (1U << SENDERS) - 1;
    bool is_linked = false;
    for (unsigned i = 0; i < VERSIONS; i++)
        versions[i] = draw_version(&rng);
    for (unsigned i = 1; i < SENDERS; i++)
        imports[i] = import_begin(w, 7);
    FIRM("a%u id=one points=0", person);
    FIRM("a%u id=other points=0", person + 1);
    for (unsigned step = 0; senders > 1; step++) {
        unsigned act = (unsigned)rng_below(&rng, 6), at = (unsigned)rng_below(&rng, VERSIONS),
                 sender = (unsigned)rng_below(&rng, SENDERS);
        if (!(senders >> sender & 1))
            continue;
        if (act == 0) {
            if (is_linked)
                unlink_people(w, person, person + 1);
            else
                link_people(w, person, step);
            is_linked = !is_linked;
        } else if (act < 3 && sender > 0 && step > VERSIONS) {
            import_undo(w, imports[sender]);
            senders &= ~(1U << sender);
        } else {
            send_version(w, imports[sender], person, &versions[at], at + 1);
            versions[at].senders |= 1U << sender;
        }
        for (unsigned side = 0; side < 2; side++)
            assert_model(w, person + side, versions, is_linked ? BOTH_SIDES : 1U << side, senders);
    }
}

static void test_any_order_of_arrival_undo_and_unlink_gives_the_model(void **state)
{
    for (unsigned seed = 0; seed < setting("KEEPS_SEEDS", 100); seed++) {
        records_rules = RULES_ONE_MODEL - seed % 2;
        run_seed(*state, seed);
        assert_int_equal(world_teardown(state), 0);
        assert_int_equal(setup(state), 0);
    }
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

static void test_an_unknown_mark_is_refused(void **state)
{
    struct world *w = *state;
    assert_int_equal(send_event(w, "1 keeps=8 | no=A amount=1").code, ERR_INVALID);
}

#define TEST(name) cmocka_unit_test_setup_teardown(name, setup, world_teardown)

int main(void)
{
    const struct CMUnitTest tests[] = {
        TEST(test_a_kept_spend_keeps_its_lots_through_many_versions),
        TEST(test_a_row_replaced_the_spend_of_a_counter_that_it_named),
        TEST(test_an_absent_part_stays_and_a_null_removes_it),
        TEST(test_a_named_amount_stays_until_the_lines_have_another_sum),
        TEST(test_a_rule_sees_a_kept_field),
        TEST(test_a_refund_returns_its_share_of_the_spend),
        TEST(test_a_row_without_a_refund_withdraws_the_total),
        TEST(test_a_late_giver_is_tested),
        TEST(test_the_marks_make_no_new_message),
        TEST(test_kept_lines_earn_and_can_be_returned),
        TEST(test_kept_parts_leave_with_their_version),
        TEST(test_any_order_of_arrival_undo_and_unlink_gives_the_model),
        TEST(test_a_paid_spend_takes_the_lots_of_its_own_day),
        TEST(test_a_first_order_that_comes_back_gets_no_second_gift),
        TEST(test_an_unknown_mark_is_refused),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}

/* Earned points, exchanges, charges and reversals, from the router's preparing to the index. */
#include "imports_rig.h"

#include <base/rng.h>
#include <cluster/rules.h>
#include <segment/catalogue.h>

#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdio.h>

#include <cmocka.h>

/* It is 2026-11-10. The second rule doubles the points of 32 to 40 days ago. */
static const char YAML[] =
    "cluster: standing\n"
    "data: ./data\n"
    "shards: 6\n"
    "security: none\n"
    "replicas: 1\n"
    "nodes: [{id: 1, listen: \"tcp://127.0.0.1:7101\"}]\n"
    "routers: [{id: 1, listen: \"tcp://127.0.0.1:7001\"}]\n"
    "timezone: UTC\n"
    "identities: [{name: order, limit: 1000}]\n"
    "traits:\n"
    "  - {name: points, type: counter, min: 0, expires: {months: 12}, ledger: true}\n"
    "  - {name: growth, type: counter}\n"
    "  - {name: city, type: date, birthday: true}\n" /* the trait that the rig can set */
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
    "      - {counter: points, of: amount, rate: 1, from: 2026-10-01, until: 2026-10-09}\n"
    "      - {counter: growth, of: line.amount, rate: 0.1, from: 2026-09-01,\n"
    "         where: \"category = milk\"}\n"
    "      - {counter: points, of: amount, rate: 0.5, from: 2026-09-01, level: [silver]}\n"
    "      - {counter: points, gives: 50, from: 2026-09-01, birthday: {of: city, in: month}}\n"
    "      - {counter: points, gives: 7, from: 2026-09-01, birthday: {of: city, in: day}}\n"
    "currency: CNY\n"
    "rates: {USD: 7}\n"
    "levels: {by: growth, steps: {silver: 1000}}\n";

static int setup(void **state)
{
    return records_setup_from(state, YAML, RULES_NEWEST);
}

static int64_t growth(struct world *w, unsigned person)
{
    return view_counter(world_view(w, 0, id_of(w, person)), "growth");
}

#define assert_points(person, n) assert_int_equal(balance(w, person), n)
#define assert_one(condition) assert_int_equal(count(w, condition), 1)
#define MILK "| sku=M category=milk qty=2 amount=300 "
#define NAPPIES "| sku=N category=nappies qty=1 amount=200 "

/* --- earning --- */

static void test_rules_add_exactly_and_round_down_once(void **state)
{
    struct world *w = *state;
    const struct {
        const char *order;
        int64_t points;
    } CASES[] = {{"ago=41 | no=A amount=10.6", 10},
                 {"ago=40 | no=A amount=10.6", 21},
                 {"ago=32 | no=A amount=10.6", 21},
                 {"ago=31 | no=A amount=10.6", 10},
                 {"| no=A amount=10.6 currency=USD", 74},
                 {"| no=A amount=112 shipping=12", 100},
                 {"| no=A amount=-5", 0},
                 {"points=0 | no=A amount=100", 0},
                 {"ago=35 | no=A amount=9000000000000", BOOKING_AMOUNT_MAX}};
    for (unsigned i = 0; i < sizeof CASES / sizeof *CASES; i++) {
        SEND("%u %s", i + 1, CASES[i].order);
        assert_points(i + 1, CASES[i].points);
    }
    world_check(w);
}

static void test_a_correction_earns_on_the_day_of_its_order(void **state)
{
    struct world *w = *state;
    SEND("1 ago=35 | no=A amount=100 updated=1");
    SEND("1 | no=A amount=80 updated=2");
    SEND("2 | no=A amount=80 updated=2");
    SEND("2 ago=35 | no=A amount=100 updated=1");
    for (unsigned person = 1; person <= 2; person++) {
        SEND("%u | no=A refund=R amount=10", person);
        assert_string_equal(entries(w, person), "A:200, A (corrected):-40, A (refund):-20");
    }
    SEND("3 ago=80 | no=A amount=100");
    SEND("3 | no=A amount=80");
    assert_points(3, 0);
    world_check(w);
}

static void test_points_follow_what_refunds_leave(void **state)
{
    struct world *w = *state;
    SEND("1 | no=A " NAPPIES MILK);
    SEND("1 | no=A refund=R1 | sku=N");
    assert_points(1, 300);
    assert_int_equal(growth(w, 1), 30);
    SEND("1 points=40 | no=A refund=R2 | sku=M qty=1");
    assert_points(1, 260);
    assert_int_equal(growth(w, 1), 15);
    SEND("1 | no=A refund=R3 amount=100");
    assert_points(1, 160);
    assert_int_equal(growth(w, 1), 5);
    world_check(w);
}

static void test_a_backdated_rule_waits_for_the_next_version(void **state)
{
    struct world *w = *state;
    size_t n = w->schema->events[0].n_earn;
    w->schema->events[0].n_earn = 0;
    SEND("1 ago=5 | no=A amount=100 updated=1");
    SEND("4 ago=5 | no=A amount=100 updated=1");
    w->schema->events[0].n_earn = n;
    for (unsigned person = 1; person <= 3; person++)
        SEND("%u ago=5 | no=A amount=100 updated=1", person);
    assert_summary(1, "1 orders of 100, 5 to 5 days ago, 0 points");
    SEND("1 2 id=link");
    SEND("3 4 id=link");
    assert_points(1, 0);
    assert_points(3, 0);
    SEND("1 ago=5 | no=A amount=100 updated=2");
    assert_points(1, 100);
    world_check(w);
}

static void test_an_order_keeps_the_level_that_it_found(void **state)
{
    struct world *w = *state;
    SEND("1 growth=1000 | no=A amount=100");
    assert_points(1, 100);
    SEND("1 | no=B amount=10");
    assert_points(1, 115);
    SEND("1 | no=A amount=200");
    assert_points(1, 215);
    SEND("1 | no=B amount=20");
    assert_points(1, 230);

    SEND("2 growth=1000 points=0 | no=A amount=100");
    SEND("2 growth=1000 points=null | no=A amount=100");
    assert_points(2, 100); /* its own growth gives it no bonus */
    world_check(w);
    world_replay(w);
}

static void test_an_order_keeps_the_birthday_that_it_found(void **state)
{
    struct world *w = *state;
    SEND("1 ago=5 city=--11-05 | no=A amount=110 shipping=10");
    assert_points(1, 157);
    SEND("1 ago=4 | no=B amount=1");
    SEND("1 ago=10 | no=C amount=1");
    assert_points(1, 157 + 52);
    SEND("1 id=moved city=1990-03-01");
    SEND("1 | no=A amount=90 shipping=10");
    SEND("1 | no=A refund=R1 amount=30");
    assert_points(1, 107 + 52);
    SEND("1 | no=A refund=R2 amount=50");
    assert_points(1, 52);
}

static void test_earned_points_need_no_right_to_the_counter(void **state)
{
    struct world *w = *state;
    uint8_t ids[4];
    bytes_store_u32(ids, name_id_of(NAME_TRAIT, bytes_of_str("points")));
    SEND("1 | no=A amount=50 updated=1");
    SEND("1 | no=A amount=100 updated=2");
    SEND("2 points=100 | no=A amount=100");
    for (unsigned person = 1; person <= 2; person++) {
        struct saga_start refund = event_start(w, "%u | no=A refund=R amount=10", person);
        refund.in.ingest.barred = bytes_of(ids, sizeof ids);
        assert_int_equal(run_saga(w, &refund).code, person == 1 ? ERR_OK : ERR_DENIED);
    }
    assert_points(1, 90);
}

/* --- lines and charges --- */

static void test_an_exchange_replaces_lines(void **state)
{
    struct world *w = *state;
    SEND("1 points=500 | no=A " MILK NAPPIES);
    SEND("1 | no=A exchange=E9 | sku=N qty=-1 amount=-200 | sku=L qty=1 amount=200");
    assert_summary(1, "1 orders of 500, 0 to 0 days ago, 500 points");
    SEND("1 | no=A exchange=E10 | sku=L qty=-1 | sku=X category=milk qty=1 amount=400");
    assert_summary(1, "1 orders of 700, 0 to 0 days ago, 500 points");
    assert_int_equal(growth(w, 1), 70);
    assert_one("count(order.line) = 2 and count(order.refund) = 0");
    SEND("1 | no=A refund=A1 | sku=X");
    assert_summary(1, "1 orders of 300, 0 to 0 days ago, 300 points");
    SEND("1 | no=A exchange=E11 amount=-20 | sku=M qty=-1 | sku=Y qty=1 amount=100");
    assert_one("sum(order.amount) = 280 and sum(order.refund.amount) = 420");
    SEND("1 | no=A exchange=E11 void=1");
    assert_one("sum(order.amount) = 300 and sum(order.line.qty) = 2");
    world_check(w);
}

static void test_an_exchange_keeps_the_discount(void **state)
{
    struct world *w = *state;
    struct schema_event *order = w->schema->events;
    struct schema_earn *rules = arena_alloc(&w->arena, (order->n_earn + 1) * sizeof *rules);
    SEND("1 | no=A amount=270 " MILK);
    memcpy(rules + 1, order->earn, order->n_earn++ * sizeof *rules);
    rules[0] = (struct schema_earn){.counter = rules[1].counter}; /* the others change places */
    order->earn = rules;
    SEND("1 | no=A exchange=E | sku=M qty=-1 amount=-150 | sku=X category=milk qty=1 amount=150");
    assert_points(1, 270);
    assert_int_equal(growth(w, 1), 27);
    SEND("1 | no=A refund=R | sku=X");
    assert_points(1, 135);
}

static void test_a_returned_line_goes_by_its_price(void **state)
{
    struct world *w = *state;
    SEND("1 | no=A | sku=T qty=1 amount=300 | sku=T qty=1 amount=0");
    SEND("1 | no=A refund=R | sku=T qty=1 amount=0");
    assert_one("sum(order.line.amount) = 300 and sum(order.line.qty) = 1");
    SEND("2 | no=A | sku=T qty=1 amount=0 | sku=T qty=1 amount=10 | sku=T qty=3 amount=100");
    SEND("2 | no=A refund=R | sku=T qty=1 amount=33.33");
    assert_one("count(order.line) = 3 and sum(order.line.qty) = 4");
}

static void test_only_derived_fields_follow_the_lines(void **state)
{
    struct world *w = *state;
    SEND("1 | no=A " MILK NAPPIES);
    SEND("2 | no=A category=milk " MILK NAPPIES);
    SEND("3 | no=A " MILK "| sku=B amount=1");
    for (unsigned person = 1; person <= 3; person++)
        SEND("%u | no=A refund=R | sku=M", person);
    assert_one("count(order where category = \"milk\", 30d) = 1");
    assert_one("count(order where category = \"nappies\", 30d) = 1");
    world_check(w);
}

static void test_charges_are_no_goods(void **state)
{
    struct world *w = *state;
    SEND("1 points=27 | no=A amount=282 shipping=12 | sku=A qty=5 amount=300");
    SEND("1 | no=A refund=R1 | sku=A qty=2");
    assert_summary(1, "1 orders of 174, 0 to 0 days ago, 16 points");
    SEND("1 | no=A refund=R2 shipping=5");
    SEND("1 | no=A refund=R3 shipping=5 amount=5");
    assert_summary(1, "1 orders of 164, 0 to 0 days ago, 16 points");
    SEND("1 | no=A refund=R4 | sku=A");
    assert_summary(1, "1 orders of 2, 0 to 0 days ago, 0 points");
}

static void test_older_versions_keep_their_arithmetic(void **state)
{
    struct world *w = *state;
    w->schema->events[0].n_earn = 0;
    records_rules = RULES_PROGRAMME - 1;
    SEND("1 points=500 | no=A amount=512 shipping=12 " MILK NAPPIES "| sku=M qty=2 amount=0");
    SEND("1 | no=A refund=R1 amount=1");
    SEND("1 | no=B amount=5");
    SEND("1 | no=B void=1");
    records_rules = RULES_PROGRAMME;
    SEND("1 | no=B void=1 updated=2026-11-10T23:00:00");
    SEND("1 | no=A refund=R2 amount=255 | sku=M qty=2 amount=0");
    assert_points(1, 250);
    assert_one("sum(order.line.amount) = 200 and count(order where category = \"milk\", 30d) = 1");
    assert_one("sum(order.refund.amount) = 255 and count(order.void) = 0");
    world_check(w);
}

static void test_seq_ranks_after_updated(void **state)
{
    struct world *w = *state;
    const struct {
        const char *versions[2];
        int64_t points;
    } CASES[] = {{{"amount=1000 updated=1", "amount=8 updated=1 seq=1"}, 8},
                 {{"void=1 updated=1 seq=1", "amount=100 updated=1 seq=2"}, 100},
                 {{"void=1 updated=1 seq=2", "amount=100 updated=1 seq=2"}, 0},
                 {{"amount=100 updated=1 seq=9", "amount=80 updated=2 seq=1"}, 80}};
    for (unsigned i = 0; i < 2 * sizeof CASES / sizeof *CASES; i++) {
        SEND("%u | no=A %s", i + 1, CASES[i / 2].versions[i % 2]);
        SEND("%u | no=A %s", i + 1, CASES[i / 2].versions[1 - i % 2]);
        assert_points(i + 1, CASES[i / 2].points);
    }
}

/* --- reversals --- */

static void test_reversals_take_what_is_left_on_their_day(void **state)
{
    struct world *w = *state;
    SEND("1 ago=20 | no=A refund=R9 amount=10");
    SEND("1 | no=Z void=1 amount=5");
    assert_one("count(order.refund) = 0 and count(order.void) = 0");
    SEND("1 ago=40 | no=A amount=30 currency=USD");
    SEND("1 ago=2 | no=A refund=R10 amount=99");
    assert_one("sum(order.refund.amount, 7d) = 140 and sum(order.refund.amount, 30d) = 210");
    SEND("1 | no=A refund=R9 amount=20");
    assert_one("sum(order.refund.amount, 7d) = 70 and count(order) = 0");
    world_check(w);
    SEND("1 | no=A refund=R10 void=1");
    SEND("1 | no=A void=1 updated=2026-11-01T10:00:00");
    SEND("1 | no=A void=1 updated=2026-11-09T10:00:00");
    assert_one("sum(order.void.amount, 30d) = 70 and count(order.void, 7d) = 0");
    SEND("1 | no=A amount=30 currency=USD updated=2026-11-05T10:00:00");
    assert_one("count(order.void) = 1 and count(order.void, 7d) = 1");
    world_check(w);
}

static void test_the_last_refund_may_lie_anywhere_in_the_book(void **state)
{
    struct world *w = *state;
    for (int i = 0; i < 20; i++)
        SEND("1 ago=%d | no=A%d amount=1", 30 + i, i);
    SEND("1 ago=9 | no=A3 refund=R");
    SEND("1 ago=5 | no=A9 refund=R");
    SEND("1 ago=7 | no=A14 refund=R");
    SEND("1 ago=1 | no=A6 refund=R");
    SEND("1 | no=A6 refund=R void=1");
    assert_one("last(order.refund) = 2026-11-05 and first(order.refund) = 2026-11-01");
    world_check(w);
}

static void test_a_record_retires_after_its_reversals(void **state)
{
    struct world *w = *state;
    SEND("1 ago=85 | no=A amount=300");
    SEND("1 ago=85 | no=B amount=40");
    SEND("1 | no=A refund=R");
    SEND("1 ago=85 | no=B void=1");
    pass_days(w, 60);
    world_check(w);
    assert_one("sum(order.refund.amount, 70d) = 300 and sum(order.void.amount, 70d) = 40");
    pass_days(w, 80);
    assert_int_equal(send_event(w, "1 | no=A amount=1").code, ERR_TOO_OLD);
    assert_one("sum(order.refund.amount) = 300 and last(order.void) = 2026-11-10");
    world_check(w);
    world_replay(w);
}

static void test_an_undo_takes_reversals_and_points_back(void **state)
{
    struct world *w = *state;
    FIRM("a1 ago=9 | no=A amount=100 updated=1");
    FIRM("a1 ago=8 | no=A refund=R1 amount=10");
    uint32_t import = import_begin(w, 7);
    IMPORT(import, "a1 ago=9 | no=A amount=500 updated=2");
    IMPORT(import, "a1 ago=1 | no=A refund=R2");
    assert_one("sum(order.refund.amount, 30d) = 500 and points = 0");
    import_undo(w, import);
    assert_one("sum(order.refund.amount, 30d) = 10 and points = 90");
}

static int setup_before(void **state)
{
    return records_setup_with(state, RULES_PROGRAMME - 1);
}

static void test_a_shard_waits_for_the_rules_of_a_version(void **state)
{
    struct world *w = *state;
    struct identity ids[] = {id_of(w, WORLD_SHARDS), id_of(w, 1), id_of(w, WORLD_SHARDS)};
    one_id winner = send_event(w, "1 | order_no=A amount=5").profile;
    struct command c = {.type = COMMAND_RULES,
                        .rules = RULES_PROGRAMME,
                        .catalogue = machine_catalogue(w->machines[0])->version};
    struct command sync = {.type = COMMAND_SEGMENT_SYNC, .content = world_run_at(w, 0, &c).content};
    records_rules = RULES_PROGRAMME;
    assert_int_not_equal(send_event(w, "1 | order_no=A void=1").code, ERR_OK);
    one_id loser = send_event(w, "%d | order_no=A refund=R", WORLD_SHARDS).profile;
    c = world_pair(COMMAND_FREEZE, loser, winner, 0, ids);
    struct bytes content = world_run(w, &c).content;
    c = world_pair(COMMAND_ABSORB, winner, loser, 1, ids + 1);
    c.content = content;
    assert_int_equal(world_run(w, &c).status, REPLY_STALE);
    c.gate++;
    (void)world_run_at(w, shard_of_profile(w, winner), &sync);
    assert_int_equal(world_run(w, &c).status, REPLY_ABSORBED);
    assert_one("sum(order.refund.amount, 7d) = 5");
}

/* --- any order of arrival --- */

enum { MESSAGES = 12, MESSAGE_LEN = 256, SEEDS = 25 };

static void draw_message(struct rng *rng, char *out)
{
    static const char *const KINDS[] = {
        ("amount=470 shipping=20 " MILK NAPPIES),
        "amount=99",
        (NAPPIES MILK "| sku=M qty=1 amount=0"),
        ("currency=USD " MILK),
        "void=1",
        "refund=R1 amount=120",
        "refund=R1 void=1",
        "refund=R2 | sku=M qty=1 amount=150",
        "refund=R2 amount=30 shipping=20 | sku=X",
        "refund=R3",
        "exchange=E1 | sku=N qty=-1 | sku=X category=milk qty=1 amount=260",
        "exchange=E2 | sku=X qty=-1 amount=-260 | sku=Y qty=1 amount=60"};
    unsigned ago = 25 + (unsigned)rng_below(rng, 20), order = (unsigned)rng_below(rng, 2);
    unsigned updated = 1 + (unsigned)rng_below(rng, 3), seq = (unsigned)rng_below(rng, 2);
    (void)snprintf(out, MESSAGE_LEN,
                   "ago=%u | no=A%u updated=2026-11-0%uT10:00:00 seq=%u corrects=1 %s", ago, order,
                   updated, seq, KINDS[rng_below(rng, sizeof KINDS / sizeof *KINDS)]);
}

/* Both people of the world have the same figure: each step of a bisection counts both or none. */
static void assert_alike(struct world *w, const char *measure)
{
    char text[128];
    for (int bound = 0, step = 1 << 13; step > 0; step /= 2) {
        (void)snprintf(text, sizeof text, "%s >= %d", measure, bound + step);
        uint64_t n = count(w, text);
        assert_int_not_equal(n, 1);
        bound += n > 0 ? step : 0;
    }
}

static void assert_twins(struct world *w, unsigned a, unsigned b)
{
    static const char *const MEASURES[] = {"growth",
                                           "sum(order.line.amount)",
                                           "count(order.refund)",
                                           "sum(order.refund.amount)",
                                           "sum(order.refund.amount, 35d)",
                                           "count(order.void, 9d)",
                                           "sum(order.void.amount)"};
    assert_summary(a, summary(w, b));
    assert_string_equal(lots(w, a), lots(w, b));
    for (size_t i = 0; i < sizeof MEASURES / sizeof *MEASURES; i++)
        assert_alike(w, MEASURES[i]);
    world_check(w);
}

/* Person 1 gets all in order. Two others share them, shuffled and twice, and then merge. */
static void run_seed(struct world *w, uint64_t seed)
{
    char messages[MESSAGES][MESSAGE_LEN];
    unsigned other = seed % 2 ? 3 : 2 + WORLD_SHARDS;
    struct rng rng = rng_of_seed(seed);
    SEND("1 id=a points=2");
    SEND("2 id=b points=1");
    SEND("%u id=c points=1", other);
    for (size_t i = 0; i < MESSAGES; i++) {
        draw_message(&rng, messages[i]);
        SEND("1 %s", messages[i]);
    }
    for (size_t i = (size_t)2 * MESSAGES; i-- > 0;) {
        const char *message = messages[i < MESSAGES ? i : rng_below(&rng, MESSAGES)];
        SEND("%u %s", rng_below(&rng, 2) ? 2 : other, message);
    }
    const char *one = summary(w, 2), *another = summary(w, other);
    SEND("2 %u id=link", other);
    assert_twins(w, 1, 2);
    unlink_people(w, 2, other);
    assert_summary(2, one);
    assert_summary(other, another);
    world_check(w);
}

static void test_arrival_merges_and_unlinks_change_no_total(void **state)
{
    for (unsigned seed = 1; seed <= setting("STANDING_SEEDS", SEEDS); seed++) {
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
        TEST(test_rules_add_exactly_and_round_down_once),
        TEST(test_a_correction_earns_on_the_day_of_its_order),
        TEST(test_points_follow_what_refunds_leave),
        TEST(test_a_backdated_rule_waits_for_the_next_version),
        TEST(test_an_order_keeps_the_level_that_it_found),
        TEST(test_an_order_keeps_the_birthday_that_it_found),
        TEST(test_earned_points_need_no_right_to_the_counter),
        TEST(test_an_exchange_replaces_lines),
        TEST(test_an_exchange_keeps_the_discount),
        TEST(test_a_returned_line_goes_by_its_price),
        TEST(test_only_derived_fields_follow_the_lines),
        TEST(test_charges_are_no_goods),
        TEST(test_older_versions_keep_their_arithmetic),
        TEST(test_seq_ranks_after_updated),
        TEST(test_reversals_take_what_is_left_on_their_day),
        TEST(test_the_last_refund_may_lie_anywhere_in_the_book),
        TEST(test_a_record_retires_after_its_reversals),
        TEST(test_an_undo_takes_reversals_and_points_back),
        cmocka_unit_test_setup_teardown(test_a_shard_waits_for_the_rules_of_a_version, setup_before,
                                        world_teardown),
        TEST(test_arrival_merges_and_unlinks_change_no_total),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}

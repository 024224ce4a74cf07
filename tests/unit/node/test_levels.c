/* Kept, given and paid levels, from the event to the profile and the index. */
#include "imports_rig.h"

#include <base/iso_time.h>
#include <base/rng.h>
#include <cluster/rules.h>
#include <prepare/prepare.h>
#include <proto/doubt.h>

#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdio.h>

#include <cmocka.h>

#define YAML(end, levels)                                                                          \
    "cluster: levels\n"                                                                            \
    "data: ./data\n"                                                                               \
    "shards: 6\n"                                                                                  \
    "security: none\n"                                                                             \
    "replicas: 1\n"                                                                                \
    "nodes: [{id: 1, listen: \"tcp://127.0.0.1:7101\"}]\n"                                         \
    "routers: [{id: 1, listen: \"tcp://127.0.0.1:7001\"}]\n"                                       \
    "timezone: UTC\n"                                                                              \
    "identities: [{name: order, limit: 1000}]\n"                                                   \
    "traits:\n"                                                                                    \
    "  - {name: points, type: counter}\n"                                                          \
    "  - {name: spent, type: counter, expires: {months: 12, at: " end "}}\n"                       \
    "  - {name: card, type: counter, expires: {months: 12}}\n"                                     \
    "  - {name: given, type: enum}\n"                                                              \
    "  - {name: until, type: date}\n"                                                              \
    "events:\n"                                                                                    \
    "  order: {key: order_no, history_days: 500, keep_days: 90, metrics: [count],\n"               \
    "    fields: {order_no: text, amount: number}, earn: [\n"                                      \
    "    {counter: spent, of: amount, rate: 1, from: 2020-01-01},\n"                               \
    "    {counter: points, of: amount, rate: 1, from: 2026-01-01},\n"                              \
    "    {counter: points, of: amount, rate: 1, from: 2026-01-01, level: [gold, plus]}]}\n"        \
    "levels: {by: spent, given: {level: given, until: until}, paid: {plus: card}, " levels "}\n"
#define KEPT "keep: true, steps: {silver: 1000, gold: 5000}"

static int setup(void **state)
{
    return records_setup_from(state, YAML("month_end", KEPT), RULES_NEWEST);
}

static int setup_years(void **state)
{
    return records_setup_from(state, YAML("year_end", KEPT), RULES_NEWEST);
}

static int setup_balance(void **state)
{
    return records_setup_from(state, YAML("day", "steps: {basic: 0, silver: 1000, gold: 5000}"),
                              RULES_NEWEST);
}

static void buy(struct world *w, unsigned who, const char *day, int amount)
{
    SEND("%u ago=%d | order_no=%u/%s amount=%d", who, today(w) - date(day), who, day, amount);
}

/* NULL leaves a trait out. */
static struct saga_start gift(struct world *w, unsigned who, const char *level, const char *until,
                              msec_t ts)
{
    char *text = arena_alloc(&w->arena, 32);
    assert_non_null(text);
    (void)snprintf(text, 32, "%u id=g%u", who, w->next_message++);
    struct event_message e = read_event(w, text);
    const char *names[] = {"given", "until"}, *values[] = {level, until};
    for (size_t i = 0; i < 2; i++) {
        if (values[i])
            e.traits[e.n_traits++] = (struct named_value){.name = bytes_of_str(names[i]),
                                                          .type = VALUE_TEXT,
                                                          .text = bytes_of_str(values[i])};
    }
    e.ts = ts;
    struct prepare_rules rules = {.schema = w->schema, .now_ms = ++w->now};
    struct saga_start start = {.kind = SAGA_INGEST, .deadline_ms = 1000};
    struct error err;
    assert_int_equal(prepare_event(&e, &rules, &w->arena, &start.in.ingest, &records_ignored, &err),
                     ERR_OK);
    return start;
}

static void run(struct world *w, struct saga_start start, uint32_t import)
{
    start.in.ingest.import = import;
    assert_int_equal(run_saga(w, &start).code, ERR_OK);
}
#define GIVE(who, level, until) run(w, gift(w, who, level, until, 0), 0)

/* The profile and the index must agree. `until` is "" for no end. */
static void expect_level(struct world *w, unsigned who, const char *level, const char *until)
{
    const struct profile_view *v = world_view(w, 0, id_of(w, who));
    struct bytes name = v->level.len ? v->level : bytes_of_str("none");
    char got[80], wanted[80];
    (void)snprintf(got, sizeof got, "%.*s %.*s", (int)name.len, (const char *)name.data,
                   (int)v->level_until.len,
                   v->level_until.len ? (const char *)v->level_until.data : "");
    (void)snprintf(wanted, sizeof wanted, "%s %s", level, until);
    assert_string_equal((const char *)got, (const char *)wanted);
    (void)snprintf(wanted, sizeof wanted, "level = %s and %s%s", level,
                   *until ? "level_until = " : "not exists(level_until)", until);
    assert_true(count(w, wanted) > 0);
}

static void test_a_level_is_kept_for_a_year_and_then_reviewed(void **state)
{
    struct world *w = *state;
    for (unsigned who = 1; who <= 4; who++) {
        buy(w, who, "2026-01-10", 3000);
        buy(w, who, "2026-06-10", 2500);
        expect_level(w, who, "gold", "2027-06-30");
    }
    go_to_day(w, date("2027-03-05"));
    buy(w, 2, "2027-03-05", 1200);
    buy(w, 3, "2027-03-05", 5000);
    SEND("4 | order_no=4/2026-06-10 refund=R amount=600");
    go_to_day(w, date("2027-06-30"));
    expect_level(w, 1, "gold", "2027-06-30");
    expect_level(w, 2, "gold", "2027-06-30");
    expect_level(w, 3, "gold", "2028-06-30");
    expect_level(w, 4, "silver", "2028-01-31");
    assert_int_equal(count(w, "expiring(level, 1d) = 2"), 1);
    assert_int_equal(count(w, "expiring(level, 1d) = 1"), 1);
    pass_days(w, 1);
    expect_level(w, 1, "none", "");
    expect_level(w, 2, "silver", "2028-06-30");
    world_check(w);
}

static void test_last_years_gold_earns_double(void **state)
{
    struct world *w = *state;
    buy(w, 1, "2025-12-01", 6000);
    buy(w, 1, "2026-11-10", 100);
    assert_int_equal(balance(w, 1), 200);
    expect_level(w, 1, "gold", "2026-12-31");
}

static void test_a_second_card_begins_when_the_first_ends(void **state)
{
    struct world *w = *state;
    go_to_day(w, date("2027-01-10"));
    SEND("1 card=1 | order_no=A amount=0");
    SEND("2 id=two card=2");
    SEND("3 id=many card=1000000000000");
    expect_level(w, 3, "plus", "3228-01-10");
    go_to_day(w, date("2027-12-01"));
    SEND("1 card=1 | order_no=B amount=0");
    expect_level(w, 1, "plus", "2029-01-10");
    SEND("1 | order_no=A refund=R");
    expect_level(w, 1, "plus", "2028-12-01");
    go_to_day(w, date("2029-01-10"));
    expect_level(w, 2, "plus", "2029-01-10");
    buy(w, 2, "2029-01-10", 100);
    assert_int_equal(balance(w, 2), 200);
    world_check(w);
}

static void test_a_given_level_and_its_date_stay_together(void **state)
{
    struct world *w = *state;
    GIVE(1, "gold", "2026-12-31");
    const char *const bad[][2] = {
        {"glod", "2030-01-01"}, {"plus", "2027-02-30"}, {NULL, "2030-01-01"}};
    for (size_t i = 0; i < 3; i++) {
        GIVE(1, bad[i][0], bad[i][1]);
        assert_int_equal(records_ignored, 1);
        expect_level(w, 1, "gold", "2026-12-31");
    }
    GIVE(1, "silver", NULL);
    expect_level(w, 1, "silver", "");
    msec_t one_time = w->now;
    run(w, gift(w, 2, "gold", "2027-01-31", one_time), 0);
    run(w, gift(w, 3, "silver", "2027-12-31", one_time), 0);
    SEND("2 3 id=link");
    expect_level(w, 3, "gold", "2027-01-31");
    unlink_people(w, 2, 3);
    expect_level(w, 3, "silver", "2027-12-31");
    world_check(w);
}

/* Some pairs share a shard, and either person may be the older. */
static void test_a_merge_keeps_the_best_running_gift(void **state)
{
    struct world *w = *state;
    const char *const newer[][2] = {
        {"silver", NULL}, {"plus", "2020-01-01"}, {"none", NULL}, {"gold", "2029-01-01"}};
    for (unsigned i = 0; i < 96; i++) {
        unsigned a = 4 * i + 1, b = a + 1;
        uint32_t import = i % 3 == 0 ? import_begin(w, 7) : 0;
        SEND("%u id=a%u", a, i);
        for (int k = 0; i % 3 == 1 && k < 2; k++) /* the gift will wait in the inbox */
            SEND("%u %u id=b%u-%d", a, a + 2, i, k);
        run(w, gift(w, a, "gold", "2030-01-01", 0), import);
        GIVE(b, newer[i % 4][0], newer[i % 4][1]);
        SEND("%u %u id=link%u", i & 4 ? a : b, i & 4 ? b : a, i);
        expect_level(w, b, "gold", "2030-01-01");
        world_check(w);
        if (import)
            import_undo(w, import);
        else
            unlink_people(w, a, b);
        bool runs = i % 4 == 0 || i % 4 == 3;
        expect_level(w, b, runs ? newer[i % 4][0] : "none", i % 4 == 3 ? "2029-01-01" : "");
    }
    world_check(w);
    world_replay(w);
}

static void test_a_partial_refund_takes_a_card_unless_it_names_0(void **state)
{
    struct world *w = *state;
    for (unsigned who = 1; who <= 3; who++)
        SEND("%u card=1 | order_no=A amount=300", who);
    assert_int_equal(send_event(w, "1 | order_no=A refund=R amount=10").doubts, 0);
    assert_int_equal(send_event(w, "2 card=0 | order_no=A refund=R amount=10").doubts, 0);
    assert_int_equal(send_event(w, "3 | order_no=A refund=R").doubts, 0);
    assert_int_equal(count(w, "level = plus"), 1);
}

static void test_without_keep_the_balance_decides(void **state)
{
    struct world *w = *state;
    buy(w, 1, "2026-01-10", 3000);
    buy(w, 1, "2026-06-10", 2500);
    SEND("2 id=nothing");
    SEND("3 id=debt spent=-5");
    GIVE(3, "basic", "2027-01-10");
    expect_level(w, 1, "gold", "2027-01-10");
    expect_level(w, 2, "basic", "");
    expect_level(w, 3, "basic", "2027-01-10");
    go_to_day(w, date("2027-01-11"));
    expect_level(w, 1, "silver", "2027-06-10");
    expect_level(w, 3, "none", "");
    go_to_day(w, date("2027-06-11"));
    assert_int_equal(count(w, "level = basic"), 2);
    world_check(w);
}

/* --- a model that has no lots: it lives through each day of a person --- */

enum { PEOPLE = 4, STEPS = 110, DAYS = 9000, PLUS = 3 };
static const char *const NAMES[] = {"none", "silver", "gold", "plus"};

struct deed {
    enum { NOTHING, ORDER, CARD, GIFT } kind;
    unsigned who;
    int day;    /* from the model's first; of a gift, its last */
    int amount; /* after refunds; of a gift, the rank */
};

struct model {
    int32_t first_day;
    int month[DAYS]; /* from 12 */
    struct deed deeds[STEPS];
    bool is_linked[PEOPLE / 2]; /* 1 with 2, and 3 with 4 */
};

static int rank_of_year(const int *months, int last)
{
    int sum = 0;
    for (int i = 0; i < 12; i++)
        sum += months[last - i];
    return (sum >= 1000) + (sum >= 5000);
}

static int year_after(const struct model *m, int day)
{
    int year, month, mday;
    clock_date_of_day(m->first_day + day, &year, &month, &mday);
    return clock_day_of_date(year + 1, month, month == 2 && mday == 29 ? 28 : mday) - m->first_day;
}

static void replay(const struct model *m, unsigned who, int *ranks)
{
    int spent[DAYS] = {0}, cards[DAYS] = {0}, months[DAYS / 28 + 12] = {0};
    struct deed given = {0};
    for (const struct deed *d = m->deeds; d < m->deeds + STEPS; d++) {
        unsigned pair = (who - 1) / 2;
        if (d->kind == NOTHING || (m->is_linked[pair] ? (d->who - 1) / 2 != pair : d->who != who))
            continue;
        if (d->kind == GIFT)
            given = *d;
        else
            (d->kind == ORDER ? spent : cards)[d->day] += d->amount;
    }
    for (int day = 0, rank = 0, last_month = 0, paid = -1; day < DAYS; day++) {
        int month = m->month[day];
        if (rank > 0 && month > last_month) {
            rank = rank_of_year(months, last_month);
            last_month += 12;
        }
        months[month] += spent[day];
        if (spent[day] > 0 && rank_of_year(months, month) > rank) {
            rank = rank_of_year(months, month);
            last_month = month + 12;
        }
        for (int i = 0; i < cards[day]; i++)
            paid = year_after(m, paid > day ? paid : day);
        ranks[day] = day <= paid ? PLUS : rank;
        if (day <= given.day && given.amount > ranks[day])
            ranks[day] = given.amount;
    }
}

static void compare(struct world *w, const struct model *m)
{
    int ranks[DAYS], now = today(w) - m->first_day;
    uint64_t n_falling = 0, n_gold = 0;
    for (unsigned who = 1; who <= PEOPLE; who++) {
        if (who % 2 == 0 && m->is_linked[who / 2 - 1])
            continue;
        replay(m, who, ranks);
        int end = now;
        while (end < DAYS && ranks[end] == ranks[now])
            end++;
        expect_level(w, who, NAMES[ranks[now]],
                     end < DAYS ? iso_time_date(m->first_day + end - 1).text : "");
        n_falling += end <= now + 30;
        n_gold += ranks[now] == 2;
    }
    assert_int_equal(count(w, "expiring(level, 30d) >= 1"), n_falling);
    assert_int_equal(count(w, "level = gold"), n_gold);
}

static int below(struct rng *rng, int n)
{
    return (int)rng_below(rng, (uint32_t)n);
}

static void add_deed(struct world *w, struct model *m, struct rng *rng, int step, uint32_t import)
{
    unsigned who = 1 + (unsigned)below(rng, PEOPLE);
    int now = today(w) - m->first_day, ago = below(rng, 4) ? 0 : below(rng, 450),
        dice = below(rng, 24);
    struct deed *d = &m->deeds[step];
    if (dice == 0) {
        *d = (struct deed){CARD, who, now - ago, 1};
        run(w, event_start(w, "%u id=c%d ago=%d card=1", who, step, ago), import);
    } else if (dice < 4) {
        *d = (struct deed){GIFT, who, below(rng, 6) ? now + below(rng, 200) : DAYS, below(rng, 3)};
        run(w,
            gift(w, who, NAMES[d->amount],
                 d->day < DAYS ? iso_time_date(m->first_day + d->day).text : NULL, 0),
            import);
    } else {
        *d = (struct deed){ORDER, who, now - ago, 250 * (1 + below(rng, 12))};
        run(w, event_start(w, "%u ago=%d | order_no=O%d amount=%d", who, ago, step, d->amount),
            import);
    }
}

/* After an unlink, an ordinary event would not link them again. */
static void link_by_hand(struct world *w, unsigned a, unsigned b)
{
    struct saga_start start = event_start(w, "%u %u id=l%u", a, b, w->next_message++);
    start.in.ingest.mandate = MANDATE_OPERATOR;
    run(w, start, 0);
}

/* At a merge, the better running gift of the two counts as given again. */
static struct deed best_gift(const struct model *m, unsigned pair, int now)
{
    struct deed last[2] = {0}, best = {0};
    for (const struct deed *d = m->deeds; d < m->deeds + STEPS; d++) {
        if (d->kind == GIFT && (d->who - 1) / 2 == pair)
            last[d->who % 2] = *d;
    }
    for (const struct deed *d = last; d < last + 2; d++) {
        if (d->amount > 0 && d->day >= now &&
            (d->amount > best.amount || (d->amount == best.amount && d->day > best.day)))
            best = *d;
    }
    return best;
}

static void take_step(struct world *w, struct model *m, struct rng *rng, int step)
{
    int dice = below(rng, 12), earlier = step - below(rng, step < 30 ? step + 1 : 30);
    unsigned pair = (unsigned)below(rng, PEOPLE / 2);
    struct deed *d = &m->deeds[earlier];
    if (dice == 0) {
        if (m->is_linked[pair])
            unlink_people(w, 2 * pair + 1, 2 * pair + 2);
        else
            link_by_hand(w, 2 * pair + 1, 2 * pair + 2);
        m->is_linked[pair] = !m->is_linked[pair];
        if (m->is_linked[pair])
            m->deeds[step] = best_gift(m, pair, today(w) - m->first_day);
    } else if (dice == 1) {
        uint32_t import = import_begin(w, 7);
        add_deed(w, m, rng, step, import);
        pass_days(w, 3);
        compare(w, m);
        import_undo(w, import);
        m->deeds[step].kind = NOTHING;
    } else if (dice < 6 && d->kind == ORDER && d->amount > 0 &&
               today(w) - m->first_day - d->day < 490) {
        int back = 250 * (1 + below(rng, d->amount / 250));
        SEND("%u | order_no=O%d refund=R%d amount=%d", d->who, earlier, step, back);
        d->amount -= back;
    } else {
        add_deed(w, m, rng, step, 0);
    }
}

/* Five years pass, so that lots expire and orders are retired. */
static void test_levels_equal_a_replay_day_by_day(void **state)
{
    for (unsigned seed = 1; seed <= setting("LEVELS_SEEDS", 6); seed++) {
        assert_int_equal(setup(state), 0);
        struct world *w = *state;
        struct model m = {.first_day = date("2025-01-01")};
        struct rng rng = rng_of_seed(seed);
        print_message("seed %u\n", seed);
        for (int day = 0, year, month, mday; day < DAYS; day++) {
            clock_date_of_day(m.first_day + day, &year, &month, &mday);
            m.month[day] = 12 * (year - 2024) + month - 1;
        }
        for (unsigned who = 1; who <= PEOPLE; who++)
            SEND("%u id=join%u", who, who);
        for (int step = 0; step < STEPS; step++) {
            take_step(w, &m, &rng, step);
            compare(w, &m);
            go_to_day(w, below(&rng, 3) ? today(w) + below(&rng, 30)
                                        : clock_month_start(today(w), 1) - 1);
            compare(w, &m);
            pass_days(w, 1);
            compare(w, &m);
            world_check(w);
        }
        world_replay(w);
        assert_int_equal(world_teardown(state), 0);
    }
}

int main(void)
{
#define TEST(name, setup) cmocka_unit_test_setup_teardown(name, setup, world_teardown)
    const struct CMUnitTest tests[] = {
        TEST(test_a_level_is_kept_for_a_year_and_then_reviewed, setup),
        TEST(test_last_years_gold_earns_double, setup_years),
        TEST(test_a_second_card_begins_when_the_first_ends, setup),
        TEST(test_a_given_level_and_its_date_stay_together, setup),
        TEST(test_a_merge_keeps_the_best_running_gift, setup),
        TEST(test_a_partial_refund_takes_a_card_unless_it_names_0, setup),
        TEST(test_without_keep_the_balance_decides, setup_balance),
        cmocka_unit_test(test_levels_equal_a_replay_day_by_day),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}

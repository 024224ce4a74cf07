/* Points from the event to the index: real preparation, sagas and machines of three shards. */
#include "saga_rig.h"

#include <base/rng.h>
#include <prepare/prepare.h>

#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdio.h>

#include <cmocka.h>

static struct schema_trait *points(struct world *w)
{
    const struct schema_trait *t = schema_trait_by_name(w->schema, bytes_of_str("points"));
    return &w->schema->traits[t - w->schema->traits];
}

static int setup(void **state)
{
    if (world_setup(state) != 0 || clock_set_timezone("UTC") != 0)
        return -1;
    points(*state)->expires = (struct schema_expiry){2, EXPIRY_DAY};
    points(*state)->has_ledger = true;
    go_to_day(*state, date("2026-11-10"));
    return 0;
}

/* --- sending --- */

struct deal {
    unsigned who[3];
    int64_t add, spend, spend_growth;
    int32_t age_days;
    const char *message; /* NULL: a new one */
};
#define SEND(w, ...) send_deal(w, &(struct deal){__VA_ARGS__})

static struct named_value amount_of(const char *name, int64_t n)
{
    return (struct named_value){.name = bytes_of_str(name), .type = VALUE_INTEGER, .integer = n};
}

static struct saga_answer send_deal(struct world *w, const struct deal *d)
{
    char fresh[32];
    (void)snprintf(fresh, sizeof fresh, "deal-number-%012u", w->next_message++);
    struct named_identity ids[3];
    struct named_value add = amount_of("points", d->add);
    struct named_value spends[] = {amount_of("points", d->spend),
                                   amount_of("growth", d->spend_growth)};
    struct event_message e = {.message_id = bytes_of_str(d->message ? d->message : fresh),
                              .ts = ++w->now - (msec_t)d->age_days * MSEC_PER_DAY,
                              .source = bytes_of_str("till"),
                              .ids = ids,
                              .counters = &add,
                              .n_counters = 1,
                              .spends = spends,
                              .n_spends = 2};
    for (; e.n_ids < 3 && d->who[e.n_ids]; e.n_ids++)
        ids[e.n_ids] =
            (struct named_identity){bytes_of_str("order"), id_of(w, d->who[e.n_ids]).value};
    struct prepare_rules rules = {.schema = w->schema, .is_strict = true, .now_ms = w->now};
    struct saga_start start = {.kind = SAGA_INGEST, .deadline_ms = 1000};
    struct error err;
    uint32_t ignored;
    assert_int_equal(prepare_event(&e, &rules, &w->arena, &start.in.ingest, &ignored, &err),
                     ERR_OK);
    return run_saga(w, &start);
}

/* --- looking --- */

#define assert_short(answer, wanted)                                                               \
    do {                                                                                           \
        struct saga_answer got = (answer);                                                         \
        assert_int_equal(got.code, ERR_SHORT);                                                     \
        assert_int_equal(got.balance, wanted);                                                     \
    } while (0)

/* --- spends --- */

static void test_a_refused_spend_links_nothing_and_invents_nobody(void **state)
{
    struct world *w = *state;
    assert_short(SEND(w, .who = {1}, .spend = 1), 0);
    assert_short(SEND(w, .who = {1, 2, 4}, .spend = 1), 0);
    assert_int_equal(count(w, "true"), 0);
    SEND(w, .who = {1, 5}, .add = 60);
    SEND(w, .who = {2}, .add = 30);
    assert_short(SEND(w, .who = {1, 4}, .spend = 61, .add = 500), 60);
    assert_short(SEND(w, .who = {4, 1, 5}, .spend = 61), 60);
    assert_short(SEND(w, .who = {4, 1, 2}, .spend = 91), 90);
    assert_short(SEND(w, .who = {1}, .spend = 1, .spend_growth = 1), 0);
    assert_null(world_view(w, 0, id_of(w, 4)));
    assert_int_equal(count(w, "points = 60 or points = 30"), 2);
    assert_int_equal(SEND(w, .who = {4, 1, 2}, .spend = 90).code, ERR_OK);
    assert_int_equal(count(w, "true"), 1);
    assert_int_equal(balance(w, 2), 0);
    world_check(w);
}

static void test_a_person_who_cannot_be_linked_does_not_pay(void **state)
{
    struct world *w = *state;
    for (size_t i = 0; i < w->schema->n_namespaces; i++)
        w->schema->namespaces[i].limit = 1;
    SEND(w, .who = {1}, .add = 5);
    SEND(w, .who = {2}, .add = 100);
    assert_short(SEND(w, .who = {1, 2}, .spend = 50), 5);
    assert_int_equal(balance(w, 2), 100);
}

static void test_copies_of_a_spend_get_the_first_answer(void **state)
{
    struct world *w = *state;
    SEND(w, .who = {1}, .add = 500);
    SEND(w, .who = {2}, .add = 10);
    assert_int_equal(SEND(w, .who = {2}, .spend = 10, .message = "paid").code, ERR_OK);
    assert_short(SEND(w, .who = {2}, .spend = 10, .message = "one"), 0);
    assert_true(SEND(w, .who = {3, 2}, .spend = 10, .message = "paid").duplicate);
    assert_short(SEND(w, .who = {4, 2}, .spend = 10, .message = "two"), 0);
    SEND(w, .who = {2, 1});
    assert_true(SEND(w, .who = {2}, .spend = 10, .message = "paid").duplicate);
    assert_short(SEND(w, .who = {2}, .spend = 10, .message = "one"), 500);
    assert_short(SEND(w, .who = {4, 2}, .spend = 10, .message = "two"), 500);
    assert_int_equal(balance(w, 1), 500);
}

static void test_frozen_points_are_spent_at_the_winner_only(void **state)
{
    struct world *w = *state;
    one_id winner = SEND(w, .who = {1}).profile;
    one_id loser = SEND(w, .who = {2}, .add = 100).profile;
    struct identity pair[] = {id_of(w, 2), id_of(w, 1)};
    struct command freeze = world_pair(COMMAND_FREEZE, loser, winner, 0, pair);
    assert_int_equal(world_run(w, &freeze).status, REPLY_FROZEN);
    assert_int_equal(SEND(w, .who = {4, 2}, .spend = 70).profile, winner);
    assert_short(SEND(w, .who = {1}, .spend = 70), 30);
    world_check(w);
}

/* --- expiry --- */

static void test_last_days(void **state)
{
    static const struct {
        struct schema_expiry rule;
        const char *earned, *last;
    } CASES[] = {
        {{12, EXPIRY_DAY}, "2025-11-12", "2026-11-12"},
        {{12, EXPIRY_DAY}, "2024-02-29", "2025-02-28"},
        {{2, EXPIRY_DAY}, "2023-12-31", "2024-02-29"},
        {{12, EXPIRY_MONTH_END}, "2025-12-01", "2026-12-31"},
        {{12, EXPIRY_YEAR_END}, "2025-01-01", "2026-12-31"},
        {{6, EXPIRY_YEAR_END}, "2025-06-30", "2025-12-31"},
        {{6, EXPIRY_YEAR_END}, "2025-07-01", "2026-12-31"},
    };
    (void)state;
    for (size_t i = 0; i < sizeof CASES / sizeof *CASES; i++)
        assert_int_equal(schema_last_day(&CASES[i].rule, date(CASES[i].earned)),
                         date(CASES[i].last));
}

static void test_points_last_through_their_day_and_levels_follow(void **state)
{
    struct world *w = *state;
    w->schema->level_by = points(w);
    SEND(w, .who = {1}, .add = 1001);
    go_to_day(w, date("2026-11-30"));
    assert_int_equal(count(w, "expiring(points, next_month) = 0"), 1);
    go_to_day(w, date("2026-12-01"));
    assert_int_equal(count(w, "expiring(points, next_month) = 1001"), 1);
    assert_int_equal(count(w, "expiring(points, this_month) = 0"), 1);
    go_to_day(w, date("2027-01-10"));
    assert_int_equal(SEND(w, .who = {1}, .spend = 1).code, ERR_OK);
    assert_int_equal(count(w, "expiring(points, next_month) = 0"), 1);
    assert_int_equal(count(w, "expiring(points, this_month) = 1000 and level = silver"), 1);
    go_to_day(w, date("2027-01-11"));
    assert_short(SEND(w, .who = {1}, .spend = 1, .age_days = 5), 0);
    assert_int_equal(count(w, "points = 0 and level = none"), 1);
    assert_int_equal(world_view(w, 0, id_of(w, 1))->level.len, 0);
}

static void test_history_is_not_charged_twice(void **state)
{
    struct world *w = *state;
    SEND(w, .who = {1}, .add = 100, .age_days = 200);
    SEND(w, .who = {1}, .add = -80, .age_days = 190);
    SEND(w, .who = {1}, .add = 7);
    struct statement_account a = statement(w, 1);
    assert_int_equal(a.balance, 7);
    assert_int_equal(a.n_entries, 4);
    assert_true(a.entries[2].is_expiry);
    assert_int_equal(a.entries[2].amount, -20);
}

static void test_mistakes_in_expiring_are_refused(void **state)
{
    static const char *const TEXTS[] = {
        "expiring(growth, 3d) > 0",          "expiring(points) > 0",
        "expiring(points, 0d) > 0",          "expiring(points, soon) > 0",
        "expiring(points, 4294967297d) > 0", "expiring(points, 3d)"};
    struct world *w = *state;
    struct expr *e;
    for (size_t i = 0; i < sizeof TEXTS / sizeof *TEXTS; i++)
        assert_int_not_equal(expr_parse(bytes_of_str(TEXTS[i]), w->schema, &w->arena, &e, NULL),
                             ERR_OK);
}

/* --- ledgers --- */

static void test_a_long_ledger_is_bounded_and_still_adds_up(void **state)
{
    enum { N = 13000 };
    struct world *w = *state;
    SEND(w, .who = {1});
    for (int i = 1; i <= N; i++)
        SEND(w, .who = {2}, .add = i);
    struct bytes block, first = bytes_of("F\0\0\0\0\0\0\0\1L\0\0\0\0", 14);
    assert_false(store_get(w->stores[2], first, &block));
    world_check(w);
    SEND(w, .who = {2, 1});
    world_check(w);
    struct statement_account a = statement(w, 1);
    int64_t hidden = N - STATEMENT_ENTRIES_MAX;
    assert_int_equal(a.n_entries, STATEMENT_ENTRIES_MAX);
    assert_int_equal(a.entries[0].amount, hidden + 1);
    assert_int_equal(a.carried, hidden * (hidden + 1) / 2);
}

static void test_check_finds_a_missing_block(void **state)
{
    struct world *w = *state;
    SEND(w, .who = {2}, .add = 1);
    store_del(w->stores[2], bytes_of("F\0\0\0\0\0\0\0\1L\0\0\0\0", 14));
    assert_int_equal(world_run_at(w, 2, &(struct command){.type = COMMAND_CHECK}).n_counts, 1);
}

static void test_an_unlink_parts_lots_and_an_erasure_drops_the_ledger(void **state)
{
    struct world *w = *state;
    struct identity ids[] = {id_of(w, 1), id_of(w, 2)};
    SEND(w, .who = {1}, .add = 100, .age_days = 30);
    SEND(w, .who = {2}, .add = 20);
    struct command c = {.type = COMMAND_UNLINK, .ids = ids, .n_ids = 2};
    c.profile = SEND(w, .who = {2, 1}, .spend = 50).profile;
    assert_int_equal(world_run(w, &c).status, REPLY_PARTED);
    assert_int_equal(count(w, "points = 100 or points = -30"), 2);
    assert_int_equal(statement(w, 2).n_entries, 2);
    assert_short(SEND(w, .who = {2}, .spend = 1), -30);
    go_to_day(w, today(w) + 40);
    assert_int_equal(count(w, "points = 0"), 2); /* the spender's own 20 do not come back */
    c = (struct command){.type = COMMAND_ERASE, .profile = c.profile, .epoch = 1};
    assert_int_equal(world_run(w, &c).status, REPLY_ERASING);
    world_check(w);
}

/* --- against a model that throws expired points away --- */

enum { PEOPLE = 40, HORIZON = 64 };

struct purse {
    int64_t left[HORIZON]; /* by days until they expire */
    int64_t debt;
};
struct model {
    struct purse purses[PEOPLE + 1];
    unsigned owner[PEOPLE + 1];
};

static int64_t within(const struct purse *p, unsigned days)
{
    int64_t sum = 0;
    for (unsigned i = 0; i < days; i++)
        sum += p->left[i];
    return sum;
}

static int64_t worth(const struct purse *p)
{
    return within(p, HORIZON) - p->debt;
}

static void purse_take(struct purse *p, int64_t n)
{
    for (unsigned i = 0; i < HORIZON; i++) {
        for (; n > 0 && p->left[i] > 0; n--)
            p->left[i]--;
    }
    p->debt += n;
}

static void purse_give(struct purse *p, int64_t n, int32_t days_left)
{
    for (; n > 0 && p->debt > 0; n--)
        p->debt--;
    if (days_left >= 0)
        p->left[days_left] += n;
}

static void model_join(struct model *m, unsigned a, unsigned b)
{
    for (unsigned i = 0; i < HORIZON; i++)
        m->purses[a].left[i] += m->purses[b].left[i];
    m->purses[a].debt += m->purses[b].debt;
    for (unsigned i = 1; i <= PEOPLE; i++)
        m->owner[i] = m->owner[i] == b ? a : m->owner[i];
}

static void pass_days(struct world *w, struct model *m, unsigned days)
{
    go_to_day(w, today(w) + (int32_t)days);
    for (unsigned i = 1; i <= PEOPLE; i++) {
        for (unsigned k = 0; k < HORIZON; k++)
            m->purses[i].left[k] = k + days < HORIZON ? m->purses[i].left[k + days] : 0;
    }
}

static void random_deal(struct world *w, struct model *m, struct rng *rng, unsigned who)
{
    struct purse *p = &m->purses[m->owner[who]];
    struct deal d = {.who = {who}, .add = (int64_t)rng_below(rng, 120) - 30};
    d.spend = rng_below(rng, 3) == 0 ? (int64_t)rng_below(rng, 100) : 0;
    d.age_days = d.add > 0 ? (int32_t)rng_below(rng, 80) : 0;
    if (d.spend > 0 && d.spend > worth(p)) {
        assert_short(send_deal(w, &d), worth(p));
        return;
    }
    assert_int_equal(send_deal(w, &d).code, ERR_OK);
    purse_take(p, d.spend + (d.add < 0 ? -d.add : 0));
    if (d.add > 0)
        purse_give(p, d.add,
                   schema_last_day(&points(w)->expires, today(w) - d.age_days) - today(w));
}

static void compare(struct world *w, const struct model *m, unsigned who, unsigned days)
{
    const struct purse *p = &m->purses[m->owner[who]];
    struct statement_account a = statement(w, who);
    int64_t left[HORIZON] = {0};
    assert_int_equal(balance(w, who), worth(p));
    assert_int_equal(a.balance, worth(p));
    assert_int_equal(a.carried, 0);
    for (size_t i = 0; i < a.n_lots; i++)
        left[a.lots[i].last_day - today(w)] = a.lots[i].amount;
    assert_memory_equal(left, p->left, sizeof left);
    char text[128];
    unsigned alike = 0;
    for (unsigned i = 1; i <= PEOPLE; i++)
        alike += m->owner[i] == i && worth(&m->purses[i]) == worth(p) &&
                 within(&m->purses[i], days) == within(p, days);
    (void)snprintf(text, sizeof text, "points = %d and expiring(points, %ud) = %d", (int)worth(p),
                   days, (int)within(p, days));
    assert_int_equal(count(w, text), alike);
}

static void test_random_deals_days_and_merges(void **state)
{
    struct world *w = *state;
    struct model m = {0};
    struct rng rng = rng_of_seed(13);
    for (unsigned i = 1; i <= PEOPLE; i++) {
        m.owner[i] = i;
        SEND(w, .who = {i});
    }
    for (unsigned step = 0; step < 2500; step++) {
        unsigned a = 1 + (unsigned)rng_below(&rng, PEOPLE),
                 b = 1 + (unsigned)rng_below(&rng, PEOPLE);
        uint64_t dice = rng_below(&rng, 70);
        if (dice == 0 && m.owner[a] != m.owner[b]) {
            assert_int_equal(SEND(w, .who = {a, b}).code, ERR_OK);
            model_join(&m, m.owner[a], m.owner[b]);
            world_check(w);
        } else if (dice < 5) {
            pass_days(w, &m, 1 + b % 4);
        } else {
            random_deal(w, &m, &rng, a);
        }
        compare(w, &m, a, b);
    }
    world_check(w);
    world_replay(w);
}

#define TEST(name) cmocka_unit_test_setup_teardown(name, setup, world_teardown)

int main(void)
{
    const struct CMUnitTest tests[] = {
        TEST(test_a_refused_spend_links_nothing_and_invents_nobody),
        TEST(test_a_person_who_cannot_be_linked_does_not_pay),
        TEST(test_copies_of_a_spend_get_the_first_answer),
        TEST(test_frozen_points_are_spent_at_the_winner_only),
        TEST(test_last_days),
        TEST(test_points_last_through_their_day_and_levels_follow),
        TEST(test_history_is_not_charged_twice),
        TEST(test_mistakes_in_expiring_are_refused),
        TEST(test_a_long_ledger_is_bounded_and_still_adds_up),
        TEST(test_check_finds_a_missing_block),
        TEST(test_an_unlink_parts_lots_and_an_erasure_drops_the_ledger),
        TEST(test_random_deals_days_and_merges),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}

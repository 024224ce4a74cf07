/* Pending points and own last days, from the event to the index. */
#include "records_rig.h"

#include <base/iso_time.h>
#include <base/rng.h>
#include <cluster/rules.h>
#include <prepare/prepare.h>
#include <segment/catalogue.h>

#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdio.h>

#include <cmocka.h>

enum { WAIT_DAYS = 14 };

static const char YAML[] =
    "cluster: pending\n"
    "data: ./data\n"
    "shards: 6\n"
    "security: none\n"
    "replicas: 1\n"
    "nodes: [{id: 1, listen: \"tcp://127.0.0.1:7101\"}]\n"
    "routers: [{id: 1, listen: \"tcp://127.0.0.1:7001\"}]\n"
    "timezone: UTC\n"
    "identities: [{name: order, limit: 1000}]\n"
    "traits:\n"
    "  - {name: points, type: counter, expires: {months: 2}, ledger: true, pending_days: 14}\n"
    "  - {name: growth, type: counter, pending_days: 3}\n"
    "events:\n"
    "  order: {key: order_no, history_days: 900, keep_days: 90, metrics: [count, sum(amount)],\n"
    "          fields: {order_no: text, amount: number}, lines: {sku: enum, amount: number}}\n"
    "  gift: {key: gift_no, history_days: 1, keep_days: 1, metrics: [count],\n"
    "         fields: {gift_no: text}}\n"
    "levels: {by: growth, steps: {silver: 1000}}\n";

static int setup(void **state)
{
    return records_setup_from(state, YAML, RULES_NEWEST);
}

/* As send_event. */
static struct saga_answer send_until(struct world *w, const char *last_day, bool is_opening,
                                     const char *text)
{
    char copy[128];
    (void)snprintf(copy, sizeof copy, "%s", text);
    struct event_message e = read_event(w, copy);
    e.last_day = bytes_of_str(last_day);
    e.is_opening = is_opening;
    struct prepare_rules rules = {.schema = w->schema, .now_ms = ++w->now};
    struct saga_start start = {.kind = SAGA_INGEST, .deadline_ms = 1000};
    struct error err;
    enum error_code rc =
        prepare_event(&e, &rules, &w->arena, &start.in.ingest, &records_ignored, &err);
    return rc == ERR_OK ? run_saga(w, &start) : (struct saga_answer){.code = rc};
}
#define SEND_UNTIL(day, text) assert_int_equal(send_until(w, day, false, text).code, ERR_OK)

/* Profile, statement and index must agree. */
static void expect_points(struct world *w, unsigned who, int64_t usable, int64_t pending)
{
    struct statement_account a = statement(w, who);
    int64_t held = 0;
    char text[80];
    for (size_t i = 0; i < a.n_entries; i++)
        held -= statement_is_hold(&a.entries[i]) ? a.entries[i].amount : 0;
    assert_int_equal(balance(w, who), usable);
    assert_int_equal(a.balance, usable);
    assert_int_equal(held, pending);
    (void)snprintf(text, sizeof text, "points = %d and pending(points) = %d", (int)usable,
                   (int)pending);
    assert_true(count(w, text) > 0);
}

static void test_returned_goods_leave_no_debt(void **state)
{
    struct world *w = *state;
    SEND("1 points=500 | order_no=A amount=500");
    assert_int_equal(send_event(w, "1 id=s spend=1").code, ERR_SHORT);
    assert_int_equal(send_event(w, "1 spend=1 | order_no=B").code, ERR_SHORT);
    assert_string_equal(entries(w, 1), "A:500, (pending):-500");
    assert_string_equal(lots(w, 1), "");
    SEND("1 | order_no=A refund=R1 amount=100");
    expect_points(w, 1, 0, 400);
    SEND("1 | order_no=A refund=R2");
    expect_points(w, 1, 0, 0);
    pass_days(w, WAIT_DAYS);
    expect_points(w, 1, 0, 0);
    world_check(w);
}

static void test_an_exchange_does_not_hide_a_refund(void **state)
{
    struct world *w = *state;
    SEND("1 points=500 | order_no=A amount=500 | sku=a amount=400 | sku=b amount=100");
    SEND("1 | order_no=A refund=A1 | sku=a amount=400");
    SEND("1 | order_no=A exchange=E1 | sku=b amount=-100 | sku=c amount=100");
    assert_string_equal(entries(w, 1), "A:500, A (refund):-400, (pending):-100");
}

static void test_points_and_levels_begin_at_midnight(void **state)
{
    struct world *w = *state;
    SEND("1 id=a points=5 growth=400");
    SEND("1 points=70 growth=600 | order_no=A amount=70");
    pass_days(w, 2);
    assert_int_equal(count(w, "level = none and pending(growth) = 1000"), 1);
    assert_int_equal(world_view(w, 0, id_of(w, 1))->level.len, 0);
    pass_days(w, 1);
    assert_int_equal(count(w, "level = silver and pending(growth) = 0"), 1);
    assert_true(bytes_equal(world_view(w, 0, id_of(w, 1))->level, bytes_of_str("silver")));
    pass_days(w, WAIT_DAYS - 4);
    expect_points(w, 1, 0, 75);
    pass_days(w, 1);
    expect_points(w, 1, 75, 0);
    SEND("1 id=s spend=75");
    world_check(w);
}

/* Ends a log entry at person 1's shard. Returns the transitions of the watch since the first entry.
 */
static size_t transitions_until(struct world *w, uint64_t entry)
{
    struct index_watch list[INDEX_WATCHES_MAX];
    struct index_watch_transition out[4];
    struct index_watch_place place = {INDEX_WATCH_AFTER, 1, UINT64_MAX};
    struct index *ix = w->indexes[1];
    struct error err;
    size_t n;
    index_set_today(ix, today(w));
    index_set_watches(ix, list, machine_watched(w->machines[1], &w->arena, list));
    index_end_entry(ix, entry, w->now);
    assert_true(index_publish(ix));
    assert_int_equal(
        index_watch_read(ix, bytes_of_str("rich"), &place, 4, 0, out, &n, &place, &err), ERR_OK);
    return n;
}

static void test_a_watch_sees_points_begin(void **state)
{
    struct world *w = *state;
    struct command c = {.type = COMMAND_SEGMENT_DEFINE,
                        .name = bytes_of_str("rich"),
                        .expr = bytes_of_str("growth >= 5"),
                        .catalogue = machine_catalogue(w->machines[0])->version};
    struct command sync = {.type = COMMAND_SEGMENT_SYNC, .content = world_run_at(w, 0, &c).content};
    struct command start = {.type = COMMAND_WATCH_START, .name = c.name};
    assert_int_equal(world_run_at(w, 1, &sync).status, REPLY_OK);
    assert_int_equal(world_run_at(w, 1, &start).status, REPLY_OK);
    SEND("1 id=a growth=5");
    for (unsigned day = 0; day < 5; day++) {
        assert_int_equal(transitions_until(w, day + 1), day >= 3);
        go_to_day(w, today(w) + 1);
    }
}

static void test_a_record_that_leaves_the_history_still_waits(void **state)
{
    struct world *w = *state;
    SEND("1 event=gift points=9 | gift_no=G");
    pass_days(w, WAIT_DAYS - 1);
    assert_int_equal(statement(w, 1).carried, 9);
    expect_points(w, 1, 0, 9);
    world_check(w);
    pass_days(w, 1);
    expect_points(w, 1, 9, 0);
}

static void test_spends_skip_a_pending_lot_that_ends_first(void **state)
{
    struct world *w = *state;
    assert_int_equal(send_until(w, "9999-12-31", true, "1 id=o points=100").code, ERR_OK);
    SEND("1 points=500 | order_no=A amount=500");
    SEND("1 id=s spend=30");
    SEND("1 spend=20 | order_no=B");
    assert_string_equal(lots(w, 1), "9999-12-31:50");
    pass_days(w, WAIT_DAYS);
    assert_string_equal(lots(w, 1), "2027-01-10:500 9999-12-31:50");
    world_check(w);
}

/* No event comes between the beginning and the end of the new points. */
static void test_a_debt_that_pending_points_pay_does_not_come_back(void **state)
{
    struct world *w = *state;
    SEND("1 ago=20 points=500 | order_no=A amount=500");
    SEND("1 id=s spend=500");
    SEND("1 | order_no=A refund=R");
    SEND("1 points=600 | order_no=B amount=600");
    SEND("2 id=a points=-50");
    SEND("2 id=b points=60");
    expect_points(w, 1, -500, 600);
    expect_points(w, 2, -50, 60);
    assert_string_equal(lots(w, 1), "");
    pass_days(w, WAIT_DAYS);
    expect_points(w, 1, 100, 0);
    expect_points(w, 2, 10, 0);
    pass_days(w, 60);
    assert_int_equal(count(w, "points = 0"), 2);
    world_check(w);
}

static void test_an_unlink_parts_pending_points(void **state)
{
    struct world *w = *state;
    SEND("1 points=100 | order_no=A amount=1");
    SEND("2 id=a ago=10 points=20");
    SEND("2 1 id=link");
    SEND("2 points=3 | order_no=B amount=1");
    expect_points(w, 1, 0, 123);
    pass_days(w, 4);
    unlink_people(w, 1, 2);
    expect_points(w, 1, 0, 100);
    expect_points(w, 2, 20, 3);
    world_check(w);
}

struct search {
    struct bytes head;
    size_t most; /* in one row */
};

static bool count_heads(void *ctx, struct bytes key, struct bytes row)
{
    struct search *s = ctx;
    size_t n = 0;
    (void)key;
    for (size_t at = 0; at + s->head.len <= row.len; at++)
        n += memcmp(row.data + at, s->head.data, s->head.len) == 0;
    s->most = n > s->most ? n : s->most;
    return true;
}

static void test_no_row_keeps_facts_that_have_begun(void **state)
{
    struct world *w = *state;
    uint8_t head[5] = {FACT_PENDING};
    struct search s = {bytes_of(head, sizeof head), 0};
    bytes_store_u32(head + 1, name_id_of(NAME_TRAIT, bytes_of_str("growth")));
    for (int day = 0; day < 100; day++) {
        SEND("1 id=m%d growth=1", day);
        SEND("2 growth=1 | order_no=A%d amount=1", day);
        go_to_day(w, today(w) + 1);
    }
    for (unsigned i = 0; i < WORLD_SHARDS; i++)
        store_scan(w->stores[i], bytes_of(NULL, 0), count_heads, &s);
    assert_int_equal(s.most, 3);
    assert_int_equal(count(w, "growth = 98"), 2);
    world_check(w);
}

/* --- own last days --- */

static void test_a_grant_that_ends_before_it_would_begin_does_not_wait(void **state)
{
    struct world *w = *state;
    SEND_UNTIL("2026-11-23", "1 id=a points=300");
    SEND_UNTIL("2026-11-24", "1 id=b points=20");
    SEND_UNTIL("2026-11-09", "1 id=c points=1");
    expect_points(w, 1, 300, 20);
    pass_days(w, WAIT_DAYS);
    expect_points(w, 1, 20, 0);
    pass_days(w, 1);
    expect_points(w, 1, 0, 0);
}

static void test_a_version_may_change_only_its_last_day(void **state)
{
    struct world *w = *state;
    SEND_UNTIL("2026-12-01", "1 ago=20 points=80 | order_no=A amount=80");
    SEND_UNTIL("2026-12-05", "1 points=80 | order_no=A amount=80");
    SEND_UNTIL("2026-12-09", "1 points=80 | order_no=A amount=80");
    SEND("1 | order_no=A refund=R amount=20");
    assert_string_equal(lots(w, 1), "2026-12-09:60");
    world_check(w);
}

static void test_a_last_day_is_never_dropped_unseen(void **state)
{
    static const char *const BAD[] = {"?", "2027-02-30", "1970-01-01"};
    static const char *const IDLE[] = {"1 id=a growth=5", "1 id=b points=-5", "1 id=c",
                                       "1 points=1 | order_no=A refund=R"};
    struct world *w = *state;
    for (size_t i = 0; i < sizeof BAD / sizeof *BAD; i++)
        assert_int_equal(send_until(w, BAD[i], false, "1 id=a points=5").code, ERR_INVALID);
    for (size_t i = 0; i < sizeof IDLE / sizeof *IDLE; i++) {
        SEND_UNTIL("2027-01-01", IDLE[i]);
        assert_int_equal(records_ignored, 1);
    }
}

/* --- against a list of grants --- */

enum { PEOPLE = 12, STEPS = 900 };

struct grant_left {
    unsigned who;
    int32_t first, last;
    int64_t amount;
    bool is_order;
};
struct model {
    struct grant_left grants[STEPS];
    size_t n;
    unsigned owner[PEOPLE + 1];
};

static bool is_valid(const struct model *m, const struct grant_left *g, unsigned who, int32_t day)
{
    return m->owner[g->who] == m->owner[who] && g->last >= day && g->amount > 0;
}

static int64_t worth(const struct model *m, unsigned who, int32_t day, bool is_pending)
{
    int64_t sum = 0;
    for (const struct grant_left *g = m->grants; g < m->grants + m->n; g++)
        sum += is_valid(m, g, who, day) && (g->first > day) == is_pending ? g->amount : 0;
    return sum;
}

static void random_grant(struct world *w, struct model *m, struct rng *rng, unsigned who)
{
    char text[128];
    int ago = (int)rng_below(rng, 20), amount = 1 + (int)rng_below(rng, 90);
    bool has_own = rng_below(rng, 3) == 0, is_order = rng_below(rng, 2) == 0;
    int32_t day = today(w) - ago;
    int32_t last = has_own ? day + (int32_t)rng_below(rng, 90)
                           : schema_last_day(&(struct schema_expiry){2, EXPIRY_DAY}, day);
    (void)snprintf(text, sizeof text, "%u ago=%d points=%d %s=G%zu", who, ago, amount,
                   is_order ? "| amount=1 order_no" : "id", m->n);
    SEND_UNTIL(has_own ? iso_time_date(last).text : "", text);
    m->grants[m->n++] = (struct grant_left){who, last < day + WAIT_DAYS ? day : day + WAIT_DAYS,
                                            last, amount, is_order};
}

static void random_spend(struct world *w, struct model *m, struct rng *rng, unsigned who,
                         unsigned step)
{
    int64_t open = 1 + (int64_t)rng_below(rng, 120);
    bool is_covered = open <= worth(m, who, today(w), false);
    struct saga_answer answer =
        send_event(w, "%u spend=%d %s=S%u", who, (int)open, step % 2 ? "| order_no" : "id", step);
    assert_int_equal(answer.code, is_covered ? ERR_OK : ERR_SHORT);
    for (int32_t last = today(w); is_covered && open > 0; last++) {
        for (struct grant_left *g = m->grants; g < m->grants + m->n; g++) {
            if (g->last != last || g->first > today(w) || !is_valid(m, g, who, last))
                continue;
            int64_t taken = open < g->amount ? open : g->amount;
            g->amount -= taken;
            open -= taken;
        }
    }
}

static void return_pending_order(struct world *w, struct model *m, unsigned who)
{
    for (struct grant_left *g = m->grants; g < m->grants + m->n; g++) {
        if (g->is_order && g->first > today(w) && is_valid(m, g, who, today(w))) {
            SEND("%u | order_no=G%td refund=R", who, g - m->grants);
            g->amount = 0;
            return;
        }
    }
}

static void merge(struct world *w, struct model *m, unsigned a, unsigned b)
{
    unsigned loser = m->owner[b];
    SEND("%u %u id=link-%u-%u", a, b, a, b);
    for (unsigned i = 1; i <= PEOPLE; i++)
        m->owner[i] = m->owner[i] == loser ? m->owner[a] : m->owner[i];
    world_check(w);
}

static void test_random_grants_spends_returns_and_merges(void **state)
{
    struct world *w = *state;
    struct model m = {0};
    struct rng rng = rng_of_seed(80);
    for (unsigned i = 1; i <= PEOPLE; i++) {
        m.owner[i] = i;
        SEND("%u id=hello-%u points=0", i, i);
    }
    for (unsigned step = 0; step < STEPS; step++) {
        unsigned who = 1 + (unsigned)rng_below(&rng, PEOPLE);
        uint64_t dice = rng_below(&rng, 100);
        if (dice == 0)
            merge(w, &m, who, who % PEOPLE + 1);
        else if (dice < 10)
            go_to_day(w, today(w) + 1 + (int32_t)rng_below(&rng, 4));
        else if (dice < 20)
            return_pending_order(w, &m, who);
        else if (dice < 40)
            random_spend(w, &m, &rng, who, step);
        else
            random_grant(w, &m, &rng, who);
        expect_points(w, who, worth(&m, who, today(w), false), worth(&m, who, today(w), true));
        assert_int_equal(statement(w, who).carried, 0);
    }
    world_check(w);
    world_replay(w);
}

#define TEST(name) cmocka_unit_test_setup_teardown(name, setup, world_teardown)

int main(void)
{
    const struct CMUnitTest tests[] = {
        TEST(test_returned_goods_leave_no_debt),
        TEST(test_an_exchange_does_not_hide_a_refund),
        TEST(test_points_and_levels_begin_at_midnight),
        TEST(test_a_watch_sees_points_begin),
        TEST(test_a_record_that_leaves_the_history_still_waits),
        TEST(test_spends_skip_a_pending_lot_that_ends_first),
        TEST(test_a_debt_that_pending_points_pay_does_not_come_back),
        TEST(test_an_unlink_parts_pending_points),
        TEST(test_no_row_keeps_facts_that_have_begun),
        TEST(test_a_grant_that_ends_before_it_would_begin_does_not_wait),
        TEST(test_a_version_may_change_only_its_last_day),
        TEST(test_a_last_day_is_never_dropped_unseen),
        TEST(test_random_grants_spends_returns_and_merges),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}

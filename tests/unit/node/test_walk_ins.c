/* Walk-ins, through real sagas, machines and indexes. The words a1, a2... are receipts, and
 * neighbours lie on different shards. */
#include "effort.h"
#include "imports_rig.h"
#include "saga_race.h"

#include <base/rng.h>
#include <cluster/rules.h>
#include <proto/doubt.h>
#include <proto/graph.h>
#include <proto/sent_row.h>

#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdio.h>

#include <cmocka.h>

#define YAML(receipt, order)                                                                       \
    "{cluster: tills, data: ./data, shards: 6, security: none, replicas: 1, timezone: UTC,\n"      \
    " nodes: [{id: 1, listen: \"tcp://127.0.0.1:7101\"}],\n"                                       \
    " routers: [{id: 1, listen: \"tcp://127.0.0.1:7001\"}],\n"                                     \
    " identities: [{name: order, walk_in: true, " receipt "}, {name: member, limit: 2},\n"         \
    "   {name: device, limit: 9, bridges: false}],\n"                                              \
    " traits: [{name: points, type: counter, min: 0, ledger: true},\n"                             \
    "   {name: growth, type: counter, ledger: true}, {name: city, type: enum}],\n"                 \
    " levels: {by: growth, steps: {gold: 1000}},\n"                                                \
    " events: {cart: {keep_days: 30, metrics: [count]},\n"                                         \
    "   review: {key: review_no, history_days: 40, keep_days: 40, metrics: [count],\n"             \
    "     fields: {review_no: text}},\n"                                                           \
    "   order: {key: order_no, history_days: 40, keep_days: 40, " order "\n"                       \
    "     metrics: [count, sum(amount)], fields: {order_no: text, amount: number}, earn: [\n"      \
    "     {counter: points, of: amount, rate: 1, from: 2020-01-01},\n"                             \
    "     {counter: points, of: amount, rate: 1, from: 2020-01-01, level: [gold]},\n"              \
    "     {counter: growth, gives: 7, from: 2020-01-01, first: true}]}}}\n"
#define NEWEST "limit: 3, over_limit: newest"

static int setup(void **state)
{
    return records_setup_from(state, YAML(NEWEST, ""), RULES_NEWEST);
}

static int setup_refusing(void **state)
{
    return records_setup_from(state, YAML("limit: 1", ""), RULES_NEWEST);
}

static int setup_rated(void **state)
{
    return records_setup_from(state, YAML(NEWEST, "rated: {from: 2020-01-01},"), RULES_NEWEST);
}

static const struct profile_view *view(struct world *w, const char *word)
{
    return world_view(w, 0, named(w, word));
}

static int64_t points(struct world *w, const char *word)
{
    return view_counter(view(w, word), "points");
}

static int64_t orders(struct world *w, const char *word)
{
    const struct profile_view *v = view(w, word);
    return v && v->n_events > 0 ? v->events[0].count : 0;
}

static void assert_members(struct world *w, uint64_t n)
{
    uint64_t profiles = 0;
    for (unsigned i = 0; i < WORLD_SHARDS; i++)
        profiles += world_stats(w, i)->profiles;
    assert_int_equal(profiles, n);
    assert_int_equal(count(w, "true"), n);
    world_check(w);
}

static void assert_refused(struct saga_answer a)
{
    assert_int_equal(a.code, ERR_INVALID);
    assert_true(a.text.len > 0);
}

static void test_a_walk_in_is_no_member_and_shows_no_points(void **state)
{
    struct world *w = *state;
    FIRM("a1 | order_no=R1 amount=120");
    assert_true(import_event(w, 0, "a1 | order_no=R1 amount=120").duplicate);
    assert_members(w, 0);
    assert_true(view(w, "a1")->is_walk_in);
    assert_int_equal(view(w, "a1")->n_counters, 0);
    assert_int_equal(statement(w, 1).n_entries, 0);
    assert_int_equal(orders(w, "a1"), 1);
    assert_refused(import_event(w, 0, "a1 spend=1"));
    assert_refused(import_event(w, 0, "a2 spend=1"));
    assert_null(view(w, "a2"));
    world_replay(w);
}

/* The bits of `k` choose the shards, who is older, and whether the claim brings the order. */
static void test_a_claim_brings_the_order_and_its_points_once(void **state)
{
    struct world *w = *state;
    for (unsigned k = 0; k < 12; k++) {
        char member[8], receipt[8];
        (void)snprintf(member, sizeof member, "m%u", 3 * k + k % 2);
        (void)snprintf(receipt, sizeof receipt, "a%u", 3 * k);
        if (k / 4 == 0)
            FIRM("%s city=a", member);
        FIRM("%s | order_no=R%u amount=120", receipt, k);
        if (k / 4 == 1)
            FIRM("%s city=a", member);
        if (k & 2)
            FIRM("%s %s | order_no=R%u amount=120", receipt, member, k);
        else
            FIRM("%s %s", receipt, member);
        FIRM("%s | order_no=R%u refund=F amount=20", receipt, k);
        assert_int_equal(points(w, member), 100);
        assert_int_equal(view_counter(view(w, member), "growth"), 0);
        assert_false(view(w, receipt)->is_walk_in);
        assert_members(w, k + 1);
    }
    for (unsigned i = 0; i < WORLD_SHARDS; i++)
        assert_int_equal(world_stats(w, i)->merges, 0);
    world_replay(w);
}

static void test_a_claim_may_come_first_and_by_a_shared_key(void **state)
{
    struct world *w = *state;
    FIRM("m1 a2");
    FIRM("a2 | order_no=R2 amount=50");
    assert_int_equal(points(w, "m1"), 50);
    assert_int_equal(view_counter(view(w, "m1"), "growth"), 0);
    FIRM("m1 d1");
    FIRM("a3 | order_no=R3 amount=30");
    FIRM("a3 d1");
    assert_int_equal(points(w, "m1"), 80);
    assert_members(w, 1);
}

static void test_a_receipt_joins_no_two_members(void **state)
{
    struct world *w = *state;
    FIRM("m2 city=b");
    FIRM("a3 | order_no=R1 amount=107");
    FIRM("m3 a3");
    FIRM("m6 city=b");
    for (unsigned other = 1; other <= 9; other += other == 2 ? 4 : 1) {
        assert_refused(import_event(w, 0, "m%u a3", other));
        assert_refused(import_event(w, 0, "m%u a3 city=c", other));
        assert_refused(import_event(w, 0, "m%u a3 | order_no=R1 amount=107", other));
    }
    assert_int_equal(count(w, "points >= 1"), 1);
    assert_int_equal(points(w, "m3"), 107);
    assert_int_equal(count(w, "city = \"c\""), 0);
    assert_members(w, 3);
}

static void test_racing_claims_count_the_order_once(void **state)
{
    struct world *w = *state;
    uint64_t members = 0;
    for (unsigned seed = 0; seed < effort(60); seed++) {
        bool is_known[4] = {0};
        struct saga_start starts[4];
        struct saga_answer answers[4];
        char text[80], word[16];
        struct rng r = rng_of_seed(seed);
        for (unsigned i = 0; i < 4; i++) { /* each may be known already, in any order */
            const unsigned who = (i + seed) % 4;
            if (rng_below(&r, 2) && who == 3)
                FIRM("a%u | order_no=R%u amount=10", seed, seed);
            else if (rng_below(&r, 2) && who < 3)
                FIRM("m%u city=a", 4 * seed + who);
        }
        for (unsigned i = 0; i < 4; i++) {
            (void)snprintf(word, sizeof word, "m%u", 4 * seed + i);
            (void)snprintf(text, sizeof text, "%s a%u | order_no=R%u amount=10", i < 3 ? word : "",
                           seed, seed);
            is_known[i] = owner(w, word) != 0;
            starts[i] = import_start(w, 0, text);
        }
        race_sagas(w, seed, starts, 4, answers);
        unsigned winners = 0, all = 0;
        for (unsigned i = 0; i < 3; i++) {
            (void)snprintf(word, sizeof word, "m%u", 4 * seed + i);
            winners += answers[i].code == ERR_OK;
            all += (unsigned)orders(w, word);
            /* A new loser is discarded, unless a late copy of its command opens it again. */
            if (!is_known[i] && answers[i].code != ERR_OK && !view(w, word))
                continue;
            members++;
            assert_int_equal(points(w, word), answers[i].code == ERR_OK ? 10 : 0);
        }
        assert_int_equal(winners, 1);
        assert_int_equal(all, 1);
    }
    assert_members(w, members);
}

static void test_receipts_beyond_the_limit_still_lead_to_the_member(void **state)
{
    struct world *w = *state;
    for (unsigned i = 1; i <= 40; i++)
        FIRM("m1 a%u | order_no=R%u amount=10", i, i);
    assert_int_equal(view(w, "m1")->n_ids, 4);
    unsigned newest = 0;
    for (size_t i = 0; i < 4; i++) {
        const struct bytes value = view(w, "m1")->ids[i].value;
        for (unsigned k = 38; k <= 40; k++)
            newest += bytes_equal(value, id_of(w, k).value);
    }
    assert_int_equal(newest, 3);
    assert_true(import_event(w, 0, "a1 | order_no=R1 amount=10").duplicate);
    FIRM("a20 | order_no=R20 refund=F amount=4");
    assert_refused(import_event(w, 0, "m2 a3 | order_no=R3 amount=10"));
    assert_int_equal(orders(w, "m1"), 40);
    assert_int_equal(points(w, "m1"), 396);
    assert_members(w, 1);
}

static void test_a_refused_receipt_refuses_its_order(void **state)
{
    struct world *w = *state;
    FIRM("m1 a1 | order_no=R1 amount=10");
    FIRM("a2 | order_no=R2 amount=20");
    assert_refused(import_event(w, 0, "m1 a2 | order_no=R2 amount=20"));
    assert_int_equal(points(w, "m1"), 10);
}

static void test_an_unlinked_receipt_takes_its_order_along(void **state)
{
    struct world *w = *state;
    FIRM("m1 a2 city=a | order_no=R2 amount=20");
    FIRM("m1 a3 | order_no=R3 amount=30");
    assert_int_equal(change_person(w, COMMAND_UNLINK, "m1 a2").code, ERR_OK);
    assert_true(view(w, "a2")->is_walk_in);
    assert_int_equal(view(w, "a2")->n_traits, 0);
    assert_int_equal(orders(w, "a2"), 1);
    assert_int_equal(points(w, "m1"), 30);
    assert_refused(import_event(w, 0, "m1 a2 | order_no=R2 amount=25"));
    assert_refused(import_event(w, 0, "m1 a2 | order_no=R2 amount=25 updated=1 seq=1"));
    assert_members(w, 1);
    FIRM("m2 a2");
    assert_int_equal(points(w, "m2"), 20);
    assert_int_equal(change_person(w, COMMAND_UNLINK, "a3 m1").code, ERR_OK);
    assert_true(view(w, "a3")->is_walk_in);
    assert_members(w, 2);
    world_replay(w);
}

static void test_a_feed_moves_an_order_in_any_order_of_its_messages(void **state)
{
    struct world *w = *state;
    for (unsigned seed = 0; seed < effort(12); seed++) {
        const unsigned from = 2 * seed, to = from + 1;
        struct saga_start starts[4];
        struct saga_answer answers[4];
        char text[96], word[16];
        FIRM("m%u a%u | order_no=R%u amount=10 updated=1 seq=1", from, seed, seed);
        for (unsigned i = 0; i < 4; i++) {
            (void)snprintf(text, sizeof text, "m%u a%u | order_no=R%u updated=2 %s",
                           i % 2 ? to : from, seed, seed,
                           i % 2 ? "seq=3 amount=10" : "seq=2 void=1");
            starts[i] = import_start(w, 0, text);
        }
        race_sagas(w, seed, starts, 4, answers);
        for (unsigned i = 0; i < 4; i++)
            assert_int_equal(answers[i].code, ERR_OK);
        FIRM("m%u a%u | order_no=R%u refund=F amount=3", to, seed, seed);
        (void)snprintf(word, sizeof word, "m%u", from);
        assert_int_equal(points(w, word), 0);
        (void)snprintf(word, sizeof word, "m%u", to);
        assert_int_equal(points(w, word), 7);
    }
    world_check(w);
}

/* An order that never had its receipt displaces none when it is removed. */
static void test_a_peek_promises_no_link_to_the_receipt_of_a_removed_order(void **state)
{
    struct world *w = *state;
    struct identity ids[] = {named(w, "m1"), named(w, "a2")};
    const struct command peek = {.type = COMMAND_PEEK, .ids = ids, .n_ids = 2};
    FIRM("m1 city=a");
    assert_int_equal(world_run(w, &peek).status, REPLY_MISSING);
    FIRM("m1 | order_no=R1 amount=10 updated=1 seq=1");
    FIRM("m1 | order_no=R1 updated=2 seq=2 void=" SENT_VOID_REMOVED);
    const struct reply predicted = world_run(w, &peek);
    FIRM("m1 a2 | order_no=R1 amount=10 updated=1 seq=1");
    assert_int_equal(owner(w, "a2"), 0);
    assert_int_equal(predicted.status, REPLY_ELSE);
}

static void test_a_spend_never_leaves_with_its_receipt(void **state)
{
    struct world *w = *state;
    FIRM("m1 points=500");
    FIRM("m1 a2 spend=500 | order_no=R2 amount=20 updated=1");
    assert_int_not_equal(change_person(w, COMMAND_UNLINK, "m1 a2").code, ERR_OK);
    assert_int_not_equal(change_person(w, COMMAND_UNLINK, "a2 m1").code, ERR_OK);
    assert_int_equal(points(w, "m1"), 20);
    FIRM("m1 | order_no=R2 void=1 updated=2");
    assert_int_equal(change_person(w, COMMAND_UNLINK, "m1 a2").code, ERR_OK);
    FIRM("m2 a2 | order_no=R2 amount=20 updated=3");
    assert_int_equal(points(w, "m1"), 500);
    assert_int_equal(points(w, "m2"), 20);
    assert_members(w, 2);
}

static void test_an_unlink_never_counts_an_order_twice(void **state)
{
    struct world *w = *state;
    FIRM("m1 a2 | order_no=R2 amount=20 updated=1");
    FIRM("m1 | order_no=R2 amount=30 updated=2");
    FIRM("m1 | order_no=R2 refund=F amount=5");
    assert_int_equal(change_person(w, COMMAND_UNLINK, "m1 a2").code, ERR_OK);
    FIRM("m2 a2");
    assert_int_equal(orders(w, "m1"), 0);
    assert_int_equal(points(w, "m2"), 25);
    FIRM("m1 | order_no=R3 amount=20");
    FIRM("m1 a3 | order_no=R3 amount=30 updated=2");
    assert_int_not_equal(change_person(w, COMMAND_UNLINK, "m1 a3").code, ERR_OK);
    assert_members(w, 2);
}

static void test_a_correction_outlasts_the_import_of_its_receipt(void **state)
{
    struct world *w = *state;
    uint32_t import = import_begin(w, 7);
    IMPORT(import, "m1 a2 | order_no=R2 amount=20");
    FIRM("m1 | order_no=R2 amount=30 updated=2");
    import_undo(w, import);
    assert_int_equal(points(w, "m1"), 30);
}

static void test_a_guest_s_refused_refund_leaves_no_member(void **state)
{
    struct world *w = *state;
    FIRM("m1 a1 | order_no=R1 amount=20");
    for (unsigned device = 1; device <= 6; device++)
        assert_refused(import_event(w, 0, "d%u a1 | order_no=R1 refund=F amount=5", device));
    assert_members(w, 1);
    FIRM("a1 | order_no=R1 refund=F amount=5");
    FIRM("d1 city=a");
    assert_int_equal(points(w, "m1"), 15);
    assert_members(w, 2);
    world_replay(w);
}

/* With `over_limit: newest`, the true limit is too high to reach here. */
static void test_a_member_without_room_for_the_receipt_gets_her_order(void **state)
{
    struct world *w = *state;
    w->schema->namespaces[0].limit = 3;
    for (unsigned i = 1; i <= 9; i++) {
        struct saga_answer a = import_event(w, 0, "m1 a%u | order_no=R%u amount=10", i, i);
        assert_int_equal(a.code, ERR_OK);
        assert_int_equal(a.n_refused, i > 3);
    }
    assert_int_equal(orders(w, "m1"), 9);
}

static void test_an_undo_removes_walk_ins_and_claims(void **state)
{
    struct world *w = *state;
    FIRM("a1 | order_no=R1 amount=10");
    uint32_t import = import_begin(w, 7);
    IMPORT(import, "a2 | order_no=R2 amount=20");
    IMPORT(import, "m2 a1");
    IMPORT(import, "m3 m4");
    FIRM("m3 a5 | order_no=R5 amount=50");
    FIRM("m4 a5");
    assert_members(w, 2);
    import_undo(w, import);
    assert_int_equal(owner(w, "a2"), 0);
    assert_true(view(w, "a1")->is_walk_in);
    assert_int_equal(orders(w, "a1"), 1);
    assert_int_not_equal(owner(w, "m3"), owner(w, "m4"));
    assert_int_equal(points(w, "m3"), 50);
    assert_members(w, 2);
}

static void test_an_erase_takes_the_receipts(void **state)
{
    struct world *w = *state;
    FIRM("a2 | order_no=R2 amount=20");
    FIRM("m1 a2");
    assert_int_equal(change_person(w, COMMAND_ERASE, "m1").code, ERR_OK);
    assert_false(is_stored(w, "a2"));
    assert_int_equal(import_event(w, 0, "a2 | order_no=R2 amount=20").code, ERR_ERASED);
    assert_members(w, 0);
}

static void test_a_rated_order_gets_the_level_but_is_never_the_first(void **state)
{
    struct world *w = *state;
    FIRM("m1 ago=9 growth=1000");
    FIRM("a2 ago=2 | order_no=R2 amount=20");
    FIRM("m1 a2");
    FIRM("m1 a2 ago=2 | order_no=R2 amount=30");
    assert_int_equal(points(w, "m1"), 60);
    assert_int_equal(view_counter(view(w, "m1"), "growth"), 1000);
    assert_members(w, 1);
}

/* One walk-in's order is older than her own first order, and the other is newer. */
static void test_orders_and_claims_give_the_same_points_in_any_order(void **state)
{
    struct world *w = *state;
    for (unsigned k = 0; k < 120; k++) {
        unsigned left[] = {0, 1, 2, 3, 4};
        char member[8];
        (void)snprintf(member, sizeof member, "m%u", k);
        for (unsigned n = 5, rest = k; n > 0; rest /= n--) {
            const unsigned fact = left[rest % n], receipt = 2 * k + fact % 2;
            left[rest % n] = left[n - 1];
            if (fact < 2)
                FIRM("a%u ago=%u | order_no=R%u amount=30", receipt, fact ? 1 : 3, receipt);
            else if (fact < 4)
                FIRM("%s a%u", member, receipt);
            else
                FIRM("%s ago=2 | order_no=A amount=100", member);
        }
        FIRM("%s | order_no=B amount=1", member);
        assert_int_equal(points(w, member), 161);
        assert_int_equal(view_counter(view(w, member), "growth"), 7);
    }
    assert_members(w, 120);
}

static void test_an_early_claim_brings_no_level_and_a_correction_takes_no_bonus(void **state)
{
    struct world *w = *state;
    FIRM("m1 a1 growth=1000");
    FIRM("a1 | order_no=R1 amount=20");
    assert_int_equal(points(w, "m1"), 20);
    FIRM("m2 a2 | order_no=R2 amount=20");
    FIRM("a2 | order_no=R2 amount=30 updated=2");
    assert_int_equal(view_counter(view(w, "m2"), "growth"), 7);
}

static void test_an_unlinked_order_loses_the_first_order_s_bonus(void **state)
{
    struct world *w = *state;
    FIRM("m1 a2 | order_no=R2 amount=20");
    assert_int_equal(change_person(w, COMMAND_UNLINK, "m1 a2").code, ERR_OK);
    FIRM("m2 a2");
    assert_int_equal(points(w, "m2"), 20);
    assert_int_equal(view_counter(view(w, "m2"), "growth"), 0);
    assert_members(w, 2);
}

/* The bits of `k` choose the shards, who is older, and whether her own order has a receipt. */
static void test_a_claim_never_makes_one_order_of_two(void **state)
{
    struct world *w = *state;
    for (unsigned k = 0; k < 24; k++) {
        char member[8], own[8] = "";
        (void)snprintf(member, sizeof member, "m%u", k);
        if (k & 2)
            (void)snprintf(own, sizeof own, "a%u", 100 + k);
        if (k & 1)
            FIRM("a%u ago=1 | order_no=7 amount=200", 5 * k / 4);
        FIRM("%s %s ago=%u | order_no=7 amount=100", member, own, k & 2 ? 1 : 2);
        FIRM("a%u ago=1 | order_no=7 amount=200", 5 * k / 4);
        assert_refused(import_event(w, 0, "%s a%u", member, 5 * k / 4));
        assert_refused(
            import_event(w, 0, "%s a%u ago=1 | order_no=7 amount=200", member, 5 * k / 4));
        assert_int_equal(points(w, member), 100);
    }
    FIRM("m50 ago=1 | order_no=8 amount=10"); /* the same order, once without its receipt */
    FIRM("a50 ago=1 | order_no=8 amount=10");
    FIRM("m50 a50");
    assert_int_equal(orders(w, "m50"), 1);
    assert_members(w, 25);
}

static bool doubts(struct world *w, enum doubt doubt, const char *text)
{
    const struct saga_answer a = import_event(w, 0, "%s", text);
    assert_int_equal(a.code, ERR_OK);
    return (a.doubts & doubt_bit(doubt)) != 0;
}

static void assert_invalid(struct world *w, const char *text)
{
    assert_int_equal(import_event(w, 0, "%s", text).code, ERR_INVALID);
}

static void test_a_repeated_receipt_or_number_is_refused(void **state)
{
    struct world *w = *state;
    FIRM("a1 ago=9 | order_no=A amount=20");
    FIRM("a1 ago=9 | order_no=A2 amount=20");
    FIRM("m1 a1");
    FIRM("a1 | order_no=A refund=F amount=5");
    assert_invalid(w, "a1 | order_no=B amount=900");
    FIRM("a2 ago=9 | order_no=C amount=20");
    assert_invalid(w, "m2 a2 | order_no=D amount=900");
    FIRM("m2 a3 ago=1 | order_no=E amount=10");
    assert_invalid(w, "m2 a4 ago=1 | order_no=E amount=20");
    FIRM("m2 a4 ago=1 | order_no=E amount=20 corrects=1");
}

static void test_a_refund_of_a_moved_order_is_told(void **state)
{
    struct world *w = *state;
    FIRM("m1 a1 | order_no=R1 amount=20");
    assert_false(doubts(w, DOUBT_UNMATCHED, "a1 | order_no=R1 refund=F amount=5"));
    FIRM("m1 | order_no=R1 void=1 updated=2");
    FIRM("m2 | order_no=R1 amount=20 updated=3");
    assert_true(doubts(w, DOUBT_UNMATCHED, "a1 | order_no=R1 refund=G amount=5"));
}

static void test_refunds_and_voids_leave_with_an_imported_order(void **state)
{
    struct world *w = *state;
    const uint32_t import = import_begin(w, 7);
    for (unsigned i = 1; i <= 2; i++) {
        IMPORT(import, "a%u | order_no=R%u amount=20", i, i);
        IMPORT(import, "m1 a%u", i);
    }
    FIRM("m1 | order_no=R1 refund=F amount=5");
    FIRM("m1 | order_no=R2 void=1");
    assert_int_equal(change_person(w, COMMAND_UNLINK, "m1 a1").code, ERR_OK);
    assert_int_equal(change_person(w, COMMAND_UNLINK, "a2 m1").code, ERR_OK);
    IMPORT(import, "m2 a1 a2");
    assert_int_equal(points(w, "m2"), 15);
    assert_int_equal(orders(w, "m1"), 0);
    world_check(w);
    import_undo(w, import);
    assert_int_equal(owner(w, "a1"), 0);
}

static void test_a_void_stays_with_both_sides_of_an_unlink(void **state)
{
    struct world *w = *state;
    FIRM("m1 | order_no=R3 amount=20");
    FIRM("m1 a3 | order_no=R3 amount=30 updated=2");
    FIRM("m1 | order_no=R3 void=1 updated=3");
    assert_int_equal(change_person(w, COMMAND_UNLINK, "m1 a3").code, ERR_OK);
    assert_int_equal(orders(w, "m1") + orders(w, "a3"), 0);
    assert_members(w, 1);
}

static void test_an_order_that_got_its_receipt_later_bars_the_unlink(void **state)
{
    struct world *w = *state;
    const struct bytes receipt = named(w, "a1").value;
    FIRM("m1 | order_no=%.*s amount=20", (int)receipt.len, receipt.data);
    (void)import_event(w, 0, "m1 a1 | order_no=%.*s amount=20", (int)receipt.len, receipt.data);
    assert_int_equal(change_person(w, COMMAND_UNLINK, "m1 a1").code, ERR_CONFLICT);
    FIRM("m1 | order_no=%.*s void=1", (int)receipt.len, receipt.data);
    assert_int_equal(change_person(w, COMMAND_UNLINK, "m1 a1").code, ERR_OK);
}

static void test_the_claim_of_a_copy_keeps_the_member_s_rate(void **state)
{
    struct world *w = *state;
    FIRM("m1 ago=9 growth=1000");
    FIRM("m1 ago=1 | order_no=8 amount=100");
    FIRM("a1 ago=1 | order_no=8 amount=100");
    assert_int_equal(points(w, "m1"), 200);
    FIRM("m1 a1");
    assert_int_equal(points(w, "m1"), 200);
    assert_members(w, 1);
}

static void test_a_refund_of_another_open_import_bars_the_unlink(void **state)
{
    struct world *w = *state;
    const uint32_t sales = import_begin(w, 7), returns = import_begin(w, 7);
    IMPORT(sales, "a1 | order_no=R1 amount=20");
    IMPORT(sales, "m1 a1");
    IMPORT(returns, "m1 | order_no=R1 refund=F amount=5");
    assert_int_equal(change_person(w, COMMAND_UNLINK, "m1 a1").code, ERR_CONFLICT);
    import_undo(w, returns);
    assert_int_equal(change_person(w, COMMAND_UNLINK, "m1 a1").code, ERR_OK);
}

static void test_a_full_refund_of_another_open_import_bars_the_unlink(void **state)
{
    struct world *w = *state;
    const uint32_t sales = import_begin(w, 7), returns = import_begin(w, 7);
    IMPORT(sales, "a1 | order_no=R1 amount=20");
    IMPORT(sales, "m1 a1");
    IMPORT(returns, "m1 | order_no=R1 refund=F amount=20");
    assert_int_equal(change_person(w, COMMAND_UNLINK, "m1 a1").code, ERR_CONFLICT);
    import_undo(w, returns);
    assert_int_equal(change_person(w, COMMAND_UNLINK, "m1 a1").code, ERR_OK);
    assert_int_equal(orders(w, "a1"), 1);
}

static void test_a_receipt_s_refund_of_the_member_s_order_bars_the_unlink(void **state)
{
    struct world *w = *state;
    const uint32_t sales = import_begin(w, 7), returns = import_begin(w, 7);
    IMPORT(sales, "m1 | order_no=R1 amount=20");
    FIRM("m1 a1");
    IMPORT(returns, "a1 | order_no=R1 refund=F amount=5");
    assert_int_equal(change_person(w, COMMAND_UNLINK, "m1 a1").code, ERR_CONFLICT);
    import_undo(w, returns);
    assert_int_equal(change_person(w, COMMAND_UNLINK, "m1 a1").code, ERR_OK);
    assert_int_equal(points(w, "m1"), 20);
}

static void test_a_void_of_another_open_import_bars_the_unlink(void **state)
{
    struct world *w = *state;
    const uint32_t sales = import_begin(w, 7), voids = import_begin(w, 7);
    IMPORT(sales, "a1 | order_no=R1 amount=20");
    IMPORT(sales, "m1 a1");
    IMPORT(voids, "m1 | order_no=R1 void=1");
    assert_int_equal(change_person(w, COMMAND_UNLINK, "m1 a1").code, ERR_CONFLICT);
    import_undo(w, voids);
    assert_int_equal(change_person(w, COMMAND_UNLINK, "m1 a1").code, ERR_OK);
    assert_int_equal(orders(w, "a1"), 1);
}

static void test_a_void_outside_imports_frees_the_unlink(void **state)
{
    struct world *w = *state;
    const uint32_t sales = import_begin(w, 7), voids = import_begin(w, 7);
    IMPORT(sales, "a1 | order_no=R1 amount=20");
    IMPORT(sales, "m1 a1");
    IMPORT(voids, "m1 | order_no=R1 void=1");
    FIRM("m1 | order_no=R1 void=1 updated=2");
    assert_int_equal(change_person(w, COMMAND_UNLINK, "m1 a1").code, ERR_OK);
    import_undo(w, voids);
    assert_int_equal(orders(w, "m1") + orders(w, "a1"), 0);
    world_check(w);
}

static void test_the_claim_of_a_newer_version_never_lowers_points(void **state)
{
    struct world *w = *state;
    FIRM("m1 ago=9 growth=1000");
    FIRM("m1 ago=3 | order_no=7 amount=0"); /* takes the first order's bonus */
    for (unsigned i = 1; i <= 6; i++) {     /* on each shard */
        FIRM("m1 ago=1 | order_no=R%u amount=100 updated=1", i);
        FIRM("a%u ago=1 | order_no=R%u amount=100 updated=2", i, i);
        assert_refused(import_event(w, 0, "m1 a%u", i));
        FIRM("m1 ago=1 | order_no=R%u amount=100 updated=2", i);
        FIRM("m1 a%u", i);
        assert_int_equal(points(w, "m1"), 200 * i);
    }
    FIRM("m2 ago=3 | order_no=7 amount=0"); /* she earns no more than a walk-in */
    FIRM("m2 ago=1 | order_no=9 amount=100 updated=1");
    FIRM("a9 ago=1 | order_no=9 amount=90 updated=2");
    FIRM("m2 a9");
    assert_int_equal(points(w, "m2"), 90);
    assert_members(w, 2);
}

static void test_a_review_with_the_receipt_s_number_bars_no_unlink(void **state)
{
    struct world *w = *state;
    const struct bytes receipt = named(w, "a1").value;
    FIRM("m1 a1 | order_no=%.*s amount=20", (int)receipt.len, receipt.data);
    FIRM("m1 event=review | review_no=%.*s", (int)receipt.len, receipt.data);
    assert_int_equal(change_person(w, COMMAND_UNLINK, "m1 a1").code, ERR_OK);
    assert_int_equal(orders(w, "a1"), 1);
    assert_int_equal(points(w, "m1"), 0);
}

static void test_the_preview_of_an_unlink_has_the_voids_of_both_sides(void **state)
{
    struct world *w = *state;
    struct identity ids[] = {named(w, "m1"), named(w, "a3")};
    struct profile_view *stays;
    struct error err;
    FIRM("m1 | order_no=R3 amount=20");
    FIRM("m1 a3 | order_no=R3 amount=30 updated=2");
    FIRM("a3 | order_no=R3 void=1 updated=3");
    const struct command c = {.type = COMMAND_GET,
                              .aspect = ASPECT_UNLINK,
                              .ids = ids,
                              .n_ids = 2,
                              .profile = owner(w, "m1")};
    const Oneid__V1__Graph *g = graph_decode(world_run(w, &c).content, &w->arena, &err);
    assert_non_null(g);
    assert_int_equal(profile_decode(bytes_of(g->stays.data, g->stays.len), &w->arena, &stays, &err),
                     ERR_OK);
    assert_int_equal(view_counter(stays, "points"), 0);
}

static void test_a_receipt_leaves_with_its_buyer(void **state)
{
    struct world *w = *state;
    FIRM("m2 a1 ago=2 | order_no=R1 amount=20");
    FIRM("m1 m2");
    FIRM("m1 a1 | order_no=R1 refund=F amount=5");
    assert_int_equal(change_person(w, COMMAND_UNLINK, "m1 m2").code, ERR_OK);
    assert_int_equal(points(w, "m2"), 15);
    assert_int_equal(orders(w, "m1"), 0);
    assert_members(w, 2);
}

static void test_expiry_leaves_nothing_of_a_walk_in(void **state)
{
    struct world *w = *state;
    FIRM("a1 | order_no=R1 amount=10");
    FIRM("a2 event=cart | ");
    FIRM("a3 city=a");
    pass_days(w, 25);
    assert_int_equal(owner(w, "a3"), 0);
    assert_int_not_equal(owner(w, "a2"), 0);
    pass_days(w, 14);
    world_reopen(w);
    assert_int_equal(orders(w, "a1"), 1);
    pass_days(w, 30);
    for (const char *kind = "PFI"; *kind; kind++)
        assert_int_equal(count_rows(w, *kind), 0);
    assert_members(w, 0);
    world_replay(w);
}

static void test_expiry_spares_members_and_frees_an_unlinked_receipt(void **state)
{
    struct world *w = *state;
    FIRM("m1 a2 | order_no=R2 amount=20");
    FIRM("a3 | order_no=R3 amount=30");
    FIRM("m1 a3");
    assert_int_equal(change_person(w, COMMAND_UNLINK, "m1 a2").code, ERR_OK);
    pass_days(w, 70);
    import_settle(w);
    assert_int_equal(owner(w, "a2"), 0);
    assert_int_equal(points(w, "a3"), 30);
    FIRM("m2 a2 | order_no=R9 amount=5");
    assert_members(w, 2);
}

#define TEST(name, setup) cmocka_unit_test_setup_teardown(name, setup, world_teardown)

int main(void)
{
    const struct CMUnitTest tests[] = {
        TEST(test_a_walk_in_is_no_member_and_shows_no_points, setup),
        TEST(test_a_claim_brings_the_order_and_its_points_once, setup),
        TEST(test_a_claim_may_come_first_and_by_a_shared_key, setup),
        TEST(test_a_receipt_joins_no_two_members, setup),
        TEST(test_racing_claims_count_the_order_once, setup),
        TEST(test_receipts_beyond_the_limit_still_lead_to_the_member, setup),
        TEST(test_a_refused_receipt_refuses_its_order, setup_refusing),
        TEST(test_an_unlinked_receipt_takes_its_order_along, setup),
        TEST(test_a_feed_moves_an_order_in_any_order_of_its_messages, setup),
        TEST(test_a_peek_promises_no_link_to_the_receipt_of_a_removed_order, setup),
        TEST(test_a_spend_never_leaves_with_its_receipt, setup),
        TEST(test_an_unlink_never_counts_an_order_twice, setup),
        TEST(test_a_correction_outlasts_the_import_of_its_receipt, setup),
        TEST(test_a_guest_s_refused_refund_leaves_no_member, setup),
        TEST(test_a_member_without_room_for_the_receipt_gets_her_order, setup),
        TEST(test_an_undo_removes_walk_ins_and_claims, setup),
        TEST(test_an_erase_takes_the_receipts, setup),
        TEST(test_a_rated_order_gets_the_level_but_is_never_the_first, setup_rated),
        TEST(test_orders_and_claims_give_the_same_points_in_any_order, setup),
        TEST(test_orders_and_claims_give_the_same_points_in_any_order, setup_rated),
        TEST(test_an_early_claim_brings_no_level_and_a_correction_takes_no_bonus, setup),
        TEST(test_an_unlinked_order_loses_the_first_order_s_bonus, setup),
        TEST(test_a_claim_never_makes_one_order_of_two, setup),
        TEST(test_a_repeated_receipt_or_number_is_refused, setup),
        TEST(test_a_refund_of_a_moved_order_is_told, setup),
        TEST(test_refunds_and_voids_leave_with_an_imported_order, setup),
        TEST(test_a_void_stays_with_both_sides_of_an_unlink, setup),
        TEST(test_an_order_that_got_its_receipt_later_bars_the_unlink, setup),
        TEST(test_the_claim_of_a_copy_keeps_the_member_s_rate, setup),
        TEST(test_a_refund_of_another_open_import_bars_the_unlink, setup),
        TEST(test_a_full_refund_of_another_open_import_bars_the_unlink, setup),
        TEST(test_a_receipt_s_refund_of_the_member_s_order_bars_the_unlink, setup),
        TEST(test_a_void_of_another_open_import_bars_the_unlink, setup),
        TEST(test_a_void_outside_imports_frees_the_unlink, setup),
        TEST(test_the_claim_of_a_newer_version_never_lowers_points, setup),
        TEST(test_a_review_with_the_receipt_s_number_bars_no_unlink, setup),
        TEST(test_the_preview_of_an_unlink_has_the_voids_of_both_sides, setup),
        TEST(test_a_receipt_leaves_with_its_buyer, setup),
        TEST(test_expiry_leaves_nothing_of_a_walk_in, setup),
        TEST(test_expiry_spares_members_and_frees_an_unlinked_receipt, setup),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}

/* Message ids: an event counts once for a person, in whatever form it comes. */
#include "machine_rig.h"

#include <machine_probes.h>
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include <cmocka.h>

static void set_window(struct world *w, uint32_t hours, uint32_t least, uint32_t most)
{
    w->options.dedup_hours = hours;
    w->options.dedup_min = least;
    w->options.dedup_max = most;
    world_reopen(w);
}

static bool knows(struct world *w, struct identity id, unsigned message)
{
    char text[32];
    one_id p;
    uint32_t version;
    int len = snprintf(text, sizeof text, "m%u", message);
    unsigned shard = shard_of_id(w, id);
    assert_true(machine_index_entry(w->machines[shard], id, &p, &version));
    return machine_has_message(w->machines[shard_of_profile(w, p)], p, bytes_of(text, (size_t)len));
}

static unsigned known_of(struct world *w, struct identity id, unsigned from, unsigned n)
{
    unsigned known = 0;
    for (unsigned i = from; i < from + n; i++)
        known += knows(w, id, i);
    return known;
}

static void feed(struct world *w, struct identity id, unsigned from, unsigned n)
{
    for (unsigned i = from; i < from + n; i++)
        assert_int_equal(world_apply(w, 0, i, &id, 1, 1).status, REPLY_OK);
}

static bool count_row(void *ctx, struct bytes key, struct bytes value)
{
    (void)key;
    (void)value;
    ++*(size_t *)ctx;
    return true;
}

static size_t table_rows_of(struct world *w, unsigned shard)
{
    size_t n = 0;
    store_scan(w->stores[shard], bytes_of_str("D"), count_row, &n);
    return n;
}

static int64_t points_of(struct world *w, struct identity id)
{
    return view_counter(world_view(w, 0, id), "points");
}

static void test_memory_counts_a_message_once(void **state)
{
    struct world *w = *state;
    struct identity ids[2] = {world_id(w, "phone", 0, 1), world_id(w, "openid", 0, 1)};
    assert_int_equal(world_apply(w, 0, 1, ids, 2, 7).status, REPLY_OK);
    struct reply r = world_apply(w, 0, 1, ids, 2, 7);
    assert_int_equal(r.status, REPLY_DUP);
    assert_int_equal(r.n_refused, 0);
    /* Copies that name one of them only are copies, too. */
    assert_int_equal(world_apply(w, 0, 1, &ids[1], 1, 7).status, REPLY_DUP);
    assert_int_equal(world_apply(w, 0, 1, &ids[0], 1, 7).status, REPLY_DUP);
    assert_int_equal(points_of(w, ids[1]), 7);
    assert_int_equal(world_stats(w, 0)->duplicates, 3);
    assert_int_equal(world_stats(w, 0)->events, 1);
    world_check(w);
}

/* The mini-program knows the openid, the server the phone as well: a copy links, and never counts.
 */
static void test_memory_a_copy_with_more_identities_links(void **state)
{
    struct world *w = *state;
    struct identity ids[2] = {world_id(w, "phone", 0, 1), world_id(w, "openid", 0, 1)};
    one_id p = world_apply(w, 0, 1, &ids[1], 1, 199).profile;
    struct reply r = world_apply(w, 0, 1, ids, 2, 199);
    assert_int_equal(r.status, REPLY_DUP);
    assert_int_equal(r.profile, p);
    assert_int_equal(world_view(w, 0, ids[0])->id, p);
    assert_int_equal(points_of(w, ids[0]), 199);
    assert_int_equal(world_apply(w, 0, 1, &ids[0], 1, 199).status, REPLY_DUP);
    world_check(w);
    world_replay(w);
}

/* Where the other identity is at another shard, the link comes first as well. */
static void test_memory_a_copy_says_what_is_missing(void **state)
{
    struct world *w = *state;
    struct identity ids[2] = {world_id(w, "phone", 0, 1), world_id(w, "openid", 1, 1)};
    one_id p = world_open(w, ids[0]);
    assert_int_equal(world_apply(w, p, 1, ids, 1, 5).status, REPLY_OK);
    struct reply r = world_apply(w, p, 1, ids, 2, 5);
    assert_int_equal(r.status, REPLY_MISSING);
    assert_int_equal(r.n_missing, 1);
    assert_int_equal(r.missing[0].index, 1);
    struct skip skip = {ids[1], REFUSAL_LIMIT};
    struct command c = world_event(w, p, 1, ids, 1, 5);
    c.skips = &skip;
    c.n_skips = 1;
    r = world_run(w, &c);
    assert_int_equal(r.status, REPLY_DUP);
    assert_int_equal(r.n_refused, 1);
    assert_int_equal(points_of(w, ids[0]), 6);
}

/* Copies that came for what were two people at the time stay counted, and that is a figure. */
static void test_memory_of_two_people_who_are_one(void **state)
{
    struct world *w = *state;
    struct identity ids[2] = {world_id(w, "phone", 0, 1), world_id(w, "openid", 0, 1)};
    assert_int_equal(world_apply(w, 0, 1, &ids[0], 1, 7).status, REPLY_OK);
    assert_int_equal(world_apply(w, 0, 1, &ids[1], 1, 7).status, REPLY_OK);
    assert_int_equal(world_apply(w, 0, 2, &ids[1], 1, 1).status, REPLY_OK);
    assert_int_equal(world_apply(w, 0, 3, ids, 2, 1).status, REPLY_OK);
    assert_int_equal(points_of(w, ids[0]), 16);
    assert_int_equal(world_stats(w, 0)->counted_apart, 1);
    for (unsigned i = 1; i <= 3; i++)
        assert_int_equal(world_apply(w, 0, i, &ids[i & 1], 1, 7).status, REPLY_DUP);
    world_check(w);
}

/* Receipt 1001 of two tills. */
static void test_memory_of_sources_that_number_their_events(void **state)
{
    struct world *w = *state;
    struct identity id = world_id(w, "phone", 0, 1);
    static const uint64_t scopes[] = {0, 7, 8, 7, 0};
    for (size_t i = 0; i < sizeof scopes / sizeof scopes[0]; i++) {
        struct command c = world_event(w, 0, 1001, &id, 1, 1);
        c.scope = scopes[i];
        assert_int_equal(world_run(w, &c).status, i < 3 ? REPLY_OK : REPLY_DUP);
    }
    assert_int_equal(points_of(w, id), 3);
}

static void test_memory_of_many_messages(void **state)
{
    struct world *w = *state;
    struct identity id = world_id(w, "phone", 0, 1);
    feed(w, id, 0, 8);
    assert_int_equal(table_rows_of(w, 0), 0);
    feed(w, id, 8, 1);
    assert_int_equal(table_rows_of(w, 0), 1);
    feed(w, id, 9, 2991);
    assert_int_equal(known_of(w, id, 0, 3000), 3000);
    assert_int_equal(known_of(w, id, 3000, 3000), 0);
    assert_in_range(table_rows_of(w, 0), 3000 / 32, 3000 / 32 + 1);
    assert_int_equal(world_stats(w, 0)->dedup_cut, 0);
    world_check(w);
}

/* Inside the window all are kept; beyond it dedup_min of them, and whoever has fewer forgets none.
 */
static void test_memory_keeps_the_window(void **state)
{
    struct world *w = *state;
    struct identity id = world_id(w, "phone", 0, 1), calm = world_id(w, "phone", 0, 2);
    set_window(w, 1, 200, 65536);
    feed(w, id, 0, 1000);
    feed(w, calm, 5000, 200);
    assert_int_equal(known_of(w, id, 0, 1000), 1000);
    w->now += 3600 * 1000;
    feed(w, id, 1000, 1);
    assert_int_equal(known_of(w, id, 0, 1001), 1001); /* exactly at its edge */
    w->now += 1000;
    feed(w, id, 1001, 600);
    feed(w, calm, 5200, 1);
    assert_int_equal(known_of(w, id, 1000, 601), 601);
    assert_in_range(known_of(w, id, 0, 1000), 0, 100);
    assert_in_range(known_of(w, calm, 5000, 201), 200, 201);
    assert_int_equal(world_stats(w, 0)->dedup_cut, 0);
    world_check(w);
}

static void test_memory_bound_cuts_the_window_and_counts_it(void **state)
{
    struct world *w = *state;
    struct identity id = world_id(w, "phone", 0, 1);
    set_window(w, 1, 10, 500);
    feed(w, id, 0, 500);
    assert_int_equal(world_stats(w, 0)->dedup_cut, 0);
    w->now += 10000;
    feed(w, id, 500, 300);
    assert_int_equal(world_stats(w, 0)->dedup_cut, 300);
    assert_int_equal(known_of(w, id, 500, 300), 300);
    assert_int_equal(known_of(w, id, 0, 500), 200);
    world_check(w);
}

static void test_memory_small_bounds(void **state)
{
    struct world *w = *state;
    struct identity id = world_id(w, "phone", 0, 1);
    set_window(w, 1, 2, 4);
    feed(w, id, 0, 10);
    assert_int_equal(known_of(w, id, 0, 6), 0);
    assert_int_equal(known_of(w, id, 6, 4), 4);
    assert_int_equal(world_stats(w, 0)->dedup_cut, 6);
    w->now += 2 * 3600 * 1000;
    feed(w, id, 10, 1);
    assert_int_equal(known_of(w, id, 0, 10), 1);
    assert_true(knows(w, id, 10));
    assert_int_equal(world_stats(w, 0)->dedup_cut, 6);
}

/* The ids of b go with its person, to another shard and inside one, whichever has more of them. */
static void test_memory_goes_with_the_person(void **state)
{
    struct world *w = *state;
    struct identity a = world_id(w, "openid", 0, 1), b = world_id(w, "phone", 1, 1);
    one_id to = world_open(w, a);
    feed(w, a, 1000, 40);
    w->now += 10;
    one_id l = world_open(w, b);
    feed(w, b, 0, 500);
    struct identity ids[2] = {b, a}, back[2] = {a, b};
    struct command c = world_pair(COMMAND_FREEZE, l, to, 0, ids);
    struct reply f = world_run(w, &c);
    assert_int_equal(f.status, REPLY_FROZEN);
    c = world_pair(COMMAND_ABSORB, to, l, 1, back);
    c.content = f.content;
    assert_int_equal(world_run(w, &c).status, REPLY_ABSORBED);
    world_repair(w, b, to, 1);
    world_simple(w, COMMAND_DONE, l, 1);
    assert_int_equal(table_rows_of(w, 1), 0);
    assert_int_equal(known_of(w, b, 0, 500) + known_of(w, a, 1000, 40), 540);
    assert_int_equal(world_apply(w, to, 499, &a, 1, 1).status, REPLY_DUP);
    world_check(w);
    /* And on inside shard 0, into an older profile. */
    w->now -= 1000000;
    struct identity older[2] = {world_id(w, "unionid", 0, 1), a};
    struct command open = world_event(w, 0, 900, older, 1, 1);
    assert_int_equal(world_run(w, &open).status, REPLY_OK);
    assert_int_equal(world_apply(w, 0, 901, older, 2, 1).status, REPLY_OK);
    assert_int_equal(world_apply(w, 0, 499, older, 1, 1).status, REPLY_DUP);
    assert_int_equal(world_apply(w, 0, 900, &a, 1, 1).status, REPLY_DUP);
    assert_int_equal(world_stats(w, 0)->counted_apart, 0);
    world_check(w);
    world_replay(w);
}

int main(void)
{
#define TEST(f) cmocka_unit_test_setup_teardown(f, world_setup, world_teardown)
    const struct CMUnitTest tests[] = {
        TEST(test_memory_counts_a_message_once),
        TEST(test_memory_a_copy_with_more_identities_links),
        TEST(test_memory_a_copy_says_what_is_missing),
        TEST(test_memory_of_two_people_who_are_one),
        TEST(test_memory_of_sources_that_number_their_events),
        TEST(test_memory_of_many_messages),
        TEST(test_memory_keeps_the_window),
        TEST(test_memory_bound_cuts_the_window_and_counts_it),
        TEST(test_memory_small_bounds),
        TEST(test_memory_goes_with_the_person),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}

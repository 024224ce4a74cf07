/* A busy account whose producer sends ever new tags, sources and values: its rows stop growing. */
#include "machine_rig.h"

#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>
#include <stdio.h>

#include <cmocka.h>

static bool note_size(void *ctx, struct bytes key, struct bytes value)
{
    size_t *largest = ctx;
    (void)key;
    *largest = value.len > *largest ? value.len : *largest;
    return true;
}

static size_t largest_row(struct world *w)
{
    size_t largest = 0;
    store_scan(w->stores[0], bytes_of(NULL, 0), note_size, &largest);
    return largest;
}

/* Facts like `like` whose subs are the numbers from `first` on. Returns how many were refused. */
static size_t send_entries(struct world *w, struct identity id, struct fact like, unsigned first,
                           unsigned n)
{
    struct command c = world_event(w, 0, ++w->next_message, &id, 1, 0);
    struct facts_builder b;
    struct buf facts = {0};
    facts_builder_init(&b, &w->arena);
    for (unsigned i = first; i < first + n; i++) {
        char text[16];
        (void)snprintf(text, sizeof text, "%05u", i);
        like.sub = arena_copy(&w->arena, bytes_of_str(text));
        facts_builder_add(&b, &like);
    }
    assert_true(facts_builder_finish(&b, &facts));
    c.facts = buf_bytes(&facts);
    struct reply r = world_run(w, &c);
    buf_free(&facts);
    assert_int_equal(r.status, REPLY_OK);
    return r.n_refused;
}

static struct fact tag(bool on, msec_t ts)
{
    return (struct fact){.kind = FACT_TAG, .type = FACT_NUMBER, .number = on, .ts = ts};
}

static void test_removed_tags_are_forgotten_under_all_identities(void **state)
{
    struct world *w = *state;
    struct identity ids[] = {world_id(w, "member", 0, 0), world_id(w, "phone", 0, 0)};
    assert_int_equal(world_apply(w, 0, 0, ids, 2, 1).status, REPLY_OK);
    send_entries(w, ids[0], tag(true, 1), 99999, 1);
    for (unsigned i = 0; i < 6000; i += 100) {
        assert_int_equal(send_entries(w, ids[0], tag(true, i + 1), i, 100), 0);
        assert_int_equal(send_entries(w, ids[1], tag(false, i + 2), i, 100), 0);
    }
    assert_in_range(largest_row(w), 1, 32 << 10);
    send_entries(w, ids[0], tag(true, 1), 5000, 1000); /* late */
    assert_int_equal(world_view(w, 0, ids[0])->n_tags, 1);
    world_check(w);
}

static void test_a_full_set_takes_known_elements_only(void **state)
{
    struct world *w = *state;
    struct identity id = world_id(w, "member", 0, 0);
    struct fact element = {.kind = FACT_UNION,
                           .name = name_id_of(NAME_TRAIT, bytes_of_str("interests"))};
    assert_int_equal(send_entries(w, id, element, 0, 990), 0);
    assert_int_equal(send_entries(w, id, element, 980, 50), 1);
    assert_int_equal(send_entries(w, id, element, 900, 100), 0);
    assert_int_equal(world_view(w, 0, id)->traits[0].n_list, 1000);
    world_check(w);
}

static void test_events_count_without_new_sources_and_categories(void **state)
{
    enum { EVENTS = 1200 };
    struct world *w = *state;
    struct identity id = world_id(w, "member", 0, 0);
    for (unsigned i = 0; i < EVENTS; i++) {
        char text[500];
        (void)snprintf(text, sizeof text, "%-499u", i);
        struct command c = world_event(w, 0, i, &id, 1, 1);
        c.source = bytes_of(text, 4);
        c.behaviour = world_order(w, WORLD_DAY, DECIMAL_ONE, text);
        assert_int_equal(world_run(w, &c).status, REPLY_OK);
    }
    struct profile_view *v = world_view(w, 0, id);
    assert_int_equal(v->n_channels, 1000);
    assert_int_equal(v->events[0].count, EVENTS);
    assert_int_equal((int)v->events[0].sums[0].real, EVENTS);
    assert_in_range(largest_row(w), 1, 257 << 10);
    assert_true(world_stats(w, 0)->refused_by[REFUSAL_VALUE_LIMIT] > EVENTS - 1000);
    world_check(w);
}

/* `shard`: of the others; the member is at shard 0. */
static void merge_until_too_large(struct world *w, unsigned shard)
{
    struct identity ids[2] = {world_id(w, "member", 0, shard)};
    one_id member = world_open(w, ids[0]);
    enum refusal reason = REFUSAL_NONE;
    for (unsigned i = 0; i < 20 && reason == REFUSAL_NONE; i++) {
        ids[1] = world_id(w, "openid", shard, i);
        w->now++;
        one_id other = world_open(w, ids[1]);
        for (name_id set = 1; set <= 8; set++)
            send_entries(w, ids[1], (struct fact){.kind = FACT_UNION, .name = set}, i * 1000, 1000);
        struct reply r = world_apply(w, 0, ++w->next_message, ids, 2, 0);
        if (r.status == REPLY_MISSING) {
            struct command freeze =
                world_pair(COMMAND_FREEZE, other, member, 0, (struct identity[]){ids[1], ids[0]});
            struct command absorb = world_pair(COMMAND_ABSORB, member, other, 1, ids);
            absorb.content = world_run(w, &freeze).content;
            r = world_run(w, &absorb);
        }
        reason = r.n_refused ? r.refused[0].reason : r.reason;
    }
    assert_int_equal(reason, REFUSAL_TOO_LARGE);
    assert_in_range(largest_row(w), 1 << 19, 1 << 20);
}

static void test_merges_do_not_add_lists_up_for_ever(void **state)
{
    merge_until_too_large(*state, 0);
    merge_until_too_large(*state, 1);
}

static void test_few_refused_tags_of_an_event_are_listed(void **state)
{
    struct world *w = *state;
    assert_int_equal(send_entries(w, world_id(w, "member", 0, 0), tag(true, 1), 0, 2500), 8);
}

static void test_few_of_many_helpers_get_the_content(void **state)
{
    struct world *w = *state;
    struct identity pair[] = {world_id(w, "phone", 1, 0), world_id(w, "member", 0, 0)};
    struct command claim = world_pair(COMMAND_CLAIM, world_open(w, pair[1]), 0, 0, pair);
    one_id merging = world_run(w, &claim).profile;
    unsigned served = 0;
    for (int i = 0; i < 1000; i++)
        served += world_locate(w, merging, pair[0], true).status == REPLY_MERGING;
    assert_in_range(served, 1, 20);
    assert_int_equal(world_locate(w, merging, pair[0], false).status, REPLY_MERGING);
    w->now += 1000; /* those helpers have died */
    assert_int_equal(world_locate(w, merging, pair[0], true).status, REPLY_MERGING);
}

int main(void)
{
#define T(f) cmocka_unit_test_setup_teardown(f, world_setup, world_teardown)
    const struct CMUnitTest tests[] = {
        T(test_removed_tags_are_forgotten_under_all_identities),
        T(test_a_full_set_takes_known_elements_only),
        T(test_events_count_without_new_sources_and_categories),
        T(test_few_of_many_helpers_get_the_content),
        T(test_merges_do_not_add_lists_up_for_ever),
        T(test_few_refused_tags_of_an_event_are_listed),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}

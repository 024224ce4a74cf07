/* Unlink, free and erase, guard by guard; tests/planted takes each guard out. */
#include "machine_rig.h"

#include <proto/graph.h>
#include <proto/points.h>

#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <string.h>

#include <cmocka.h>

enum { A, B, PHONE, OTHER, N_IDS };

/* Two accounts of shard 0, with 500 and 80 points, that one phone has joined. */
struct couple {
    struct identity ids[N_IDS];
    one_id p, was_b;
};

static struct reply apply_two(struct world *w, unsigned message, struct identity a,
                              struct identity b)
{
    return world_apply(w, 0, message, (struct identity[]){a, b}, 2, 0);
}

static struct couple make_couple(struct world *w)
{
    struct couple c = {.ids = {world_id(w, "openid", 0, 1), world_id(w, "openid", 0, 2),
                               world_id(w, "phone", 0, 3), world_id(w, "openid", 0, 4)}};
    c.p = world_apply(w, 0, 1, &c.ids[A], 1, 500).profile;
    w->now++;
    c.was_b = world_apply(w, 0, 2, &c.ids[B], 1, 80).profile;
    apply_two(w, 3, c.ids[A], c.ids[PHONE]);
    assert_true(apply_two(w, 4, c.ids[B], c.ids[PHONE]).profile == c.p);
    return c;
}

static struct command change_of(enum command_type type, one_id p, struct identity *ids, size_t n)
{
    return (struct command){.type = type, .profile = p, .ids = ids, .n_ids = n};
}

static struct command link_of(struct world *w, unsigned message, const struct identity *pair)
{
    struct command c = world_event(w, 0, message, pair, 2, 0);
    c.mandate = MANDATE_OPERATOR;
    return c;
}

static int64_t points_of(struct world *w, struct identity id)
{
    return view_counter(world_view(w, 0, id), "points");
}

/* As a router helps; returns the FORGET. */
static struct command finish(struct world *w, one_id erasing)
{
    struct reply at = world_run(
        w, &(struct command){.type = COMMAND_LOCATE, .profile = erasing, .want_content = true});
    struct command forget = {.type = COMMAND_FORGET, .content = at.content};
    struct command done = {.type = COMMAND_DONE,
                           .profile = erasing,
                           .epoch = at.epoch,
                           .content = bytes_of_str("\1\1\1")};
    assert_int_equal(at.status, REPLY_ERASING);
    for (size_t i = 0; i < at.n_members; i++)
        assert_int_equal(world_run_at(w, w->map->shard_of_slot[at.members[i]], &forget).status,
                         REPLY_OK);
    assert_int_equal(world_run(w, &done).status, REPLY_OK);
    return forget;
}

static void test_unlink_parts_for_good_and_nothing_counts_again(void **state)
{
    struct world *w = *state;
    struct couple c = make_couple(w);
    struct command unlink = change_of(COMMAND_UNLINK, c.p, c.ids, 2);
    one_id q = world_run(w, &unlink).other;
    assert_true(q > c.was_b && world_run(w, &unlink).other == q);
    assert_int_equal(world_apply(w, c.p, 2, &c.ids[B], 1, 80).status, REPLY_DUP);
    struct reply again = apply_two(w, 5, c.ids[B], c.ids[PHONE]);
    assert_int_equal(again.n_refused, 1);
    assert_int_equal(again.refused[0].reason, REFUSAL_NEVER_LINK);
    assert_int_equal(points_of(w, c.ids[PHONE]), 500);
    assert_int_equal(points_of(w, c.ids[B]), 80);
    world_check(w);
    world_replay(w);
}

static void test_unlink_connects_those_that_it_names(void **state)
{
    struct world *w = *state;
    struct couple c = make_couple(w);
    struct identity ids[3] = {c.ids[PHONE], c.ids[A], c.ids[B]};
    struct command unlink = change_of(COMMAND_UNLINK, c.p, ids, 3);
    assert_int_equal(world_run(w, &unlink).n_holders, 2);
    world_check(w);
}

static void test_late_copies_of_an_unlink_and_a_link_do_nothing(void **state)
{
    struct world *w = *state;
    struct couple c = make_couple(w);
    struct command first = change_of(COMMAND_UNLINK, c.p, c.ids, 2), second = first;
    struct command link = link_of(w, 5, c.ids), other_link = link_of(w, 6, c.ids);
    second.epoch = 1;
    world_run(w, &first);
    world_run(w, &link);
    assert_int_equal(world_run(w, &second).status, REPLY_PARTED);
    world_run(w, &link);
    assert_int_equal(points_of(w, c.ids[B]), 80);
    world_run(w, &other_link);
    world_run(w, &first);
    assert_int_equal(points_of(w, c.ids[B]), 580);
    world_check(w);
}

static void test_a_change_of_another_person_than_was_shown_is_refused_for_good(void **state)
{
    struct world *w = *state;
    struct couple c = make_couple(w);
    struct command get = change_of(COMMAND_GET, c.p, c.ids, 2),
                   unlink = change_of(COMMAND_UNLINK, c.p, c.ids, 2);
    struct error err;
    get.aspect = ASPECT_UNLINK;
    const Oneid__V1__Graph *g = graph_decode(world_run(w, &get).content, &w->arena, &err);
    assert_non_null(g);
    unlink.cursor = g->fingerprint;
    apply_two(w, 5, c.ids[B], c.ids[OTHER]);
    assert_int_equal(world_run(w, &unlink).status, REPLY_STALE);
    apply_two(w, 6, c.ids[A], c.ids[OTHER]); /* now B alone would leave again */
    assert_int_equal(world_run(w, &unlink).status, REPLY_STALE);
}

/* Else a reader would go from the merging profile to its target and back, until the merge ends. */
static void test_a_reader_is_not_sent_back_to_where_it_came_from(void **state)
{
    struct world *w = *state;
    struct couple c = make_couple(w);
    struct command unlink = change_of(COMMAND_UNLINK, c.p, c.ids, 2),
                   ask = change_of(COMMAND_LOCATE, c.p, &c.ids[B], 1);
    one_id q = world_run(w, &unlink).other;
    assert_true(world_run(w, &ask).profile == q);
    ask.version = world_locate(w, q, c.ids[B], false).version + 1;
    assert_int_equal(world_run(w, &ask).status, REPLY_ELSE);
}

static void test_the_next_owner_of_a_freed_identity_gets_nothing(void **state)
{
    struct world *w = *state;
    struct couple c = make_couple(w);
    struct command give_up = change_of(COMMAND_FREE, c.p, &c.ids[B], 1);
    struct command forget = finish(w, world_run(w, &give_up).other);
    assert_int_equal(world_apply(w, 0, 2, &c.ids[B], 1, 80).status, REPLY_DUP);
    assert_int_equal(world_stats(w, 0)->profiles, 1);
    world_apply(w, 0, 5, &c.ids[B], 1, 7);
    world_apply(w, 0, 2, &c.ids[B], 1, 80);
    assert_int_equal(apply_two(w, 6, c.ids[A], c.ids[B]).n_refused, 1);
    world_run_at(w, 0, &forget);
    world_check(w);
    assert_int_equal(points_of(w, c.ids[A]), 580);
    assert_int_equal(points_of(w, c.ids[B]), 7);
}

struct search {
    struct bytes mark;
    size_t found;
};

static bool search_row(void *ctx, struct bytes key, struct bytes value)
{
    struct search *s = ctx;
    const struct bytes both[2] = {key, value};
    for (size_t k = 0; k < 2; k++) {
        for (size_t i = 0; i + s->mark.len <= both[k].len; i++)
            s->found += memcmp(both[k].data + i, s->mark.data, s->mark.len) == 0;
    }
    return true;
}

static size_t occurrences(struct world *w, struct identity id)
{
    struct search s = {id.value, 0};
    for (unsigned i = 0; i < WORLD_SHARDS; i++)
        store_scan(w->stores[i], bytes_of(NULL, 0), search_row, &s);
    return s.found;
}

static void test_erase_leaves_nothing_in_tombstones_or_refused_rows_of_others(void **state)
{
    struct world *w = *state;
    struct couple c = make_couple(w);
    struct command unlink = change_of(COMMAND_UNLINK, c.p, c.ids, 2);
    struct command erase = change_of(COMMAND_ERASE, world_run(w, &unlink).other, NULL, 0);
    apply_two(w, 5, c.ids[A], c.ids[B]);
    apply_two(w, 6, c.ids[B], c.ids[PHONE]);
    assert_true(occurrences(w, c.ids[B]) > 0);
    finish(w, world_run(w, &erase).profile);
    assert_int_equal(world_run(w, &erase).status, REPLY_ERASED);
    uint64_t before = machine_erasures(w->machines[0]);
    assert_int_equal(world_apply(w, 0, 2, &c.ids[B], 1, 80).status, REPLY_REFUSED);
    assert_true(machine_erasures(w->machines[0]) > before);
    assert_int_equal(occurrences(w, c.ids[B]), 0);
    assert_int_equal(points_of(w, c.ids[A]), 500);
    world_check(w);
    world_replay(w);
}

static void test_a_damaged_notice_does_not_harm_the_shard(void **state)
{
    struct world *w = *state;
    struct couple c = make_couple(w);
    struct command erase = change_of(COMMAND_ERASE, c.p, NULL, 0);
    struct command forget = finish(w, world_run(w, &erase).profile);
    size_t refused = 0;
    while (--forget.content.len > 0)
        refused += world_run_at(w, 0, &forget).error == ERR_MALFORMED;
    assert_true(refused > 50);
    world_check(w);
}

static void test_a_spend_that_was_refused_is_no_other_message(void **state)
{
    struct world *w = *state;
    struct couple c = make_couple(w);
    struct buf spend = {0};
    booking_put(&spend, &(struct booking){.counter = name_id_of(NAME_TRAIT, bytes_of_str("points")),
                                          .is_spend = true,
                                          .amount = -1000});
    for (unsigned message = 10; message < 100; message++) {
        struct command e = world_event(w, 0, message, c.ids, 1, -1000);
        e.bookings = buf_bytes(&spend);
        assert_int_equal(world_run(w, &e).status, REPLY_SHORT);
    }
    buf_free(&spend);
}

/* Found by the simulation. */
/* Three newer phones of `owner` displace `phone`; then somebody else earns 7 points with it. */
static one_id pass_phone_on(struct world *w, one_id p, struct identity owner, struct identity phone)
{
    struct reply r = {0};
    w->schema->namespaces[1].keeps_newest = true;
    for (unsigned i = 20; i < 23; i++) {
        struct identity ids[] = {owner, world_id(w, "phone", shard_of_profile(w, p), i)};
        w->now++;
        r = world_apply(w, p, i, ids, 2, 0);
    }
    (void)finish(w, r.other);
    return world_apply(w, 0, 23, &phone, 1, 7).profile;
}

static void assert_copy_does_nothing(struct world *w, const struct command *copy, one_id next)
{
    struct reply r = world_run(w, copy);
    assert_int_equal(r.status, REPLY_DUP);
    assert_int_equal(r.profile, next);
    assert_int_equal(r.n_refused, 1);
    assert_int_equal(r.refused[0].reason, REFUSAL_FREED);
    assert_int_equal(points_of(w, copy->ids[0]), 7);
    world_check(w);
}

static void test_a_late_link_does_not_bring_a_displaced_identity_back(void **state)
{
    struct world *w = *state;
    struct identity pair[] = {world_id(w, "phone", 0, 1), world_id(w, "openid", 0, 2)};
    one_id p = apply_two(w, 1, world_id(w, "openid", 0, 9), pair[0]).profile;
    struct command link = link_of(w, 2, pair);
    assert_true(world_run(w, &link).profile == p);
    assert_copy_does_nothing(w, &link, pass_phone_on(w, p, pair[1], pair[0]));
}

static void test_a_late_event_does_not_bring_a_displaced_identity_back(void **state)
{
    struct world *w = *state;
    struct identity pair[] = {world_id(w, "phone", 0, 1), world_id(w, "openid", 0, 2)};
    struct command event = world_event(w, 0, 1, pair, 2, 500);
    one_id p = world_run(w, &event).profile;
    assert_copy_does_nothing(w, &event, pass_phone_on(w, p, pair[1], pair[0]));
    assert_int_equal(points_of(w, pair[1]), 500);
}

static void test_a_displaced_identity_remembers_a_refused_link(void **state)
{
    struct world *w = *state;
    struct identity owner = world_id(w, "member", 0, 9);
    struct identity pair[] = {world_id(w, "phone", 0, 1), world_id(w, "member", 0, 2)};
    one_id p = apply_two(w, 1, owner, pair[0]).profile;
    struct command link = link_of(w, 2, pair);
    assert_int_equal(world_run(w, &link).n_refused, 1);
    assert_copy_does_nothing(w, &link, pass_phone_on(w, p, owner, pair[0]));
}

static void test_a_link_without_an_edge_is_remembered_after_a_merge_between_shards(void **state)
{
    struct world *w = *state;
    struct identity owner = world_id(w, "member", 1, 9);
    struct identity pair[] = {world_id(w, "phone", 0, 1), world_id(w, "openid", 0, 2)};
    struct identity from[] = {pair[1], owner}, to[] = {owner, pair[1]};
    one_id p = world_apply(w, 0, 1, &owner, 1, 500).profile;
    w->now += 10;
    one_id loser = apply_two(w, 2, pair[1], pair[0]).profile;
    struct command link = link_of(w, 3, pair);
    struct command freeze = world_pair(COMMAND_FREEZE, loser, p, 0, from);
    struct command absorb = world_pair(COMMAND_ABSORB, p, loser, 1, to);
    assert_int_equal(world_run(w, &link).status, REPLY_OK);
    absorb.content = world_run(w, &freeze).content;
    assert_int_equal(world_run(w, &absorb).status, REPLY_ABSORBED);
    world_simple(w, COMMAND_DONE, loser, 1);
    assert_copy_does_nothing(w, &link, pass_phone_on(w, p, owner, pair[0]));
}

int main(void)
{
    const struct CMUnitTest tests[] = {
#define T(name) cmocka_unit_test_setup_teardown(name, world_setup, world_teardown)
        T(test_unlink_parts_for_good_and_nothing_counts_again),
        T(test_unlink_connects_those_that_it_names),
        T(test_late_copies_of_an_unlink_and_a_link_do_nothing),
        T(test_a_change_of_another_person_than_was_shown_is_refused_for_good),
        T(test_a_reader_is_not_sent_back_to_where_it_came_from),
        T(test_the_next_owner_of_a_freed_identity_gets_nothing),
        T(test_erase_leaves_nothing_in_tombstones_or_refused_rows_of_others),
        T(test_a_damaged_notice_does_not_harm_the_shard),
        T(test_a_spend_that_was_refused_is_no_other_message),
        T(test_a_late_link_does_not_bring_a_displaced_identity_back),
        T(test_a_late_event_does_not_bring_a_displaced_identity_back),
        T(test_a_displaced_identity_remembers_a_refused_link),
        T(test_a_link_without_an_edge_is_remembered_after_a_merge_between_shards),
#undef T
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}

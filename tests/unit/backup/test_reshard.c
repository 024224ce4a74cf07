/* Deals a world out to other shards. The world has split, and has not pruned. */
#include "erased_rig.h"
#include "node/imports_rig.h"
#include "node/split_rig.h"

#include <machine_probes.h>
#include <base/hash.h>
#include <cluster/rules.h>
#include <offline/cross_check.h>
#include <profiles/lineage.h>
#include <profiles/reshard.h>
#include <proto/generated.h>
#include <proto/graph.h>

#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdio.h>
#include <stdlib.h>

#include <cmocka.h>

/* LARGE and those behind it become one person, with every kind of table. */
enum { PEOPLE = 24, LARGE = 100, LARGE_IDS = 40, ERASED = 1, ERASED_LATER = 5, FREED = 9 };

#define ORDER "growth=7 points=3 ago=%u | order_no=o%u amount=5 | sku=a"

/* --- the world --- */

static void send_orders(struct world *w, unsigned person, unsigned first, unsigned n)
{
    for (unsigned i = first; i < first + n; i++)
        SEND("%u id=m%u " ORDER, person, i, i % 80, i);
}

static void fill(struct world *w)
{
    for (unsigned i = 1; i <= PEOPLE; i++)
        send_orders(w, i, 1000 * i, i % 4 == 1 ? 12 : 1);
    SEND("%u id=plain growth=1", PEOPLE + 1);
    for (unsigned i = 0; i < 12; i++)
        SEND("%u id=plain%u growth=1", PEOPLE + 2, i);
    for (unsigned i = 0; i < LARGE_IDS; i++) {
        send_orders(w, LARGE + i, 100000 + 10 * i, 2);
        w->now++;
        SEND("%u %u id=link%u", LARGE, LARGE + i + !i, i);
    }
    (void)erase(w, ERASED, true);
    split_now(w, 0, 1);
    w->now++;
    free_identity(w, id_of(w, FREED));
    SEND("%u id=next-owner growth=1", FREED);
    for (unsigned i = 10; i < 16; i += 2) {
        SEND("%u %u id=joined%u", i, i + 1, i);
        unlink_people(w, i, i + 1);
        (void)send_event(w, "%u %u id=refused%u", i, i + 1, i);
    }
    split_now(w, 0, 2);
    w->now++;
    (void)erase(w, ERASED_LATER, false);
    (void)erase(w, FREED, true); /* its older barrier stays on the other sides */
    w->before_write = NULL;
}

/* --- resharding --- */

static bool go_on(void *ctx, uint64_t rows)
{
    struct error err;
    if (ctx && rows % 50 == 0) {
        store_freeze(ctx, rows);
        assert_int_equal(store_write_frozen(ctx, &err), ERR_OK);
        store_release_frozen(ctx);
    }
    return true;
}

static struct store *build(struct world *w, const struct cluster_map *map, shard_id shard,
                           bool with_checkpoints)
{
    struct machine_options o = {.schema = w->schema, .map = map, .shard = shard};
    struct machine *sources[WORLD_SHARDS];
    struct error err;
    size_t n = 0;
    assert_int_equal(store_open(&(struct store_options){.shard = shard}, &o.store, &err), ERR_OK);
    for (size_t slot = 0; slot < SLOT_COUNT; slot++) {
        struct machine *m = w->machines[w->map->shard_of_slot[slot]];
        if (map->shard_of_slot[slot] == shard && (n == 0 || sources[n - 1] != m))
            sources[n++] = m;
    }
    struct machine_walk walk = {go_on, with_checkpoints ? o.store : NULL};
    if (n > 0 && machine_reshard(&o, sources, n, &walk, &err) != ERR_OK)
        fail_msg("%s", err.msg);
    return o.store;
}

static void to_index(void *index, const struct index_op *op)
{
    index_apply(index, op);
}

static void reshard(struct world *w, unsigned n)
{
    struct cluster_map *map = malloc(sizeof *map);
    struct store *stores[WORLD_SHARDS];
    w->config->n_shards = n;
    cluster_map_init(map, w->config);
    for (shard_id i = 0; i < (shard_id)WORLD_SHARDS; i++) {
        struct store *again = build(w, map, i, true);
        stores[i] = build(w, map, i, false);
        assert_int_equal(store_digest(again), store_digest(stores[i]));
        store_close(again);
    }
    *w->map = *map;
    free(map);
    for (unsigned i = 0; i < WORLD_SHARDS; i++) {
        mirror_close(&(struct mirror){
            .store = w->stores[i], .machine = w->machines[i], .index = w->indexes[i]});
        w->machines[i] = NULL;
        w->stores[i] = stores[i];
        w->indexes[i] = index_new(w->schema);
    }
    world_reopen(w);
    for (unsigned i = 0; i < WORLD_SHARDS; i++) {
        index_set_today(w->indexes[i], machine_today(w->machines[i]));
        machine_rebuild(w->machines[i], to_index, w->indexes[i]);
    }
}

/* --- what must stay --- */

struct ids {
    size_t n;
    one_id list[256];
};

static void list_profile(void *ctx, const struct machine_profile *p)
{
    struct ids *ids = ctx;
    assert_true(ids->n < sizeof ids->list / sizeof *ids->list);
    ids->list[ids->n++] = p->id;
}

struct sums {
    uint64_t records, refused_pairs, n_refused_pairs, events, merges, refused;
};

/* Portable content has all of a person, and no handle. */
static struct sums sum_world(struct world *w)
{
    struct sums sums = {0};
    for (unsigned i = 0; i < w->map->n_shards; i++) {
        struct ids ids = {0};
        machine_each_profile(w->machines[i], &w->arena, list_profile, &ids);
        for (const one_id *id = ids.list; id < ids.list + ids.n; id++) {
            if (shard_of_profile(w, *id) != i)
                continue;
            struct reply r = world_locate(w, *id, (struct identity){0}, true);
            const Oneid__V1__Receipt *receipt = lineage_receipt(w->machines[i], *id, &w->arena);
            uint64_t content = receipt ? (uint64_t)receipt->at : hash64(r.content);
            sums.records += hash_u64(*id ^ hash_u64(r.status + r.other + r.epoch + content));
        }
        struct reply r =
            world_run_at(w, i, &(struct command){.type = COMMAND_REFUSED, .limit = 99});
        for (const struct refused_row *p = r.refusals; p < r.refusals + r.n_refusals; p++)
            sums.refused_pairs += hash64_seed(p->message_id, p->times + (uint64_t)p->at);
        sums.n_refused_pairs += r.n_refusals;
        sums.events += world_stats(w, i)->events;
        sums.merges += world_stats(w, i)->merges;
        sums.refused += world_stats(w, i)->refused;
    }
    return sums;
}

static void fail_on_finding(void *ctx, const struct cross_report *r)
{
    (void)ctx;
    fail_msg("the cross-check finds %s", r->kind);
}

/* For reads; `free` ends it. */
static struct offline *borrow(struct world *w)
{
    struct offline *o = offline_new(w->map);
    for (size_t i = 0; i < o->n_shards; i++)
        o->shards[i] = (struct offline_shard){.store = w->stores[i], .machine = w->machines[i]};
    return o;
}

static void check(struct world *w)
{
    struct offline *o = borrow(w);
    struct error err;
    world_check(w);
    assert_int_equal(offline_cross_check(o, false, fail_on_finding, NULL, &err), ERR_OK);
    free(o);
}

static void expect_nothing_to_count_again(struct world *w)
{
    uint64_t events = sum_world(w).events;
    send_orders(w, 13, 13000, 12);
    send_orders(w, LARGE + LARGE_IDS - 1, 100000 + 10 * (LARGE_IDS - 1), 2);
    SEND("%u id=plain3 growth=1", PEOPLE + 2);
    (void)send_event(w, "%u id=fresh growth=1", ERASED);
    (void)send_event(w, "%u id=fresh growth=1", FREED);
    w->now++;
    (void)send_event(w, "%u id=m%u " ORDER, ERASED_LATER, 1000 * ERASED_LATER, 0,
                     1000 * ERASED_LATER);
    assert_int_equal(sum_world(w).events, events);
    assert_true(!who(w, ERASED) && !who(w, ERASED_LATER) && !who(w, FREED));
}

static void expect_life_to_go_on(struct world *w)
{
    char text[32];
    send_orders(w, LARGE + 30, 200000, 20);
    SEND("%u 2 id=more", LARGE + 20);
    unlink_people(w, LARGE, LARGE + 25);
    assert_int_equal(view_counter(world_view(w, 0, id_of(w, LARGE)), "growth"),
                     7 * (2 * LARGE_IDS - 2 + 20 + 1));
    (void)erase(w, LARGE, false);
    (void)erase(w, 10, false);
    (void)snprintf(text, sizeof text, "order-%u-", LARGE + 30);
    assert_false(has_text(w, text) || has_text(w, "order-10-"));
    pass_days(w, 100);
    check(w);
}

static void play(struct world *w, const unsigned *numbers)
{
    fill(w);
    struct sums before = sum_world(w);
    assert_true(before.n_refused_pairs == 3 && before.merges >= LARGE_IDS);
    for (; *numbers; numbers++) {
        reshard(w, *numbers);
        struct sums after = sum_world(w);
        assert_memory_equal(&before, &after, sizeof before);
        assert_false(has_text(w, "order-5-"));
        check(w);
    }
    expect_nothing_to_count_again(w);
    expect_life_to_go_on(w);
}

static void test_all_shards_become_one(void **state)
{
    play(*state, (const unsigned[]){1, 0});
}

static void test_borders_move(void **state)
{
    play(*state, (const unsigned[]){3, 2, 0});
}

static void test_one_shard_becomes_three(void **state)
{
    play(*state, (const unsigned[]){2, 1, 3, 0});
}

static int setup_with_inboxes(void **state)
{
    return split_setup_with(state, RULES_SPEED);
}

static void test_waiting_events_move_with_their_people(void **state)
{
    play(*state, (const unsigned[]){1, 3, 2, 0});
}

static int setup_with_imports(void **state)
{
    return split_setup_with(state, RULES_NEWEST);
}

/* The first undo is half done. */
static void test_imports_move_with_their_people(void **state)
{
    struct world *w = *state;
    uint32_t first = import_begin(w, 7), second = import_begin(w, 7);
    for (unsigned i = 1; i <= LARGE_IDS; i++) {
        FIRM("a%u growth=1", i);
        IMPORT(first, "a%u growth=10 | order_no=o%u amount=5", i, i);
        IMPORT(second, "a%u a%u id=m%u points=100 event=cart", i, i % 2 ? LARGE : LARGE + i, i);
        FIRM("a%u id=m%u points=7 event=cart", i, i);
    }
    split_now(w, 0, 1);
    (void)import_decide_undo(w, first);
    import_sync(w);
    (void)import_step(w, 1, 1);
    w->before_write = NULL;
    for (const unsigned *n = (const unsigned[]){3, 1, 2, 0}; *n; n++) {
        reshard(w, *n);
        check(w);
    }
    assert_int_equal(import_entry(w, second)->state, ONEID__V1__IMPORT_STATE__IMPORT_STATE_OPEN);
    import_undo(w, second);
    check(w);
    assert_int_equal(count(w, "growth = 1 and points = 7 and count(cart, 7d) = 1"), LARGE_IDS);
    assert_int_equal(count_people(w), LARGE_IDS);
    assert_int_equal(count_rows(w, 'U') + count(w, "count(order, 7d) >= 1"), 0);
}

/* --- barriers --- */

static void bar_forever(struct world *w, unsigned person)
{
    struct lineage_barrier found = barrier_of(w, id_of(w, person));
    Oneid__V1__BarredIdentity id = {GENERATED(barred_identity), .digest = found.key.digest,
                                    .check = found.key.check};
    Oneid__V1__Barring in = {GENERATED(barring), .person = found.erased, .until = INT64_MAX,
                             .n_identities = 1, .identities = &(Oneid__V1__BarredIdentity *){&id}};
    struct buf packed = {0};
    generated_pack(&in.base, &packed);
    struct command c = {
        .type = COMMAND_BAR, .slots = COMMAND_SLOTS_ANY, .content = buf_bytes(&packed)};
    assert_int_equal(world_run_at(w, shard_of_id(w, id_of(w, person)), &c).status, REPLY_OK);
    buf_free(&packed);
}

/* After the fork, odd people get a barrier with a higher version, and even ones a later end. */
static void test_the_newer_copy_of_a_barrier_stays(void **state)
{
    struct world *w = *state;
    struct lineage_barrier newer[PEOPLE + 1];
    bool is_seen[2][2] = {{false}};
    for (unsigned i = 1; i <= PEOPLE; i++) {
        SEND("%u id=first%u growth=1", i, i);
        (void)erase(w, i, false);
    }
    split_now(w, 0, 1);
    for (unsigned i = 1; i <= PEOPLE; i++) {
        w->now++;
        if (i % 2) {
            SEND("%u id=second%u growth=1", i, i);
            free_identity(w, id_of(w, i));
        } else {
            bar_forever(w, i);
        }
        newer[i] = barrier_of(w, id_of(w, i));
        is_seen[i % 2][shard_of_id(w, id_of(w, i))] = true;
    }
    assert_true(is_seen[0][0] && is_seen[0][1] && is_seen[1][0] && is_seen[1][1]);
    w->before_write = NULL;
    reshard(w, 1);
    for (unsigned i = 1; i <= PEOPLE; i++) {
        struct lineage_barrier b = barrier_of(w, id_of(w, i));
        assert_true(b.next_version == newer[i].next_version && b.until == newer[i].until &&
                    b.messages == newer[i].messages);
        w->now++;
        (void)send_event(w, "%u id=%s%u growth=1", i, i % 2 ? "second" : "third", i);
        assert_int_equal(who(w, i), 0);
    }
}

/* Half of the erased people are from after the cut, and only their barriers tell of them. */
static void test_later_erases_count_whatever_their_borders(void **state)
{
    struct world *w = *state;
    struct error err;
    for (unsigned i = 1; i <= PEOPLE / 2; i++)
        SEND("%u id=a%u likes=data-%u-", i, i, i);
    msec_t cut = w->now;
    for (unsigned i = 2; i <= PEOPLE; i++) {
        SEND("%u id=b%u", i, i);
        (void)erase(w, i, true);
    }
    for (unsigned n = 1; n < WORLD_SHARDS; n++) {
        struct world *later = copy_at(w, w->now);
        struct erased *e = erased_new();
        reshard(later, n);
        struct offline *o = borrow(later);
        assert_int_equal(erased_collect(e, o, cut, &err), ERR_OK);
        free(o);
        struct restored *r = restore_with(w, cut, e);
        assert_int_equal(count_reports(r, ERASED_WHOLE), PEOPLE / 2 - 1);
        assert_int_equal(count_reports(r, ERASED_UNBARRED), 0);
        assert_true(has_text(r->w, "data-1-") && !has_text(r->w, "data-2-"));
        for (unsigned i = 2; i <= PEOPLE; i++)
            assert_int_equal(send_event(r->w, "%u id=c%u", i, i).code, ERR_ERASED);
    }
}

int main(void)
{
#define IN_WORLD(test) cmocka_unit_test_setup_teardown(test, split_setup, world_teardown)
    const struct CMUnitTest tests[] = {
        IN_WORLD(test_all_shards_become_one),
        IN_WORLD(test_borders_move),
        IN_WORLD(test_one_shard_becomes_three),
        IN_WORLD(test_the_newer_copy_of_a_barrier_stays),
        cmocka_unit_test_setup_teardown(test_waiting_events_move_with_their_people,
                                        setup_with_inboxes, world_teardown),
        cmocka_unit_test_setup_teardown(test_imports_move_with_their_people, setup_with_imports,
                                        world_teardown),
        cmocka_unit_test_setup_teardown(test_later_erases_count_whatever_their_borders,
                                        erased_setup, erased_teardown)};
    return cmocka_run_group_tests(tests, NULL, NULL);
}

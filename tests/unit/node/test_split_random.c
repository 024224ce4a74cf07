/* Families of identities get events, merge, part and are erased, by real sagas whose routers die.
 * Shards fork and prune between any two commands. ONEID_SPLIT_SEEDS=N runs more seeds. */
#include "saga_race.h"
#include "split_rig.h"

#include <machine_probes.h>
#include <base/hash.h>
#include <base/rng.h>
#include <cluster/rules.h>
#include <cross/cross.h>

#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdio.h>
#include <stdlib.h>

#include <cmocka.h>

enum { SEEDS = 6, ROUNDS = 24, ACTIVE = 5, FAMILY = 5, FAMILIES = ACTIVE + ROUNDS, EVENTS = 6 };

static struct game {
    struct world *w;
    struct rng rng;
    int64_t growth[FAMILIES];
    bool is_erased[FAMILIES];
    unsigned active[ACTIVE], n_families, n_messages, round;
    struct mirror mirror;
    uint64_t last_split;
    struct buf places[WORLD_SHARDS];
    uint64_t foreign[WORLD_SHARDS]; /* sum_foreign after the last fork or PRUNE */
    bool is_stirring;
} g;

static struct {
    unsigned in_flight, erasing, voids, unpruned, grandchildren;
} seen;

static unsigned below(unsigned n)
{
    return (unsigned)rng_below(&g.rng, n);
}

static unsigned person_of(unsigned family, unsigned k)
{
    return 1 + family * FAMILY + k;
}

/* --- foreign rows --- */

struct summing {
    struct slot_range range;
    uint64_t sum;
};

/* A tombstone's links change with its neighbours. */
static bool sum_row(void *ctx, struct bytes key, struct bytes value)
{
    struct summing *s = ctx;
    struct reader k = reader_of(key);
    uint8_t kind = reader_u8(&k);
    struct identity id = {.ns = kind == 'I' ? reader_u32(&k) : 0};
    if (!strchr("IPmt", kind))
        return true;
    id.value = bytes_of(k.p, reader_left(&k));
    if (!slot_range_has(s->range, id.ns ? slot_of_identity(id) : slot_of_one_id(reader_be64(&k))))
        s->sum += hash_u64(kind == 't' ? hash64(key) : hash64_seed(value, hash64(key)));
    return true;
}

static uint64_t sum_foreign(unsigned shard)
{
    struct summing s = {machine_split(g.w->machines[shard])->range, 0};
    store_scan(g.w->stores[shard], bytes_of(NULL, 0), sum_row, &s);
    return s.sum;
}

static void check_foreign(void)
{
    for (unsigned i = 0; i < g.w->map->n_shards; i++) {
        assert_int_equal(sum_foreign(i), g.foreign[i]);
        assert_true(g.foreign[i] == 0 || machine_split(g.w->machines[i])->has_foreign);
    }
}

/* --- splits --- */

static void note_erasing(void *ctx, const struct machine_profile *p)
{
    (void)ctx;
    seen.erasing += p->state == PROFILE_ERASING;
}

static void fork_now(void)
{
    struct world *w = g.w;
    unsigned parent = g.mirror.parent, child = w->map->n_shards;
    struct slot_range r = machine_split(w->machines[parent])->range;
    check_foreign();
    seen.in_flight += machine_in_flight(w->machines[parent]) > 0;
    seen.unpruned += machine_split(w->machines[parent])->has_foreign;
    seen.grandchildren += parent > 0;
    machine_each_profile(w->machines[parent], &w->arena, note_erasing, NULL);
    (void)split_log_step(w, parent, g.mirror.split, STEP(FORK), r.first + r.n / 4 + below(r.n / 2));
    mirror_settle(w, &g.mirror);
    g.foreign[parent] = sum_foreign(parent);
    g.foreign[child] = sum_foreign(child);
    buf_reset(&g.places[parent]);
}

static void step_split(void)
{
    struct world *w = g.w;
    struct mirror *x = &g.mirror;
    if (!x->machine) {
        if (w->map->n_shards < WORLD_SHARDS && g.round > ROUNDS / 4)
            mirror_open(w, x, below(w->map->n_shards), ++g.last_split);
    } else if (below(6) == 0) {
        (void)split_log_step(w, x->parent, x->split, STEP(VOID), 0);
        (void)split_log_step(w, x->parent, x->split, STEP(FORK), split_border(w, x->parent));
        mirror_follow(w, x);
        assert_true(machine_mirror(x->machine)->is_on);
        mirror_close(x);
        seen.voids++;
    } else if (machine_split(w->machines[x->parent])->id != x->split) {
        (void)split_log_step(w, x->parent, x->split, STEP(READY), 0);
    } else {
        fork_now();
    }
}

/* Often only a part of the list, so that commands meet a shard that is half pruned. */
static void step_prune(unsigned shard)
{
    if (!machine_split(g.w->machines[shard])->has_foreign)
        return;
    check_foreign();
    struct command c = split_next_prune(g.w, shard, &g.places[shard]);
    if (below(4) > 0) {
        struct buf some = {0};
        for (struct reader r = reader_of(c.content); reader_left(&r) > 0;) {
            struct bytes key = reader_bytes(&r);
            if (below(4) == 0)
                buf_put_bytes(&some, key);
        }
        c.content = arena_copy(&g.w->arena, buf_bytes(&some));
        c.forever = false;
        buf_free(&some);
        buf_reset(&g.places[shard]);
    }
    assert_int_equal(world_run_at(g.w, shard, &c).status, REPLY_OK);
    g.foreign[shard] = sum_foreign(shard);
}

static void before_write(struct world *w, unsigned shard, const struct command *c)
{
    (void)shard;
    split_end_entries(w);
    if (g.mirror.machine)
        mirror_follow(w, &g.mirror);
    if (!g.is_stirring)
        return;
    g.is_stirring = false;
    if (below(c->type == COMMAND_FORGET ? 4 : 60) == 0)
        step_split();
    if (below(90) == 0)
        step_prune(below(w->map->n_shards));
    if (below(100) == 0)
        world_reopen(w);
    if (below(30) == 0 && g.mirror.machine) {
        mirror_follow(w, &g.mirror);
        mirror_reopen(w, &g.mirror);
    }
    split_end_entries(w);
    g.is_stirring = true;
}

/* --- what must hold --- */

/* The different profiles of a family. */
static size_t views_of(unsigned family, const struct profile_view **out)
{
    size_t n = 0;
    for (unsigned k = 0; k < FAMILY; k++) {
        const struct profile_view *v = world_view(g.w, 0, id_of(g.w, person_of(family, k)));
        for (size_t i = 0; i < n && v; i++)
            v = out[i]->id == v->id ? NULL : v;
        if (v)
            out[n++] = v;
    }
    return n;
}

static bool go_on(void *ctx, uint64_t rows)
{
    (void)ctx, (void)rows;
    return true;
}

static void on_finding(void *ctx, const Oneid__V1__CrossFinding *f)
{
    (void)ctx;
    fail_msg("%s", f->kind);
}

static void cross_check(enum cross_mode mode)
{
    struct world *w = g.w;
    struct cross *x = cross_new(&(struct cross_options){.map = w->map,
                                                        .schema = w->schema,
                                                        .mode = mode,
                                                        .page_rows = 32,
                                                        .on_finding = on_finding});
    for (struct cross_call *call; (call = cross_next(x));) {
        struct reply r;
        if (call->command.type == COMMAND_CHECK)
            (void)machine_check(w->machines[call->shard], &(struct machine_walk){go_on, NULL},
                                &w->arena, &r);
        else
            r = world_run_at(w, call->shard, &call->command);
        cross_reply(x, call->number, &r);
    }
    assert_true(cross_outcome(x)->is_over);
    assert_int_equal(cross_outcome(x)->error.code, ERR_OK);
    cross_free(x);
}

static void check_books(void)
{
    struct world *w = g.w;
    uint64_t people = 0, grown = 0, events = 0;
    for (unsigned f = 0; f < g.n_families; f++) {
        const struct profile_view *views[FAMILY];
        size_t n = views_of(f, views);
        int64_t growth = 0;
        for (size_t i = 0; i < n; i++) {
            growth += view_counter(views[i], "growth");
            grown += view_counter(views[i], "growth") >= 100;
        }
        people += n;
        assert_int_equal(growth, g.is_erased[f] ? 0 : g.growth[f]);
    }
    split_end_entries(w);
    for (unsigned i = 0; i < w->map->n_shards; i++) {
        events += world_stats(w, i)->events;
        assert_int_equal(machine_in_flight(w->machines[i]), 0);
    }
    assert_int_equal(events, g.n_messages);
    assert_int_equal(count(w, "has(order)"), people);
    assert_int_equal(count(w, WATCHED), grown);
    assert_int_equal(split_watched_members(), grown);
    check_foreign();
    world_check(w);
    cross_check(below(2) ? CROSS_FIND : CROSS_SCREEN);
}

/* A pair that was refused stays with the shard that has refused it. */
static void check_bytes(unsigned person, bool is_erased)
{
    struct world *w = g.w;
    struct identity id = id_of(w, person);
    const struct profile_view *v = world_view(w, 0, id);
    char text[32];
    (void)snprintf(text, sizeof text, "order-%u-", person);
    for (unsigned i = 0; i < w->map->n_shards; i++) {
        bool is_here = v && (shard_of_id(w, id) == i || shard_of_profile(w, v->id) == i);
        assert_int_equal(store_has_text(w->stores[i], text, is_erased ? "" : "X"), is_here);
    }
}

static bool check_part(void *store, struct bytes key, struct bytes value)
{
    assert_true(key.len == 9 || key.data[9] == 'H' || key.data[9] == 'h' ||
                store_get(store, bytes_of(key.data, 9), &value));
    return true;
}

static void check_pruned(void)
{
    for (unsigned i = 0; i < g.w->map->n_shards; i++) {
        split_prune(g.w, i);
        g.foreign[i] = 0;
        store_scan(g.w->stores[i], bytes_of_str("P"), check_part, g.w->stores[i]);
        store_scan(g.w->stores[i], bytes_of_str("F"), check_part, g.w->stores[i]);
    }
    check_books();
    for (unsigned i = 0; i < g.n_families * FAMILY; i++)
        check_bytes(1 + i, g.is_erased[i / FAMILY]);
}

/* --- the game --- */

static struct saga_start random_event(unsigned family)
{
    char who[64], mail[32] = "";
    unsigned a = below(FAMILY), b = below(FAMILY), number = ++g.n_messages, growth = 1 + below(60);
    int len = snprintf(who, sizeof who, "%u", person_of(family, a));
    if (a != b && below(3) == 0)
        (void)snprintf(who + len, sizeof who - (size_t)len, " %u", person_of(family, b));
    if (below(3) == 0)
        (void)snprintf(mail, sizeof mail, " mail=f%um%u", family, below(12));
    g.growth[family] += growth;
    return event_start(g.w, "%s%s id=m%u growth=%u points=3 ago=%u | order_no=o%u amount=5 | sku=a",
                       who, mail, number, growth, below(60), number);
}

static size_t erase_family(unsigned *active, struct saga_start *out)
{
    const struct profile_view *views[FAMILY];
    size_t n = views_of(*active, views);
    for (size_t i = 0; i < n; i++) {
        struct command *c = arena_zalloc(&g.w->arena, sizeof *c);
        assert_non_null(c);
        c->type = COMMAND_ERASE;
        c->profile = views[i]->id;
        c->epoch = world_locate(g.w, c->profile, (struct identity){0}, false).epoch;
        out[i] = (struct saga_start){.kind = SAGA_CHANGE, .in.change.command = c};
    }
    g.is_erased[*active] = true;
    *active = g.n_families++;
    return n;
}

static void unlink_if_one(unsigned a, unsigned b)
{
    const struct profile_view *x = world_view(g.w, 0, id_of(g.w, a));
    const struct profile_view *y = world_view(g.w, 0, id_of(g.w, b));
    if (a != b && x && y && x->id == y->id)
        unlink_people(g.w, a, b);
}

static void play_round(void)
{
    struct saga_start starts[RACE_MAX];
    struct saga_answer answers[RACE_MAX];
    size_t n = 0;
    unsigned *one = &g.active[below(ACTIVE)];
    if (below(3) == 0)
        n = erase_family(one, starts);
    else if (below(4) == 0)
        *one = g.n_families++;
    else
        unlink_if_one(person_of(*one, below(FAMILY)), person_of(*one, below(FAMILY)));
    for (unsigned i = 0; i < EVENTS; i++)
        starts[n++] = random_event(g.active[below(ACTIVE)]);
    g.is_stirring = true;
    race_sagas(g.w, rng_u64(&g.rng), starts, n, answers);
    g.is_stirring = false;
    race_sagas(g.w, 0, NULL, 0, NULL); /* for a sweep that has met a fork */
    for (size_t i = 0; i < n; i++)
        assert_int_equal(answers[i].code, ERR_OK);
    if (below(4) == 0)
        pass_days(g.w, 1 + (int)below(12));
}

static void play(struct world *w, uint64_t seed)
{
    g = (struct game){.w = w, .rng = rng_of_seed(seed)};
    for (; g.n_families < ACTIVE; g.n_families++)
        g.active[g.n_families] = g.n_families;
    w->options.redirect_days = 20;
    world_reopen(w);
    w->before_write = before_write;
    for (; g.round < ROUNDS; g.round++) {
        play_round();
        if (below(3) == 0)
            check_books();
    }
    if (g.mirror.machine)
        mirror_close(&g.mirror);
    check_pruned();
    for (unsigned i = 0; i < WORLD_SHARDS; i++)
        buf_free(&g.places[i]);
}

static void test_shards_split_between_any_two_commands(void **state)
{
    const char *wanted = getenv("ONEID_SPLIT_SEEDS"); /* NOLINT(concurrency-mt-unsafe) */
    for (uint64_t seed = 1; seed <= (wanted ? strtoull(wanted, NULL, 10) : SEEDS); seed++) {
        print_message("seed %llu\n", (unsigned long long)seed);
        assert_int_equal(split_setup_with(state, seed % 2 ? RULES_GROWTH : RULES_NEWEST), 0);
        play(*state, seed);
        (void)world_teardown(state);
    }
    assert_true(seen.in_flight > 0 && seen.erasing > 0 && seen.voids > 0);
    assert_true(seen.unpruned > 0 && seen.grandchildren > 0);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(test_shards_split_between_any_two_commands)};
    return cmocka_run_group_tests(tests, NULL, NULL);
}

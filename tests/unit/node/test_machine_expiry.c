/* Tombstones and old behaviour expire, also across the switch from rules 6. */
#include "machine_rig.h"

#include "machine_internal.h"

#include <base/rng.h>
#include <effort.h>

#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <string.h>

#include <cmocka.h>

enum { WEEK_MS = 7 * MSEC_PER_DAY };

static void carry(struct world *w, struct reply r)
{
    struct command c = {.type = COMMAND_SEGMENT_SYNC, .content = r.content};
    assert_int_equal(r.status, REPLY_OK);
    for (unsigned i = 1; i < WORLD_SHARDS; i++)
        assert_int_equal(world_run_at(w, i, &c).status, REPLY_OK);
}

static void upgrade(struct world *w)
{
    struct command c = {
        .type = COMMAND_RULES, .rules = 7, .catalogue = machine_catalogue(w->machines[0])->version};
    carry(w, world_run_at(w, 0, &c));
}

static int32_t today(const struct world *w)
{
    return (int32_t)(w->now / MSEC_PER_DAY);
}

static void pass(struct world *w, msec_t ms)
{
    w->now += ms;
    for (unsigned i = 0; i < WORLD_SHARDS; i++)
        world_run_at(w, i, &(struct command){.type = COMMAND_DAY, .today = today(w)});
}

/* --- tombstones --- */

static struct reply sweep(struct world *w, uint32_t limit)
{
    return world_run_at(w, 0, &(struct command){.type = COMMAND_SWEEP, .limit = limit});
}

struct grave {
    one_id id;
    msec_t due;
    struct identity held;
    one_id winner;
};

/* A claim whose DONE overtakes its REPAIR, or a merge inside shard 0. */
static struct grave dig(struct world *w, bool is_claim)
{
    unsigned k = w->next_message++;
    struct identity a = world_id(w, "member", is_claim, k), b = world_id(w, "phone", 0, k);
    struct grave g = {.held = b, .winner = world_open(w, a)};
    if (is_claim) {
        struct identity mine_first[] = {b, a}, theirs_first[] = {a, b};
        struct command c = world_pair(COMMAND_CLAIM, g.winner, 0, 0, mine_first);
        g.id = world_run(w, &c).profile;
        c = world_pair(COMMAND_ABSORB, g.winner, g.id, 1, theirs_first);
        assert_int_equal(world_run(w, &c).status, REPLY_ABSORBED);
        world_simple(w, COMMAND_DONE, g.id, 1);
    } else {
        w->now += 10; /* so its One-ID is the greater one */
        g.id = world_open(w, b);
        world_apply(w, 0, k, (struct identity[]){a, b}, 2, 0);
    }
    g.due = w->now + (is_claim ? 10 * 60 * 1000 : MSEC_PER_DAY);
    return g;
}

static void assert_swept(struct world *w, const struct grave *graves, size_t n, uint32_t limit)
{
    struct reply r = sweep(w, limit);
    size_t due = 0, listed = 0;
    for (size_t i = 0; i < n; i++) {
        bool is_listed = false;
        for (size_t k = 0; k < r.n_sweeps; k++)
            is_listed = is_listed || r.sweeps[k].profile == graves[i].id;
        due += graves[i].due <= w->now;
        listed += is_listed && graves[i].due <= w->now;
    }
    assert_int_equal(r.n_sweeps, due < limit ? due : limit);
    assert_int_equal(listed, r.n_sweeps);
}

static void play_graves(struct world *w, struct rng *rng)
{
    enum { STEPS = 150 };
    struct grave graves[STEPS];
    size_t n = 0, switch_at = rng_below(rng, STEPS / 2);
    w->options.redirect_days = 1;
    world_reopen(w);
    for (size_t step = 0; step < STEPS; step++) {
        uint64_t dice = rng_below(rng, 10);
        if (step == switch_at)
            upgrade(w);
        if (dice < 5) {
            graves[n++] = dig(w, dice < 2);
        } else if (dice < 8 && n > 0) {
            struct grave *g = &graves[rng_below(rng, n)];
            world_repair(w, g->held, g->winner, 1);
            world_simple(w, COMMAND_DROP, g->id, 0);
            *g = graves[--n];
        } else if (dice == 8) {
            w->now += (msec_t)rng_below(rng, rng_below(rng, 2) ? 900000 : MSEC_PER_DAY);
        } else {
            world_reopen(w);
            world_check(w);
        }
        assert_swept(w, graves, n, 1 + (uint32_t)rng_below(rng, 30));
    }
    world_check(w);
    world_replay(w);
}

static void each_seed(void (*play)(struct world *, struct rng *))
{
    for (unsigned seed = 1; seed <= effort(6); seed++) {
        void *state;
        struct rng rng = rng_of_seed(seed);
        assert_int_equal(world_setup(&state), 0);
        play(state, &rng);
        world_teardown(&state);
    }
}

static void test_a_sweep_lists_exactly_the_due_tombstones(void **state)
{
    (void)state;
    each_seed(play_graves);
}

static struct bytes tombstone_key(struct world *w, one_id id)
{
    return key_of_number(w->machines[0], 't', id);
}

static void test_a_sweep_reads_only_the_front_and_a_check_the_rest(void **state)
{
    struct world *w = *state;
    upgrade(w);
    struct grave first = dig(w, true);
    dig(w, true);
    store_put(w->stores[0], tombstone_key(w, dig(w, true).id), bytes_of_str("?"));
    w->now = first.due + MSEC_PER_DAY;
    struct reply r = sweep(w, 2);
    assert_int_equal(r.n_sweeps, 2);
    assert_true(r.sweeps[0].profile == first.id);
    assert_int_equal(world_run_at(w, 0, &(struct command){.type = COMMAND_CHECK}).n_counts, 3);
    assert_int_equal(sweep(w, 3).error, ERR_CORRUPT);
}

/* --- behaviour --- */

static const struct {
    const char *name;
    int32_t keep_days;
} EVENTS[] = {{"order", 400}, {"view", 90}, {"refund", 30}};

enum { ORDER, VIEW, REFUND, N_EVENTS };

static name_id id_of(size_t event)
{
    return name_id_of(NAME_EVENT, bytes_of_str(EVENTS[event].name));
}

static one_id behave(struct world *w, struct identity id, size_t event, int32_t day)
{
    struct behaviour b = {
        .event = id_of(event), .ts = (msec_t)day * MSEC_PER_DAY, .day = day, .count = 1};
    const struct schema_version *v = machine_catalogue(w->machines[0])->schema;
    struct command c = world_event(w, 0, 2000000 + w->next_message++, &id, 1, 0);
    struct buf out = {0};
    behaviour_encode(&b, &out);
    c.behaviour = buf_bytes(&out);
    c.version = v ? v->number : 0;
    struct reply r = world_run(w, &c);
    while (r.status == REPLY_GOTO) {
        c.profile = r.profile;
        r = world_run(w, &c);
    }
    buf_free(&out);
    assert_int_equal(r.status, REPLY_OK);
    return r.profile;
}

struct counting {
    name_id event;
    int32_t from_day;
    int64_t n;
};

static bool count_cells(void *ctx, struct bytes key, struct bytes value)
{
    struct counting *c = ctx;
    struct behaviour_iter it;
    struct behaviour_cell cell;
    if (kind_of_key(key) != KIND_BEHAVIOUR)
        return true;
    assert_true(value.len > 1 && behaviour_iter_init(&it, value));
    while (behaviour_next(&it, &cell))
        c->n += cell.event == c->event && cell.day >= c->from_day ? cell.count : 0;
    return true;
}

/* In all shards. */
static int64_t stored(struct world *w, size_t event, int32_t from_day)
{
    struct counting c = {.event = id_of(event), .from_day = from_day};
    for (unsigned i = 0; i < WORLD_SHARDS; i++)
        store_scan(w->stores[i], bytes_of_str("F"), count_cells, &c);
    return c.n;
}

static struct reply step(struct world *w, unsigned shard, uint32_t handles)
{
    return world_run_at(w, shard, &(struct command){.type = COMMAND_EXPIRE, .limit = handles});
}

/* As leaders do. Returns the number of steps. */
static unsigned live(struct world *w, int days, uint32_t handles)
{
    unsigned steps = 0;
    for (int i = 0; i < 4 * days; i++) {
        pass(w, MSEC_PER_DAY / 4);
        for (unsigned s = 0; s < WORLD_SHARDS; s++) {
            if (machine_expiry_due(w->machines[s]) > w->now)
                continue;
            assert_int_equal(step(w, s, handles).status, REPLY_OK);
            steps++;
        }
    }
    return steps;
}

/* Across shards, with a round in the middle. */
static void merge(struct world *w, struct identity a, struct identity b)
{
    one_id x = world_view(w, 0, a)->id, y = world_view(w, 0, b)->id;
    struct identity loser_first[] = {x < y ? b : a, x < y ? a : b};
    struct identity winner_first[] = {loser_first[1], loser_first[0]};
    one_id winner = x < y ? x : y, loser = x < y ? y : x;
    if (x == y)
        return;
    uint32_t epoch = world_locate(w, loser, loser_first[0], false).epoch;
    struct command c = world_pair(COMMAND_FREEZE, loser, winner, epoch, loser_first);
    struct reply frozen = world_run(w, &c);
    assert_int_equal(frozen.status, REPLY_FROZEN);
    live(w, 2, 16);
    c = world_pair(COMMAND_ABSORB, winner, loser, frozen.epoch, winner_first);
    c.content = frozen.content;
    assert_int_equal(world_run(w, &c).status, REPLY_ABSORBED);
    world_simple(w, COMMAND_DONE, loser, frozen.epoch);
}

static void unlink_if_joined(struct world *w, struct identity a, struct identity b)
{
    struct identity pair[] = {a, b};
    struct command c = {
        .type = COMMAND_UNLINK, .profile = world_view(w, 0, a)->id, .ids = pair, .n_ids = 2};
    c.epoch = world_locate(w, c.profile, a, false).epoch;
    if (c.profile == world_view(w, 0, b)->id)
        assert_int_equal(world_run(w, &c).status, REPLY_PARTED);
}

struct deed {
    size_t event;
    int32_t day;
};

static void assert_kept(struct world *w, const struct deed *deeds, size_t n, bool is_all)
{
    for (size_t e = 0; e < N_EVENTS; e++) {
        int32_t from = today(w) - EVENTS[e].keep_days;
        int64_t fresh = 0;
        for (size_t i = 0; i < n; i++)
            fresh += deeds[i].event == e && deeds[i].day >= from;
        assert_int_equal(stored(w, e, from), fresh);
        if (is_all) /* a round takes a week, and its steps are late by up to six hours */
            assert_int_equal(stored(w, e, INT32_MIN), stored(w, e, from - 10));
    }
}

static void play_deeds(struct world *w, struct rng *rng)
{
    enum { PAIRS = 12, DEEDS = 240 };
    struct identity ids[2 * PAIRS];
    struct deed deeds[DEEDS];
    size_t switch_at = rng_below(rng, DEEDS / 2), merged = 0;
    pass(w, 0);
    for (unsigned i = 0; i < 2 * PAIRS; i++)
        world_open(w, ids[i] = world_id(w, "openid", i % WORLD_SHARDS, i));
    for (size_t n = 0; n < DEEDS; n++) {
        struct deed *d = &deeds[n];
        d->event = rng_below(rng, N_EVENTS);
        d->day = today(w) - (int32_t)rng_below(rng, (uint64_t)EVENTS[d->event].keep_days + 40);
        behave(w, ids[rng_below(rng, (uint64_t)2 * PAIRS)], d->event, d->day);
        if (n == switch_at)
            upgrade(w);
        if (n % 20 != 19)
            continue;
        merge(w, ids[2 * merged], ids[2 * merged + 1]);
        if (rng_below(rng, 2))
            unlink_if_joined(w, ids[2 * merged], ids[2 * merged + 1]);
        merged++;
        live(w, (int)rng_below(rng, 9), 2 + (uint32_t)rng_below(rng, 5));
        world_reopen(w);
        assert_kept(w, deeds, n + 1, false);
        world_check(w);
    }
    live(w, 20, 4);
    assert_kept(w, deeds, DEEDS, true);
    pass(w, (msec_t)400 * MSEC_PER_DAY);
    live(w, 20, 4);
    for (size_t e = 0; e < N_EVENTS; e++)
        assert_int_equal(stored(w, e, INT32_MIN), 0);
    assert_int_equal(live(w, 20, 4), 0);
    world_check(w);
    world_replay(w);
}

static void test_each_event_is_kept_for_its_own_days(void **state)
{
    (void)state;
    each_seed(play_deeds);
}

static void test_rounds_wait_for_work_and_take_a_week(void **state)
{
    struct world *w = *state;
    upgrade(w);
    pass(w, 0);
    for (unsigned i = 0; i < 70; i++)
        behave(w, world_id(w, "openid", 0, i), REFUND, today(w));
    assert_int_equal(live(w, 30, 10), 0);
    pass(w, MSEC_PER_DAY);
    for (int64_t left = 60; left >= 0; left -= 10) {
        step(w, 0, 10);
        step(w, 0, 10); /* a copy */
        assert_int_equal(stored(w, REFUND, 0), left);
        assert_true(machine_expiry_due(w->machines[0]) ==
                    (left ? w->now + WEEK_MS / 7 : INT64_MAX));
        pass(w, MSEC_PER_DAY);
    }
    const struct profile_view *v = world_view(w, 0, world_id(w, "openid", 0, 0));
    assert_int_equal(v->events[0].count, 1);
}

static void test_a_step_writes_no_row_that_stays(void **state)
{
    struct world *w = *state;
    pass(w, 0);
    for (unsigned i = 0; i < 20; i++)
        behave(w, world_id(w, "openid", 0, i), ORDER, today(w) - 100 - 10 * (int32_t)i);
    upgrade(w);
    assert_true(machine_expiry_due(w->machines[0]) <= w->now);
    step(w, 0, 1);
    pass(w, WEEK_MS);
    struct command c = {.type = COMMAND_EXPIRE, .limit = 10};
    struct reply r;
    struct bytes row;
    machine_apply(w->machines[0], w->now, &c, &w->arena, &r);
    assert_int_equal(w->machines[0]->forgetting.left, 9);
    uint64_t written = store_take_written(w->stores[0]);
    assert_true(store_get(w->stores[0], bytes_of_str("f"), &row));
    store_put(w->stores[0], bytes_of_str("f"), arena_copy(&w->arena, row));
    assert_true(store_take_written(w->stores[0]) == written);
}

static void test_rules_6_refuse_a_step(void **state)
{
    struct world *w = *state;
    pass(w, 0);
    behave(w, world_id(w, "openid", 0, 0), REFUND, today(w) - 100);
    uint64_t before = store_digest(w->stores[0]);
    assert_true(machine_expiry_due(w->machines[0]) == INT64_MAX);
    assert_int_equal(step(w, 0, 10).error, ERR_CONFLICT);
    assert_true(store_digest(w->stores[0]) == before);
}

static void keep_orders_for(struct world *w, const char days[3])
{
    struct bytes was = w->config->schema_text;
    char *text = arena_zalloc(&w->arena, was.len + 1);
    assert_non_null(text);
    memcpy(text, was.data, was.len);
    char *at = strstr(text, "keep_days: 400");
    assert_non_null(at);
    memcpy(at + strlen("keep_days: "), days, 3);
    struct command c = {.type = COMMAND_SCHEMA,
                        .content = bytes_of_str(text),
                        .catalogue = machine_catalogue(w->machines[0])->version};
    carry(w, world_run_at(w, 0, &c));
}

static void test_a_new_keep_days_applies_to_stored_days(void **state)
{
    struct world *w = *state;
    upgrade(w);
    keep_orders_for(w, "400");
    pass(w, 0);
    for (int32_t age = 50; age < 400; age += 100)
        behave(w, world_id(w, "openid", 1, 0), ORDER, today(w) - age);
    keep_orders_for(w, "200");
    live(w, 1, 10);
    assert_int_equal(stored(w, ORDER, 0), 2);
    keep_orders_for(w, "900");
    live(w, 200, 10);
    assert_int_equal(stored(w, ORDER, 0), 2);
}

#define TEST(name) cmocka_unit_test_setup_teardown(name, world_setup, world_teardown)

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(test_a_sweep_lists_exactly_the_due_tombstones),
        TEST(test_a_sweep_reads_only_the_front_and_a_check_the_rest),
        cmocka_unit_test(test_each_event_is_kept_for_its_own_days),
        TEST(test_rounds_wait_for_work_and_take_a_week),
        TEST(test_a_step_writes_no_row_that_stays),
        TEST(test_rules_6_refuse_a_step),
        TEST(test_a_new_keep_days_applies_to_stored_days)};
    return cmocka_run_group_tests(tests, NULL, NULL);
}

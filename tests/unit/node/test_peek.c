/* Events that begin with PEEK, through real sagas: their commits in a row, their results beside
 * those of APPLY first, and the guards of a proposed One-ID. */
#include "saga_rig.h"

#include <base/rng.h>
#include <cluster/rules.h>
#include <oneid/v1/cross.pb-c.h>
#include <prepare/hashes.h>
#include <proto/generated.h>
#include <segment/catalogue.h>

#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdio.h>

#include <cmocka.h>

enum { CALLS_MAX = 256, IDS_MAX = 4 };

static const char YAML[] =
    "{cluster: peek, data: ./data, shards: 6, security: none, timezone: UTC,\n"
    " nodes: [{id: 1, listen: \"tcp://127.0.0.1:7101\"}],\n"
    " routers: [{id: 1, listen: \"tcp://127.0.0.1:7001\"}],\n"
    " identities: [{name: member, limit: 1}, {name: account, limit: 4},\n"
    "   {name: phone, limit: 2, over_limit: newest, normalize: phone},\n"
    "   {name: jd, hash: {of: phone, recipe: upper(sha256(value))}},\n"
    "   {name: device, limit: 3, bridges: false}],\n"
    " traits: [{name: points, type: counter, min: 0}]}\n";

static int setup_rules(void **state, uint32_t rules)
{
    if (world_setup_with(state, YAML) != 0 || clock_set_timezone("UTC") != 0)
        return -1;
    struct world *w = *state;
    struct command c = {.type = COMMAND_RULES,
                        .rules = rules,
                        .catalogue = machine_catalogue(w->machines[0])->version};
    c = (struct command){.type = COMMAND_SEGMENT_SYNC, .content = world_run_at(w, 0, &c).content};
    for (unsigned i = 1; i < WORLD_SHARDS; i++)
        assert_int_equal(world_run_at(w, i, &c).status, REPLY_OK);
    go_to_day(w, date("2026-11-10"));
    return 0;
}

static int setup(void **state)
{
    return setup_rules(state, RULES_SPEED);
}

static int setup_released(void **state)
{
    return setup_rules(state, RULES_SPEED - 1);
}

/* --- sagas --- */

struct outcome {
    struct saga_answer answer;
    unsigned commits;        /* in a row, before the answer */
    unsigned opened, merges; /* as the daily activity is told */
    uint64_t refusals;       /* a hash, in their order */
};

static void take_answer(struct outcome *o, const struct saga_answer *a, unsigned commits)
{
    o->answer = *a;
    o->commits = commits;
    for (size_t i = 0; i < a->n_refused; i++)
        o->refusals = o->refusals * 31 + identity_digest(a->refused[i].id) + a->refused[i].reason;
}

/* Runs once, before the next OPEN. */
static void (*before_open)(struct world *w, const struct command *open);

/* The shard `down` never answers; WORLD_SHARDS: none is down. */
static struct outcome run(struct world *w, const struct saga_ingest *in, unsigned down)
{
    static struct reply replies[CALLS_MAX];
    struct saga_start start = {.kind = SAGA_INGEST, .deadline_ms = 1000, .in.ingest = *in};
    struct saga_event events[CALLS_MAX] = {{.kind = SAGA_START, .start = &start, .map = w->map}};
    unsigned depths[CALLS_MAX] = {0}, depth = 0;
    struct outcome o = {.answer.code = ERR_TIMEOUT};
    struct saga_effects fx = {0};
    struct saga *saga = saga_new();
    w->now += 1000;
    for (size_t at = 0, n = 1; at < n; at++, fx.n = 0) {
        depth = depths[at] > depth ? depths[at] : depth;
        saga_step(saga, 1, &events[at], &fx);
        for (const struct saga_effect *e = fx.items; fx.n > 0 && e < fx.items + fx.n; e++) {
            if (e->kind == SAGA_ANSWER)
                take_answer(&o, e->answer, depth);
            if (e->kind != SAGA_SEND || w->map->shard_of_slot[e->slot] == down)
                continue;
            assert_true(n < CALLS_MAX);
            if (before_open && e->command->type == COMMAND_OPEN) {
                void (*interfere)(struct world *, const struct command *) = before_open;
                before_open = NULL;
                interfere(w, e->command);
            }
            replies[n] = world_run_at(w, w->map->shard_of_slot[e->slot], e->command);
            o.opened += replies[n].opened;
            o.merges += replies[n].merges;
            depths[n] = depth + e->write;
            events[n] =
                (struct saga_event){.kind = SAGA_REPLY, .call = e->call, .reply = &replies[n]};
            n++;
        }
    }
    saga_effects_free(&fx);
    saga_free(saga);
    return o;
}

static one_id holder_of(struct world *w, struct identity id)
{
    const struct profile_view *v = world_view(w, 0, id);
    return v ? v->id : 0;
}

static struct saga_ingest event_of(struct world *w, const struct identity *ids, size_t n)
{
    char text[32];
    (void)snprintf(text, sizeof text, "message-%u", w->next_message++);
    return (struct saga_ingest){.ids = ids,
                                .n_ids = n,
                                .n_bridging = n,
                                .message_id = arena_copy(&w->arena, bytes_of_str(text)),
                                .ts = w->now,
                                .peeks = n > 1};
}

/* Sends an event that links all of `ids`. */
static struct outcome send(struct world *w, const struct identity *ids, size_t n, bool is_warm)
{
    one_id hints[IDS_MAX] = {0};
    for (size_t i = 0; i < n && is_warm; i++)
        hints[i] = holder_of(w, ids[i]);
    struct saga_ingest in = event_of(w, ids, n);
    in.hints = hints;
    struct outcome o = run(w, &in, WORLD_SHARDS);
    assert_int_equal(o.answer.code, ERR_OK);
    assert_false(o.answer.duplicate);
    for (size_t i = 0; i < n; i++)
        assert_int_equal(holder_of(w, ids[i]), o.answer.profile);
    return o;
}

static struct identity account(struct world *w, unsigned shard, unsigned k)
{
    return world_id(w, "account", shard, k);
}

static one_id person(struct world *w, struct identity id)
{
    return send(w, &id, 1, false).answer.profile;
}

/* --- commits in a row --- */

static void test_peek_new_person_takes_two_commits(void **state)
{
    static const unsigned SHARDS[][3] = {{0, 1}, {0, 1, 2}, {0, 0, 1}, {0, 1, 0}, {2, 1, 1}};
    struct world *w = *state;
    for (unsigned k = 0; k < sizeof SHARDS / sizeof *SHARDS; k++) {
        struct identity ids[3];
        for (unsigned i = 0; i < 3; i++)
            ids[i] = account(w, SHARDS[k][i], 3 * k + i);
        struct outcome o = send(w, ids, k == 0 ? 2 : 3, false);
        assert_int_equal(o.commits, 2);
        assert_int_equal(o.opened, 1);
        assert_int_equal(o.merges, 0);
        assert_int_equal(slot_of_one_id(o.answer.profile), slot_of_identity(ids[0]));
        assert_int_equal(one_id_lamport(o.answer.profile), w->now - ONE_ID_EPOCH_MS);
    }
    for (unsigned i = 0; i < WORLD_SHARDS; i++)
        assert_int_equal(world_stats(w, i)->tombstones + world_stats(w, i)->merging, 0);
    world_check(w);
    world_replay(w);
}

/* The older one of two identities is ids[older]. The other is a person too, or new. */
static void link_two(struct world *w, unsigned older, bool is_merge)
{
    for (unsigned is_warm = 0; is_warm < 2; is_warm++) {
        struct identity ids[2] = {account(w, 0, is_warm), account(w, 1, is_warm)};
        one_id winner = person(w, ids[older]);
        if (is_merge)
            (void)person(w, ids[1 - older]);
        struct outcome o = send(w, ids, 2, is_warm);
        assert_int_equal(o.commits, 2);
        assert_int_equal(o.answer.profile, winner);
        assert_int_equal(o.merges - o.opened, is_merge);
    }
    world_check(w);
}

static void test_peek_new_identity_takes_two_commits(void **state)
{
    link_two(*state, 0, false);
}

static void test_peek_new_primary_of_a_known_person_takes_two_commits(void **state)
{
    link_two(*state, 1, false);
}

static void test_peek_merge_into_the_primary_takes_two_commits(void **state)
{
    link_two(*state, 0, true);
}

static void test_peek_merge_of_the_primary_takes_two_commits(void **state)
{
    link_two(*state, 1, true);
}

static void test_peek_follows_the_primary_to_another_shard_without_a_commit(void **state)
{
    struct world *w = *state;
    struct identity a = account(w, 0, 0), b = account(w, 1, 0), c = account(w, 2, 0);
    (void)send(w, (struct identity[]){a, b}, 2, false);
    (void)person(w, c);
    assert_int_equal(send(w, (struct identity[]){b, c}, 2, false).commits, 2);
    assert_int_equal(send(w, (struct identity[]){c, b}, 2, false).commits, 1);
}

static void test_peek_waits_for_no_shard_that_the_event_does_not_need(void **state)
{
    struct world *w = *state;
    struct identity ids[] = {account(w, 0, 0), account(w, 1, 0), account(w, 2, 0)};
    (void)send(w, ids, 2, false);
    for (unsigned n = 2; n <= 3; n++) {
        struct saga_ingest in = event_of(w, ids, n);
        struct outcome o = run(w, &in, 1);
        assert_int_equal(o.answer.code, ERR_OK);
        assert_int_equal(o.commits, n - 1);
        assert_int_equal(o.answer.was_missing, n == 3);
    }
}

static void test_peek_at_a_shard_of_earlier_rules_leads_to_apply(void **state)
{
    struct world *w = *state;
    struct outcome o = send(w, (struct identity[]){account(w, 0, 0), account(w, 1, 0)}, 2, false);
    assert_int_equal(o.commits, 3);
    assert_false(one_id_is_proposed(o.answer.profile));
}

/* --- the same results --- */

/* Few identities and message ids, so that limits refuse, phones change owners, and copies come. */
static struct saga_ingest random_event(struct world *w, struct rng *rng, unsigned story,
                                       const struct hashers *hashers)
{
    static const char *const NAMESPACES[] = {"member", "account", "account", "phone", "device"};
    struct named_identity ids[IDS_MAX];
    struct named_value points = {
        .name = bytes_of_str("points"), .type = VALUE_INTEGER, .integer = 5};
    struct event_message e = {.ids = ids,
                              .n_ids = 1 + rng_below(rng, IDS_MAX),
                              .counters = &points,
                              .n_counters = story % 3 == 0};
    char text[32];
    for (size_t i = 0; i < e.n_ids; i++) {
        (void)snprintf(text, sizeof text, "+8613901%03u%03u", story, (unsigned)rng_below(rng, 6));
        ids[i] = (struct named_identity){bytes_of_str(NAMESPACES[rng_below(rng, 5)]),
                                         arena_copy(&w->arena, bytes_of_str(text))};
    }
    (void)snprintf(text, sizeof text, "message-%u", (unsigned)rng_below(rng, 20));
    e.message_id = arena_copy(&w->arena, bytes_of_str(text));
    struct prepare_rules rules = {
        .schema = w->schema, .hashers = story % 2 ? hashers : NULL, .now_ms = w->now};
    struct saga_ingest in;
    uint32_t ignored;
    struct error err;
    assert_int_equal(prepare_event(&e, &rules, &w->arena, &in, &ignored, &err), ERR_OK);
    return in;
}

/* The sequence number of a proposed One-ID differs. */
static void assert_same_person(one_id a, one_id b)
{
    assert_int_equal(a | ONE_ID_SEQUENCE_PROPOSED, b | ONE_ID_SEQUENCE_PROPOSED);
}

static void assert_same_shards(struct world *a, struct world *b)
{
    for (unsigned i = 0; i < WORLD_SHARDS; i++) {
        const struct shard_stats *x = world_stats(a, i), *y = world_stats(b, i);
        assert_memory_equal(x, y, offsetof(struct shard_stats, applied));
    }
}

static void test_peek_gives_the_results_of_apply_first(void **state)
{
    void *other = NULL;
    struct hashers hashers;
    struct rng rng = rng_of_seed(1);
    unsigned n_faster = 0, n_refused = 0, n_duplicates = 0;
    assert_int_equal(setup(&other), 0);
    struct world *w = *state, *plain = other;
    assert_true(hashers_load(&hashers, w->schema, NULL, NULL));
    for (unsigned k = 0; k < 1200; k++) {
        struct saga_ingest in = random_event(w, &rng, k / 12, &hashers);
        struct outcome expected = run(plain, &in, WORLD_SHARDS);
        in.peeks = saga_may_peek(&in);
        struct outcome o = run(w, &in, WORLD_SHARDS);
        assert_int_equal(o.answer.code, expected.answer.code);
        assert_int_equal(o.answer.duplicate, expected.answer.duplicate);
        assert_same_person(o.answer.profile, expected.answer.profile);
        assert_int_equal(o.refusals, expected.refusals);
        assert_int_equal(o.opened, expected.opened);
        assert_int_equal(o.merges, expected.merges);
        assert_true(o.commits <= expected.commits);
        assert_same_shards(w, plain);
        n_faster += o.commits < expected.commits;
        n_refused += o.answer.n_refused > 0;
        n_duplicates += o.answer.duplicate;
    }
    assert_true(n_faster > 200 && n_refused > 50 && n_duplicates > 10);
    world_check(w);
    assert_int_equal(world_teardown(&other), 0);
}

/* --- proposed One-IDs --- */

/* The OPEN for two new identities at shards 0 and 1. */
static struct command propose(struct world *w, unsigned k)
{
    struct identity *ids = arena_alloc(&w->arena, 2 * sizeof *ids);
    ids[0] = account(w, 0, k);
    ids[1] = account(w, 1, k);
    w->now += 1000;
    struct reply r = world_run(w, &(struct command){.type = COMMAND_PEEK, .ids = ids, .n_ids = 2});
    assert_int_equal(r.status, REPLY_MISSING);
    assert_true(r.created && one_id_is_proposed(r.profile));
    return (struct command){.type = COMMAND_OPEN,
                            .profile = r.profile,
                            .ids = ids,
                            .n_ids = 2,
                            .message_id = bytes_of_str("first")};
}

static void test_peek_proposal_is_not_older_than_the_routers_clock(void **state)
{
    struct world *w = *state;
    struct identity ids[] = {account(w, 0, 0), account(w, 1, 0)};
    struct saga_ingest in = event_of(w, ids, 2);
    in.clock_ms = w->now + 5000;
    assert_int_equal(one_id_lamport(run(w, &in, WORLD_SHARDS).answer.profile),
                     in.clock_ms - ONE_ID_EPOCH_MS);
}

static void test_peek_open_fails_after_a_helper_found_no_record(void **state)
{
    struct world *w = *state;
    struct command open = propose(w, 0);
    struct identity pair[] = {open.ids[1], open.ids[0]};
    struct command claim = world_pair(COMMAND_CLAIM, open.profile, 0, 0, pair);
    struct command absorb =
        world_pair(COMMAND_ABSORB, open.profile, world_run(w, &claim).profile, 1, open.ids);
    assert_int_equal(world_run(w, &absorb).status, REPLY_STALE);
    world_reopen(w);

    assert_int_equal(world_run(w, &open).status, REPLY_ELSE);
    assert_int_equal(world_run(w, &absorb).status, REPLY_STALE);
    open = propose(w, 0);
    assert_int_equal(world_run(w, &open).status, REPLY_MISSING);
}

/* The cross-check closes the target's gate, and then aborts the merge. */
static void test_peek_open_fails_after_a_mend_found_no_record(void **state)
{
    struct world *w = *state;
    struct command open = propose(w, 0);
    struct identity pair[] = {open.ids[1], open.ids[0]};
    struct command claim = world_pair(COMMAND_CLAIM, open.profile, 0, 0, pair);
    one_id loser = world_run(w, &claim).profile;
    Oneid__V1__Mend close = {GENERATED(mend), .action = ONEID__V1__MEND_ACTION__MEND_CLOSE_GATE,
                             .profile = open.profile, .other = loser};
    uint8_t packed[64];
    struct command mend = {.type = COMMAND_MEND,
                           .content =
                               bytes_of(packed, protobuf_c_message_pack(&close.base, packed))};
    assert_int_equal(world_run_at(w, 0, &mend).status, REPLY_OK);
    (void)world_simple(w, COMMAND_ABORT, loser, 1);

    struct command absorb = world_pair(COMMAND_ABSORB, open.profile, loser, 1, open.ids);
    (void)world_run(w, &open);
    assert_int_equal(world_run(w, &absorb).status, REPLY_STALE);
}

static void test_peek_open_fails_for_a_primary_with_an_owner(void **state)
{
    struct world *w = *state;
    struct command open = propose(w, 0);
    one_id owner = person(w, open.ids[0]);
    assert_int_equal(world_run(w, &open).status, REPLY_ELSE);
    assert_int_equal(holder_of(w, open.ids[0]), owner);
}

static void test_peek_proposal_is_opened_once(void **state)
{
    struct world *w = *state;
    struct command open = propose(w, 0), twin = open;
    struct identity ids[] = {open.ids[0], open.ids[1]};
    char text[32];
    unsigned k = 0;
    do {
        (void)snprintf(text, sizeof text, "twin-%u", k++);
        ids[0].value = bytes_of_str(text);
    } while (slot_of_identity(ids[0]) != slot_of_one_id(open.profile));
    twin.ids = ids;
    w->now -= 500;
    one_id older = world_open(w, open.ids[1]);
    assert_int_equal(world_run(w, &open).status, REPLY_MISSING);
    assert_int_equal(world_run(w, &twin).status, REPLY_ELSE);

    assert_int_equal(send(w, open.ids, 2, false).answer.profile, older);
    (void)world_simple(w, COMMAND_DROP, open.profile, 0);
    assert_int_equal(world_stats(w, 0)->tombstones, 0);
    assert_int_equal(world_run(w, &twin).status, REPLY_ELSE);
}

/* A full person takes the second identity. At the proposal's shard, that makes OPEN fail. */
static void take_second(struct world *w, const struct command *open, unsigned shard)
{
    unsigned k = 100 + 3 * w->next_message;
    struct identity ids[] = {account(w, shard, k), account(w, shard, k + 1),
                             account(w, shard, k + 2), open->ids[1]};
    (void)send(w, ids, 4, false);
}

static void take_second_here(struct world *w, const struct command *open)
{
    take_second(w, open, 0);
}

static void take_second_elsewhere(struct world *w, const struct command *open)
{
    take_second(w, open, 2);
}

static void open_without_second(struct world *w, const struct command *open)
{
    struct command twin = *open;
    twin.ids = (struct identity[]){open->ids[0], open->ids[2]};
    twin.n_ids = 2;
    assert_int_equal(world_run(w, &twin).status, REPLY_MISSING);
    take_second_here(w, open);
}

/* A person with three accounts has room for the primary, but not for the second one too. */
static void test_peek_limit_counts_only_what_the_proposal_gets(void **state)
{
    static void (*const RIVALS[])(struct world *, const struct command *) = {
        NULL, take_second_here, take_second_elsewhere, open_without_second};
    struct world *w = *state;
    for (unsigned k = 0; k < 8; k++) {
        struct identity three[] = {account(w, 1, k), account(w, 1, 10 + k), account(w, 2, k)};
        struct identity ids[] = {account(w, 0, 2 * k), account(w, 0, 2 * k + 1), three[0],
                                 world_id(w, "member", 2, k)};
        one_id known = send(w, three, 3, false).answer.profile;
        struct saga_ingest in = event_of(w, ids, 3 + k / 4); /* also with a claim */
        before_open = RIVALS[k % 4];
        struct outcome o = run(w, &in, WORLD_SHARDS);
        assert_null(before_open);
        assert_int_equal(o.answer.code, ERR_OK);
        assert_int_equal(o.answer.n_refused, 1);
        assert_int_equal(o.answer.profile == known, RIVALS[k % 4] != NULL);
    }
}

static void test_peek_refusal_for_the_primary_alone_takes_no_more_commits(void **state)
{
    struct world *w = *state;
    struct identity ids[] = {world_id(w, "member", 0, 0), account(w, 1, 0)};
    (void)send(w, (struct identity[]){ids[1], world_id(w, "member", 1, 0)}, 2, false);
    struct saga_ingest in = event_of(w, ids, 2);
    struct outcome o = run(w, &in, WORLD_SHARDS);
    assert_int_equal(o.answer.n_refused, 1);
    assert_int_equal(o.commits, 1);
}

static void test_peek_shard_gives_out_no_proposed_one_id(void **state)
{
    struct world *w = *state;
    for (unsigned k = 0; k <= ONE_ID_SEQUENCE_PROPOSED + 1; k++) {
        char text[32];
        (void)snprintf(text, sizeof text, "one of a moment %u", k);
        struct identity id = {account(w, 0, 0).ns, bytes_of_str(text)};
        for (char c = 'a'; shard_of_id(w, id) != 0; c++)
            text[0] = c;
        assert_false(one_id_is_proposed(world_open(w, id)));
    }
}

int main(void)
{
#define TEST(name) cmocka_unit_test_setup_teardown(test_peek_##name, setup, world_teardown)
    const struct CMUnitTest tests[] = {
        TEST(new_person_takes_two_commits),
        TEST(new_identity_takes_two_commits),
        TEST(new_primary_of_a_known_person_takes_two_commits),
        TEST(merge_into_the_primary_takes_two_commits),
        TEST(merge_of_the_primary_takes_two_commits),
        TEST(follows_the_primary_to_another_shard_without_a_commit),
        TEST(waits_for_no_shard_that_the_event_does_not_need),
        cmocka_unit_test_setup_teardown(test_peek_at_a_shard_of_earlier_rules_leads_to_apply,
                                        setup_released, world_teardown),
        TEST(gives_the_results_of_apply_first),
        TEST(proposal_is_not_older_than_the_routers_clock),
        TEST(open_fails_after_a_helper_found_no_record),
        TEST(open_fails_after_a_mend_found_no_record),
        TEST(open_fails_for_a_primary_with_an_owner),
        TEST(proposal_is_opened_once),
        TEST(limit_counts_only_what_the_proposal_gets),
        TEST(refusal_for_the_primary_alone_takes_no_more_commits),
        TEST(shard_gives_out_no_proposed_one_id),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}

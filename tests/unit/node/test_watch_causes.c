/* The causes of transitions, through real sagas, machines and indexes. The test decides where log
 * entries end, and keeps its own account of which One-ID has each identity. */
#include "records_rig.h"
#include "tempdir.h"

#include <machine_probes.h>
#include <base/rng.h>
#include <cluster/rules.h>
#include <segment/catalogue.h>

#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdio.h>
#include <stdlib.h>

#include <cmocka.h>

enum { PEOPLE = 18, STEPS = 45, SEEDS = 60, IDS_MAX = 256, LOG_MAX = 512, WATCHES = 4 };

static const char *const NAMES[WATCHES] = {"town", "buyers", "savers", "idle"};
static const char *const TEXTS[WATCHES] = {"city = \"a\"", "sum(order.amount, 30d) >= 100",
                                           "points >= 10",
                                           "count(cart, 30d) = 0 and not last(order) >= 9d ago"};

struct told {
    struct index_watch_place begin, next;
    struct index_watch_transition log[LOG_MAX];
    size_t n, shown;
};

struct known {
    one_id id, merged_into;
    bool is_absorbed, is_member[WATCHES];
    one_id heir_of[WATCHES]; /* in this entry it got an identity of this member */
};

static struct run {
    struct world *w;
    struct rng rng;
    unsigned ends_in_100, restarts_in_100; /* of commands; of entries */
    char *folder;
    uint64_t applied[WORLD_SHARDS];
    struct told told[WORLD_SHARDS][WATCHES];
    struct known known[IDS_MAX];
    size_t n_known;
    struct identity ids[PEOPLE + 1];
    one_id owners[PEOPLE + 1];
} run;

static struct seen {
    unsigned handovers_inside, handovers_across, together, losers, unlinks, restarts;
} seen;

static struct known *known_of(one_id id)
{
    for (size_t i = 0; i < run.n_known; i++) {
        if (run.known[i].id == id)
            return &run.known[i];
    }
    assert_true(run.n_known < IDS_MAX);
    run.known[run.n_known].id = id;
    return &run.known[run.n_known++];
}

/* --- the invariant --- */

static void note_profile(void *ctx, const struct machine_profile *p)
{
    struct known *k = known_of(p->id);
    (void)ctx;
    k->merged_into = p->state == PROFILE_REDIRECT ? p->target : 0;
    if (p->state != PROFILE_LIVE && (p->state != PROFILE_MERGING || k->is_absorbed))
        return;
    for (size_t i = 0; i < p->n_ids; i++) {
        for (unsigned person = 1; person <= PEOPLE; person++) {
            one_id before = run.owners[person];
            if (!identity_equal(run.ids[person], p->ids[i].id) || before == p->id)
                continue;
            for (size_t s = 0; before && s < WATCHES; s++)
                k->heir_of[s] = known_of(before)->is_member[s] ? before : k->heir_of[s];
            run.owners[person] = p->id;
        }
    }
}

static void judge(size_t s, const struct index_watch_transition *t)
{
    struct known *k = known_of(t->member);
    assert_int_not_equal(k->is_member[s], t->enter);
    if (t->enter) {
        assert_int_equal(t->handover, k->heir_of[s] != 0);
        assert_true(!t->handover || (t->to == t->member && known_of(t->from)->is_member[s]));
    } else if (k->merged_into) {
        assert_true(t->handover && t->cause == INDEX_CAUSE_MERGE);
        assert_true(t->from == t->member && t->to == k->merged_into);
    } else {
        assert_true(!t->handover || t->cause == INDEX_CAUSE_UNLINK);
    }
    bool is_winner = t->enter && t->cause == INDEX_CAUSE_MERGE;
    bool is_across = shard_of_profile(run.w, t->from) != shard_of_profile(run.w, t->to);
    seen.handovers_inside += is_winner && t->handover && !is_across;
    seen.handovers_across += is_winner && t->handover && is_across;
    seen.together += is_winner && !t->handover;
    seen.losers += !t->enter && k->merged_into;
    seen.unlinks += t->cause == INDEX_CAUSE_UNLINK;
}

static size_t read_from(unsigned shard, size_t s, struct index_watch_place *place,
                        struct index_watch_transition *out, size_t room)
{
    struct error err;
    size_t n;
    if (index_watch_read(run.w->indexes[shard], bytes_of_str(NAMES[s]), place, room, 0, out, &n,
                         place, &err) != ERR_OK)
        fail_msg("%s", err.msg);
    assert_true(n < room);
    return n;
}

static void check_entry(unsigned shard)
{
    for (size_t i = 0; i < run.n_known; i++)
        memset(run.known[i].heir_of, 0, sizeof run.known[i].heir_of);
    machine_each_profile(run.w->machines[shard], &run.w->arena, note_profile, NULL);
    for (size_t s = 0; s < WATCHES; s++) {
        struct told *t = &run.told[shard][s];
        size_t end = t->n + read_from(shard, s, &t->next, t->log + t->n, LOG_MAX - t->n);
        for (size_t i = t->n; i < end; i++)
            judge(s, &t->log[i]);
        for (; t->n < end; t->n++)
            known_of(t->log[t->n].member)->is_member[s] = t->log[t->n].enter;
    }
}

static void assert_same_journals(unsigned shard)
{
    static struct index_watch_transition again[LOG_MAX];
    for (size_t s = 0; s < WATCHES; s++) {
        const struct told *t = &run.told[shard][s];
        struct index_watch_place place = t->begin;
        assert_int_equal(read_from(shard, s, &place, again, LOG_MAX), t->n);
        for (const struct index_watch_transition *a = again, *b = t->log; a < again + t->n;
             a++, b++)
            assert_true(a->log_index == b->log_index && a->member == b->member &&
                        a->time_ms == b->time_ms && a->enter == b->enter && a->cause == b->cause &&
                        a->from == b->from && a->to == b->to && a->handover == b->handover);
    }
}

/* --- entries and restarts --- */

static void close_entry(unsigned shard)
{
    struct index_watch list[INDEX_WATCHES_MAX];
    struct machine *m = run.w->machines[shard];
    struct index *ix = run.w->indexes[shard];
    index_set_today(ix, machine_today(m));
    index_set_watches(ix, list, machine_watched(m, &run.w->arena, list));
    index_end_entry(ix, run.applied[shard], run.w->now);
    assert_true(index_publish(ix));
}

static void to_index(void *ix, const struct index_op *op)
{
    index_apply(ix, op);
}

/* From the saved index with its changes, or from the state and the journals' file. */
static void restart(unsigned shard, bool rebuilds)
{
    struct index *old = run.w->indexes[shard], *ix = index_new(run.w->schema);
    const char *path = tempdir_path(run.folder, rebuilds ? "journals" : NAMES[shard]);
    atomic_bool is_urgent = true;
    struct error err;
    run.w->indexes[shard] = ix;
    if (rebuilds) {
        assert_int_equal(index_save_journals(old, path, 1, 0, &is_urgent, &err), ERR_OK);
        assert_int_equal(index_load_journals(ix, path, 1, 0, run.applied[shard], &err), ERR_OK);
        machine_rebuild(run.w->machines[shard], to_index, ix);
        close_entry(shard);
    } else {
        index_freeze(old, false);
        assert_int_equal(index_save_frozen(old, path, 1, 0, &is_urgent, &err), ERR_OK);
        assert_int_equal(index_load(ix, path, 1, 0, 0, &err), ERR_OK);
        assert_true(index_publish(ix));
    }
    index_free(old);
    world_reopen(run.w);
    assert_same_journals(shard);
    seen.restarts++;
}

static void end_entry(unsigned shard)
{
    run.applied[shard]++;
    close_entry(shard);
    check_entry(shard);
    if (rng_below(&run.rng, 100) < run.restarts_in_100)
        restart(shard, rng_below(&run.rng, 3) == 0);
}

static void end_entries(void)
{
    for (unsigned i = 0; i < WORLD_SHARDS; i++)
        end_entry(i);
}

/* A router sends ABSORB and DONE only after the replies that they rest on. */
static void before_write(struct world *w, unsigned shard, const struct command *c)
{
    if (c->type == COMMAND_ABSORB) {
        end_entry(shard_of_profile(w, c->other));
        known_of(c->other)->is_absorbed = true;
    }
    if (c->type == COMMAND_DONE || c->type == COMMAND_UNLINK)
        end_entries();
    else if (rng_below(&run.rng, 100) < run.ends_in_100)
        end_entry(shard);
}

static void watch_at_all(struct world *w, size_t s)
{
    struct command c = {.type = COMMAND_SEGMENT_DEFINE,
                        .name = bytes_of_str(NAMES[s]),
                        .expr = bytes_of_str(TEXTS[s]),
                        .catalogue = machine_catalogue(w->machines[0])->version};
    struct reply defined = world_run_at(w, 0, &c);
    assert_int_equal(defined.status, REPLY_OK);
    struct command sync = {.type = COMMAND_SEGMENT_SYNC, .content = defined.content};
    struct command start = {.type = COMMAND_WATCH_START, .name = c.name};
    for (unsigned i = 0; i < WORLD_SHARDS; i++) {
        assert_true(i == 0 || world_run_at(w, i, &sync).status == REPLY_OK);
        assert_int_equal(world_run_at(w, i, &start).status, REPLY_OK);
    }
}

static struct world *begin(struct world *w)
{
    memset(&run, 0, sizeof run);
    run.w = w;
    for (unsigned person = 1; person <= PEOPLE; person++)
        run.ids[person] = id_of(w, person);
    for (size_t s = 0; s < WATCHES; s++)
        watch_at_all(w, s);
    for (unsigned i = 0; i < WORLD_SHARDS; i++) {
        run.applied[i] = 1;
        close_entry(i);
        for (struct told *t = run.told[i]; t < run.told[i] + WATCHES; t++)
            t->begin = t->next = (struct index_watch_place){INDEX_WATCH_AFTER, 1, UINT64_MAX};
    }
    w->before_write = before_write;
    return w;
}

/* --- random lives --- */

static void unlink_if_one(struct world *w, unsigned a, unsigned b)
{
    const struct profile_view *x = world_view(w, 0, run.ids[a]), *y = world_view(w, 0, run.ids[b]);
    if (a != b && x && y && x->id == y->id)
        unlink_people(w, a, b);
}

static void play_step(struct world *w, unsigned step)
{
    unsigned a = 1 + (unsigned)rng_below(&run.rng, PEOPLE);
    unsigned b = 1 + (unsigned)rng_below(&run.rng, PEOPLE), n = (unsigned)rng_below(&run.rng, 8);
    char who[32];
    bool links = a != b && step > 8 && rng_below(&run.rng, 5) < 2;
    (void)snprintf(who, sizeof who, links ? "%u %u" : "%u", a, b);
    if (n < 2)
        SEND("%s id=m%u city=%c", who, step, "ab"[n]);
    else if (n < 4)
        SEND("%s id=m%u points=%u | order_no=n%u amount=%u", who, step, 3 * n, step, 35 * n);
    else if (n == 4)
        SEND("%s id=m%u points=6", who, step);
    else if (n == 5)
        SEND("%s id=m%u event=cart | ", who, step);
    else if (n == 6)
        SEND("%s id=m%u", who, step);
    else
        unlink_if_one(w, a, b);
}

static void assert_mirrored(struct world *w)
{
    for (size_t s = 0; s < WATCHES; s++) {
        uint64_t members = 0;
        for (size_t i = 0; i < run.n_known; i++)
            members += run.known[i].is_member[s];
        assert_int_equal(members, count(w, TEXTS[s]));
    }
}

/* An enter is a handover exactly if it takes an identity from a member, and each loser says where
 * it went. */
static void test_handovers_in_random_lives(void **state)
{
    (void)state;
    seen = (struct seen){0};
    for (unsigned seed = 1; seed <= SEEDS; seed++) {
        void *world;
        assert_int_equal(records_setup(&world), 0);
        struct world *w = begin(world);
        run.rng = rng_of_seed(seed);
        run.ends_in_100 = seed % 3 * 40;
        run.restarts_in_100 = seed % 6 == 1 ? 15 : 0;
        run.folder = tempdir_make();
        for (unsigned step = 0; step < STEPS; step++)
            play_step(w, step);
        end_entries();
        assert_mirrored(w);
        world_check(w);
        tempdir_remove(run.folder);
        assert_int_equal(world_teardown(&world), 0);
    }
    assert_true(seen.handovers_inside > 20 && seen.handovers_across > 20 && seen.together > 20);
    assert_true(seen.losers > 20 && seen.unlinks > 5 && seen.restarts > 20);
}

/* --- case by case --- */

/* The new transitions of a watch, by shard: "+merge" is an enter, "-merge!" an exit and a handover.
 */
static const char *news(size_t s)
{
    static const char *const CAUSES[] = {"", "merge", "unlink", "free", "erase"};
    static char text[256];
    size_t len = 0;
    end_entries();
    text[0] = '\0';
    for (unsigned shard = 0; shard < WORLD_SHARDS; shard++) {
        for (struct told *t = &run.told[shard][s]; t->shown < t->n; t->shown++) {
            const struct index_watch_transition *e = &t->log[t->shown];
            len += (size_t)snprintf(text + len, sizeof text - len, "%s%c%s%s", len ? " " : "",
                                    e->enter ? '+' : '-', CAUSES[e->cause], e->handover ? "!" : "");
        }
    }
    return text;
}

/* People 3 and 6 are at the first shard, 4 at the second. */
static void test_a_member_logs_in_on_an_older_visit(void **state)
{
    struct world *w = begin(*state);
    for (unsigned visitor = 3, member = 6; visitor < 10; visitor += 6, member -= 2) {
        SEND("%u id=visit", visitor);
        SEND("%u id=join city=a", member);
        assert_string_equal(news(0), "+");
        SEND("%u %u id=login", member, visitor);
        assert_string_equal(news(0), "+merge! -merge!");
    }
}

static void test_an_event_merges_and_qualifies_at_once(void **state)
{
    struct world *w = begin(*state);
    for (unsigned visitor = 3, member = 6; visitor < 10; visitor += 6, member -= 2) {
        SEND("%u id=visit", visitor);
        SEND("%u id=join", member);
        assert_string_equal(news(0), "");
        SEND("%u %u id=login city=a", member, visitor);
        assert_string_equal(news(0), "+merge");
    }
}

static void test_a_loser_that_qualifies_in_its_last_entry_is_welcomed_once(void **state)
{
    struct world *w = begin(*state);
    SEND("3 id=visit");
    SEND("4 id=join city=a");
    SEND("4 3 id=login");
    assert_string_equal(news(0), "+merge! + -merge!");
    SEND("9 id=visit");
    SEND("6 id=join city=a");
    SEND("6 9 id=login");
    assert_string_equal(news(0), "+merge");
}

static void test_a_membership_passes_through_two_merges_of_one_entry(void **state)
{
    struct world *w = begin(*state);
    SEND("3 id=visit");
    SEND("6 id=other");
    SEND("9 id=join city=a");
    assert_string_equal(news(0), "+");
    SEND("9 6 id=login");
    SEND("6 3 id=link");
    assert_string_equal(news(0), "+merge! -merge!");
}

static void test_a_merge_can_end_a_membership(void **state)
{
    struct world *w = begin(*state);
    SEND("3 id=join city=a");
    SEND("4 id=move city=b");
    assert_string_equal(news(0), "+");
    SEND("4 3 id=login");
    assert_string_equal(news(0), "-merge");
}

static void test_unlink_and_erase_say_so(void **state)
{
    struct world *w = begin(*state);
    SEND("3 id=visit");
    SEND("6 3 id=join city=a");
    assert_string_equal(news(0), "+");
    unlink_people(w, 3, 6);
    assert_string_equal(news(0), "-unlink! +unlink!");
    struct command erase = {.type = COMMAND_ERASE, .profile = run.owners[6]};
    assert_int_equal(world_run(w, &erase).status, REPLY_ERASING);
    assert_string_equal(news(0), "-erase");
}

static void test_rules_8_have_no_causes(void **state)
{
    void *world;
    (void)state;
    assert_int_equal(records_setup(&world), 0);
    struct world *w = begin(world);
    for (unsigned i = 0; i < WORLD_SHARDS; i++)
        machine_catalogue(w->machines[i])->rules = records_rules = RULES_RECORDS;
    w->before_write = NULL;
    SEND("3 id=visit");
    SEND("4 id=join city=a");
    SEND("4 3 id=login");
    assert_string_equal(news(0), "+");
    assert_int_equal(world_teardown(&world), 0);
}

#define TEST(name) cmocka_unit_test_setup_teardown(name, records_setup, world_teardown)

int main(void)
{
    const struct CMUnitTest tests[] = {
        TEST(test_a_member_logs_in_on_an_older_visit),
        TEST(test_an_event_merges_and_qualifies_at_once),
        TEST(test_a_loser_that_qualifies_in_its_last_entry_is_welcomed_once),
        TEST(test_a_membership_passes_through_two_merges_of_one_entry),
        TEST(test_a_merge_can_end_a_membership),
        TEST(test_unlink_and_erase_say_so),
        cmocka_unit_test(test_rules_8_have_no_causes),
        cmocka_unit_test(test_handovers_in_random_lives),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}

/* Counts and listings over several shards while people merge between them, against the truth. The
 * gather core asks real machines and indexes; its questions and the steps of the merges are done in
 * a random order. */
#include "node/machine_rig.h"

#include <base/rng.h>
#include <count/gather.h>

#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include <cmocka.h>

enum { PROFILES = 60, MERGES_MAX = 6, QUESTIONS_MAX = 64, PAGE = 4, DEADLINE = 100000 };

struct person { /* a profile; of one person with its parent */
    one_id id;
    struct identity identity;
    bool tagged, gone; /* gone: absorbed */
    size_t parent;
};

struct merge {
    enum { MERGE_NONE, MERGE_FROZEN, MERGE_ABSORBED, MERGE_REFUSED } state;
    size_t loser, winner;
    uint32_t epoch, gate;
    struct bytes content;
    bool lasts; /* its router is slow */
};

struct question {
    shard_id shard;
    uint32_t call;
    const struct command *command;
};

struct scene {
    struct world *w;
    struct rng rng;
    struct person people[PROFILES];
    struct merge merges[MERGES_MAX];
    struct question questions[QUESTIONS_MAX];
    size_t n_questions;
    struct gather_effects fx;
    const struct response *answer;
    msec_t now;
    size_t ended; /* merges */
};

/* --- the truth --- */

static size_t root_of(const struct scene *s, size_t i)
{
    while (s->people[i].gone)
        i = s->people[i].parent;
    return i;
}

static void find_tagged(const struct scene *s, bool tagged[PROFILES])
{
    memset(tagged, 0, PROFILES * sizeof *tagged);
    for (size_t i = 0; i < PROFILES; i++)
        tagged[root_of(s, i)] |= s->people[i].tagged;
}

static uint64_t truth(const struct scene *s)
{
    bool tagged[PROFILES];
    uint64_t n = 0;
    find_tagged(s, tagged);
    for (size_t i = 0; i < PROFILES; i++)
        n += tagged[i];
    return n;
}

/* --- merges --- */

static bool is_merging(const struct scene *s, size_t profile)
{
    for (size_t i = 0; i < MERGES_MAX; i++)
        if (s->merges[i].state != MERGE_NONE && s->merges[i].loser == profile)
            return true;
    return false;
}

static void freeze(struct scene *s, struct merge *m)
{
    size_t a = root_of(s, rng_below(&s->rng, PROFILES)),
           b = root_of(s, rng_below(&s->rng, PROFILES));
    size_t loser = s->people[a].id > s->people[b].id ? a : b, winner = loser == a ? b : a;
    const struct person *l = &s->people[loser], *w = &s->people[winner];
    if (a == b || is_merging(s, loser) ||
        shard_of_profile(s->w, l->id) == shard_of_profile(s->w, w->id))
        return;
    struct identity pair[] = {l->identity, w->identity};
    uint32_t epoch = world_locate(s->w, l->id, l->identity, false).epoch;
    struct command c = world_pair(COMMAND_FREEZE, l->id, w->id, epoch, pair);
    c.gate = world_locate(s->w, w->id, w->identity, false).gate;
    struct reply r = world_run(s->w, &c);
    assert_int_equal(r.status, REPLY_FROZEN);
    *m = (struct merge){.state = MERGE_FROZEN,
                        .loser = loser,
                        .winner = winner,
                        .epoch = r.epoch,
                        .gate = c.gate,
                        .content = arena_copy(&s->w->arena, r.content),
                        .lasts = rng_below(&s->rng, 4) == 0};
}

static void absorb(struct scene *s, struct merge *m)
{
    struct person *l = &s->people[m->loser], *w = &s->people[m->winner];
    struct identity pair[] = {w->identity, l->identity};
    struct command c = world_pair(COMMAND_ABSORB, w->id, l->id, m->epoch, pair);
    c.content = m->content;
    c.gate = m->gate;
    struct reply r = world_run(s->w, &c);
    if (r.status == REPLY_BUSY) /* the winner merges, too: later */
        return;
    m->state = r.status == REPLY_ABSORBED ? MERGE_ABSORBED : MERGE_REFUSED;
    l->gone = r.status == REPLY_ABSORBED;
    l->parent = m->winner;
}

static void end(struct scene *s, struct merge *m)
{
    enum command_type type = m->state == MERGE_ABSORBED ? COMMAND_DONE : COMMAND_ABORT;
    (void)world_simple(s->w, type, s->people[m->loser].id, m->epoch);
    m->state = MERGE_NONE;
    s->ended++;
}

static void step_merge(struct scene *s)
{
    struct merge *m = &s->merges[rng_below(&s->rng, MERGES_MAX)];
    s->w->now++;
    if (m->lasts && rng_below(&s->rng, 10) != 0)
        return;
    if (m->state == MERGE_NONE)
        freeze(s, m);
    else if (m->state == MERGE_FROZEN)
        absorb(s, m);
    else
        end(s, m);
}

/* --- questions --- */

static void take_effects(struct scene *s)
{
    for (size_t i = 0; i < s->fx.n; i++) {
        const struct gather_effect *e = &s->fx.items[i];
        if (e->kind == GATHER_ANSWER)
            s->answer = e->answer;
        if (e->kind != GATHER_SEND)
            continue;
        assert_true(s->n_questions < QUESTIONS_MAX);
        s->questions[s->n_questions++] = (struct question){e->shard, e->call, e->command};
    }
    s->fx.n = 0;
}

static void run_query(struct scene *s, const struct question *q, struct reply *r)
{
    const struct command *c = q->command;
    struct index *ix = s->w->indexes[q->shard];
    struct index_query query = {
        .today = WORLD_DAY, .crossings = &r->crossings, .listing = c->other};
    struct index_count count;
    struct expr *e = NULL;
    struct error err;
    if (c->expr.len == 0) {
        assert_int_equal(index_keep_listing(ix, c->other, &err), ERR_OK);
        return;
    }
    assert_int_equal(expr_parse(c->expr, s->w->schema, &s->w->arena, &e, &err), ERR_OK);
    query.expr = e;
    if (c->type == COMMAND_LIST) {
        r->members = arena_alloc(&s->w->arena, c->limit * sizeof *r->members);
        assert_int_equal(index_list_members(ix, &query, c->cursor, c->limit, r->members,
                                            &r->n_members, &r->cursor, &err),
                         ERR_OK);
    } else if (c->type == COMMAND_HOLD) {
        assert_int_equal(index_begin_listing(ix, &query, &r->counts[0].members, &err), ERR_OK);
    } else {
        assert_int_equal(index_count_members(ix, &query, &count, &err), ERR_OK);
        r->counts[0].members = count.members;
    }
}

static struct reply answer(struct scene *s, const struct question *q)
{
    if (!command_is_query(q->command->type))
        return world_run_at(s->w, q->shard, q->command);
    struct reply r = {.status = REPLY_OK, .n_counts = 1};
    r.counts = arena_zalloc(&s->w->arena, sizeof *r.counts);
    run_query(s, q, &r);
    return r;
}

static void deliver(struct scene *s, struct gather *g)
{
    if (s->n_questions == 0) {
        s->now++;
        gather_tick(g, s->now, &s->fx);
        take_effects(s);
        return;
    }
    size_t at = rng_below(&s->rng, s->n_questions);
    struct question q = s->questions[at];
    s->questions[at] = s->questions[--s->n_questions];
    struct reply r = answer(s, &q);
    s->now++;
    gather_reply(g, q.shard, q.call, &r, s->now, &s->fx);
    take_effects(s);
}

static struct gather *ask(struct scene *s, enum request_type type, const char *cursor)
{
    static const node_id nodes[WORLD_SHARDS] = {1, 1, 1};
    struct request q = {.type = type,
                        .expr = bytes_of_str("tag(t)"),
                        .cursor = bytes_of_str(cursor),
                        .limit = PAGE};
    struct gather_start start = {.request = &q,
                                 .schema = s->w->schema,
                                 .node_of_shard = nodes,
                                 .n_shards = WORLD_SHARDS,
                                 .today = WORLD_DAY,
                                 .listing = rng_u64(&s->rng) | 1,
                                 .deadline_ms = s->now + DEADLINE};
    s->answer = NULL;
    s->n_questions = 0;
    struct gather *g = gather_new(&start, s->now, &s->fx);
    take_effects(s);
    return g;
}

/* --- the scene --- */

static void open_scene(struct scene *s, struct world *w, uint64_t seed)
{
    *s = (struct scene){.w = w, .rng = rng_of_seed(seed)};
    for (size_t i = 0; i < PROFILES; i++) {
        struct person *p = &s->people[i];
        w->now++;
        p->identity = world_id(w, "openid", (unsigned)rng_below(&s->rng, WORLD_SHARDS),
                               (unsigned)(seed * PROFILES + i));
        p->tagged = rng_below(&s->rng, 2) == 0;
        struct command c = world_event(w, 0, (unsigned)(seed * PROFILES + i), &p->identity, 1, 0);
        if (p->tagged)
            c.facts = world_facts(w, 0, NULL, "t", w->now);
        p->id = world_run(w, &c).profile;
    }
}

static void test_counts_are_within_their_bound(void **state)
{
    struct world *w = *state;
    struct scene s;
    uint64_t wrong = 0, bounded = 0;
    open_scene(&s, w, 1);
    for (unsigned round = 0; round < 400 && s.ended < 200; round++) {
        struct gather *g = ask(&s, REQUEST_COUNT, "");
        uint64_t least = truth(&s), most = least;
        while (!s.answer) {
            for (uint64_t n = rng_below(&s.rng, 6); n > 0; n--) {
                step_merge(&s);
                uint64_t now = truth(&s);
                least = now < least ? now : least;
                most = now > most ? now : most;
            }
            deliver(&s, g);
        }
        assert_int_equal(s.answer->code, ERR_OK);
        assert_true(s.answer->count <= most + s.answer->in_flight);
        assert_true(s.answer->count + s.answer->in_flight >= least);
        wrong += s.answer->count > most || s.answer->count < least;
        bounded += s.answer->in_flight > 0;
        gather_free(g);
    }
    assert_true(wrong > 0 && bounded > wrong); /* else nothing was tried */
    gather_effects_free(&s.fx);
}

/* --- listings --- */

struct listing {
    size_t before[PROFILES], after[PROFILES]; /* of each profile: whose it was when the listing was
                                                 asked for, and when the first page came */
    one_id members[PROFILES];
    size_t n;
    uint64_t bound;
};

static void find_roots(const struct scene *s, size_t roots[PROFILES])
{
    for (size_t i = 0; i < PROFILES; i++)
        roots[i] = root_of(s, i);
}

static void take_page(struct listing *l, const struct response *r)
{
    assert_int_equal(r->code, ERR_OK);
    assert_false(r->partial);
    for (size_t i = 0; i < r->n_members; i++) {
        assert_true(l->n < PROFILES);
        l->members[l->n++] = r->members[i];
    }
}

/* People merge all the time, but less often while the listing begins, so that it mostly finds a
 * quiet moment. */
static void list_all(struct scene *s, struct listing *l)
{
    char cursor[100] = "";
    *l = (struct listing){.n = 0};
    find_roots(s, l->before);
    do {
        bool is_first = cursor[0] == '\0';
        struct gather *g = ask(s, REQUEST_LIST, cursor);
        while (!s->answer) {
            if (!is_first || rng_below(&s->rng, 3) == 0)
                step_merge(s);
            deliver(s, g);
        }
        take_page(l, s->answer);
        if (is_first) {
            l->bound = s->answer->in_flight;
            find_roots(s, l->after);
        }
        (void)snprintf(cursor, sizeof cursor, "%.*s", (int)s->answer->cursor.len,
                       s->answer->cursor.len ? (const char *)s->answer->cursor.data : "");
        gather_free(g);
    } while (cursor[0]);
}

/* Everybody who was there when it began is in it, and nobody of them twice. */
static uint64_t mistakes_of(const struct scene *s, const struct listing *l)
{
    size_t listed_before[PROFILES] = {0}, listed_after[PROFILES] = {0};
    bool tagged[PROFILES] = {0};
    uint64_t wrong = 0;
    for (size_t i = 0; i < PROFILES; i++) {
        tagged[l->after[i]] |= s->people[i].tagged;
        for (size_t k = 0; k < l->n; k++) {
            listed_before[l->before[i]] += l->members[k] == s->people[i].id;
            listed_after[l->after[i]] += l->members[k] == s->people[i].id;
        }
    }
    for (size_t i = 0; i < PROFILES; i++) {
        wrong += listed_before[i] > 1 ? listed_before[i] - 1 : 0;
        wrong += tagged[i] && !listed_after[i];
        assert_true(tagged[i] || !listed_after[i]);
    }
    return wrong;
}

static void test_listings_have_everybody_once(void **state)
{
    struct scene s;
    struct listing l;
    unsigned exact = 0, merged = 0;
    (void)state;
    for (uint64_t seed = 1; seed <= 12; seed++) {
        void *w = NULL;
        assert_int_equal(world_setup(&w), 0);
        open_scene(&s, w, seed);
        for (int i = 0; i < 6; i++) {
            size_t ended = s.ended;
            list_all(&s, &l);
            assert_true(mistakes_of(&s, &l) <= l.bound);
            exact += l.bound == 0;
            merged += s.ended > ended;
        }
        gather_effects_free(&s.fx);
        (void)world_teardown(&w);
    }
    assert_true(exact > 30 && merged > 30);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test_setup_teardown(test_counts_are_within_their_bound, world_setup,
                                        world_teardown),
        cmocka_unit_test(test_listings_have_everybody_once),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}

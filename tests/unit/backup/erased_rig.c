#define _GNU_SOURCE /* NOLINT: libc requires it for memmem */
#include "erased_rig.h"

#include <offline/cross_check.h>
#include <offline/settle.h>

#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdlib.h>

#include <cmocka.h>

enum { COPIES_MAX = 64, LATER_MS = 3600 * 1000 };

static int (*set_up_world)(void **state) = records_setup;
static void *copies[COPIES_MAX];
static size_t n_copies, n_setup_entries[WORLD_SHARDS];

static void tick(struct world *w, unsigned shard, const struct command *c)
{
    (void)shard;
    (void)c;
    w->now++;
}

int erased_setup(void **state)
{
    return erased_setup_by(state, records_setup);
}

int erased_setup_by(void **state, int (*setup)(void **state))
{
    set_up_world = setup;
    if (setup(state) != 0)
        return -1;
    struct world *w = *state;
    w->before_write = tick;
    for (unsigned i = 0; i < WORLD_SHARDS; i++) {
        n_setup_entries[i] = 0;
        for (const struct logged *l = w->first[i]; l; l = l->next)
            n_setup_entries[i]++;
    }
    return 0;
}

int erased_teardown(void **state)
{
    while (n_copies > 0)
        (void)world_teardown(&copies[--n_copies]);
    return world_teardown(state);
}

/* --- copies --- */

struct world *copy_ragged(const struct world *w, const msec_t at_ms[WORLD_SHARDS])
{
    assert_true(n_copies < COPIES_MAX);
    assert_int_equal(set_up_world(&copies[n_copies]), 0);
    struct world *copy = copies[n_copies++];
    for (unsigned i = 0; i < WORLD_SHARDS; i++) {
        size_t seen = 0, n;
        for (const struct logged *l = w->first[i]; l && l->now <= at_ms[i]; l = l->next) {
            struct command *c;
            if (seen++ < n_setup_entries[i])
                continue;
            assert_int_equal(
                command_decode(bytes_of(l->data, l->len), 1, &copy->arena, &c, &n, NULL), ERR_OK);
            copy->now = l->now;
            (void)world_run_at(copy, i, c);
        }
    }
    copy->now = w->now + LATER_MS;
    copy->before_write = tick;
    return copy;
}

struct world *copy_at(const struct world *w, msec_t at_ms)
{
    return copy_ragged(w, (const msec_t[]){at_ms, at_ms, at_ms});
}

struct offline *offline_of(struct world *w)
{
    struct offline *o = offline_new(w->map);
    o->now_ms = w->now;
    for (unsigned i = 0; i < WORLD_SHARDS; i++) {
        o->shards[i].store = w->stores[i];
        o->shards[i].machine = w->machines[i];
    }
    return o;
}

void offline_return(struct offline *o)
{
    for (unsigned i = 0; i < WORLD_SHARDS; i++) {
        o->shards[i].store = NULL;
        o->shards[i].machine = NULL;
    }
    offline_free(o);
}

enum error_code settle(struct world *w)
{
    struct error err;
    struct offline *o = offline_of(w);
    enum error_code rc = offline_settle(o, &err);
    offline_return(o);
    return rc;
}

/* --- restoring --- */

void collect(struct erased *e, struct world *later, unsigned absent, msec_t after_ms)
{
    struct error err;
    struct offline *o = offline_of(later);
    if (absent < WORLD_SHARDS)
        o->shards[absent].machine = NULL;
    assert_int_equal(erased_collect(e, o, after_ms, &err), ERR_OK);
    offline_return(o);
}

static void keep_report(void *ctx, const struct erased_report *report)
{
    struct restored *r = ctx;
    assert_true(r->n_reports < REPORTS_MAX);
    r->reports[r->n_reports++] = *report;
}

static void assert_replays(const struct offline *o, struct world *twin)
{
    struct error err;
    struct offline *again = offline_of(twin);
    for (unsigned i = 0; i < WORLD_SHARDS; i++) {
        for (struct reader r = reader_of(buf_bytes(&o->shards[i].written)); reader_left(&r) > 0;)
            assert_int_equal(offline_apply(again, (shard_id)i, reader_bytes(&r), &err), ERR_OK);
        assert_true(machine_digest(twin->machines[i]) == machine_digest(o->shards[i].machine));
        assert_true(store_digest(twin->stores[i]) == store_digest(o->shards[i].store));
    }
    offline_return(again);
}

static void assert_idempotent(struct erased *e, struct restored *r)
{
    struct error err;
    struct offline *o = offline_of(r->w);
    size_t n_reports = r->n_reports;
    assert_int_equal(offline_settle(o, &err), ERR_OK);
    assert_int_equal(erased_apply(e, o, keep_report, r, &err), ERR_OK);
    assert_int_equal(r->n_reports, n_reports);
    for (unsigned i = 0; i < WORLD_SHARDS; i++)
        assert_int_equal(o->shards[i].written.len, 0);
    offline_return(o);
}

static void fail_on_finding(void *ctx, const struct cross_report *r)
{
    (void)ctx;
    fail_msg("the cross-check finds %s", r->kind);
}

struct restored *restore_with(const struct world *w, msec_t at_ms, struct erased *e)
{
    struct error err;
    struct world *cut = copy_at(w, at_ms);
    struct restored *r = arena_zalloc(&cut->arena, sizeof *r);
    struct offline *o = offline_of(cut);
    r->w = cut;
    if (offline_settle(o, &err) != ERR_OK || erased_apply(e, o, keep_report, r, &err) != ERR_OK)
        fail_msg("%s", err.msg);
    assert_replays(o, copy_at(w, at_ms));
    assert_int_equal(offline_cross_check(o, false, fail_on_finding, NULL, &err), ERR_OK);
    offline_return(o);
    world_check(cut);
    assert_idempotent(e, r);
    erased_free(e);
    return r;
}

struct restored *restore(struct world *w, msec_t at_ms)
{
    struct erased *e = erased_new();
    collect(e, w, WORLD_SHARDS, at_ms);
    return restore_with(w, at_ms, e);
}

size_t count_reports(const struct restored *r, enum erased_outcome outcome)
{
    size_t n = 0;
    for (size_t i = 0; i < r->n_reports; i++)
        n += r->reports[i].outcome == outcome;
    return n;
}

/* --- people --- */

one_id holder_of(struct world *w, struct identity id)
{
    const struct profile_view *v = world_view(w, 0, id);
    return v ? v->id : 0;
}

one_id who(struct world *w, unsigned person)
{
    return holder_of(w, id_of(w, person));
}

struct identity mail(struct world *w, const char *value)
{
    return (struct identity){name_id_of(NAME_NAMESPACE, bytes_of_str("mail")),
                             arena_copy(&w->arena, bytes_of_str(value))};
}

bool change(struct world *w, struct command c, struct identity of)
{
    c.profile = holder_of(w, of);
    if (c.profile == 0)
        return false;
    c.epoch = world_locate(w, c.profile, of, false).epoch;
    c.source = bytes_of_str("ann");
    struct saga_start start = {.kind = SAGA_CHANGE, .deadline_ms = 1000, .in.change = {&c}};
    return run_saga(w, &start).code == ERR_OK;
}

one_id erase(struct world *w, unsigned person, bool forever)
{
    one_id id = who(w, person);
    assert_true(
        change(w, (struct command){.type = COMMAND_ERASE, .forever = forever}, id_of(w, person)));
    return id;
}

void free_identity(struct world *w, struct identity id)
{
    assert_true(change(w, (struct command){.type = COMMAND_FREE, .ids = &id, .n_ids = 1}, id));
}

static void keep_if_same(void *ctx, const struct lineage_barrier *b)
{
    struct lineage_barrier *out = ctx;
    if (b->key.digest == out->key.digest)
        *out = *b;
}

struct lineage_barrier barrier_of(struct world *w, struct identity id)
{
    struct lineage_barrier b = {.key.digest = identity_digest(id)};
    lineage_each_barrier(w->machines[shard_of_id(w, id)], keep_if_same, &b);
    return b;
}

struct search {
    struct bytes text;
    bool is_found;
};

static bool search_row(void *ctx, struct bytes key, struct bytes value)
{
    struct search *s = ctx;
    s->is_found = memmem(key.data, key.len, s->text.data, s->text.len) ||
                  (value.len > 0 && memmem(value.data, value.len, s->text.data, s->text.len));
    return !s->is_found;
}

bool has_bytes(struct world *w, struct bytes text)
{
    struct search s = {text, false};
    for (unsigned i = 0; i < WORLD_SHARDS && !s.is_found; i++)
        store_scan(w->stores[i], bytes_of(NULL, 0), search_row, &s);
    return s.is_found;
}

bool has_text(struct world *w, const char *text)
{
    return has_bytes(w, bytes_of_str(text));
}

#include "kind_sync.h"

#include <base/coded.h>

#include <assert.h>

enum { ROUND_MS = 1000, ROUND_DEADLINE_MS = 10000, CATALOGUE_MS = 5, RETRY_MS = 50 };
enum { NAMES_MAX = 128 }; /* to fix in one round, and to shrink */

static void mark_fresh(struct task *t)
{
    t->has_fresh_kinds = true;
}

void kind_sync_init(struct kind_sync *s, struct catalogue_sync *catalogue_sync)
{
    struct gathers *g = catalogue_sync->gathers;
    *s = (struct kind_sync){.gathers = g,
                            .catalogue_sync = catalogue_sync,
                            .asks = {.turn = g->turn, .shards = g->shards}};
    waiters_init(&s->waiters, g->tasks,
                 CODED(coupon_kinds_timed_out,
                       "shard 0, which has the kinds of coupon, has not answered in time"),
                 mark_fresh);
}

void kind_sync_close(struct kind_sync *s)
{
    assert(!waiters_any(&s->waiters));
    coupon_kinds_close(&s->kinds);
    asks_close(&s->asks);
    buf_free(&s->content);
}

/* --- waiting requests --- */

void kind_sync_await(struct kind_sync *s, struct task *t, const struct request *q)
{
    waiters_add(&s->waiters, t, q, s->n_rounds + 1);
}

void kind_sync_begin(struct kind_sync *s, const struct task *t)
{
    s->kinds.is_fresh = t->has_fresh_kinds;
    s->kinds.is_trial = t->type == REQUEST_ADJUST_TRIAL || t->type == REQUEST_ENROL_TRIAL;
    s->kinds.must_wait = false;
}

enum error_code kind_sync_want_grants(struct kind_sync *s, struct error *err)
{
    s->kinds.must_wait |= !s->kinds.is_fresh;
    s->wants_grants |= s->kinds.must_wait;
    return error_set(err, ERR_CONFLICT,
                     "grant: grants need the name grant or member_grant for their event: free one "
                     "of them in the schema and the computed traits");
}

bool kind_sync_defer(struct kind_sync *s, struct task *t, const struct request *q)
{
    if (s->kinds.must_wait)
        kind_sync_await(s, t, q);
    return s->kinds.must_wait;
}

/* --- rounds --- */

static void ask(struct kind_sync *s, enum command_type type, const ProtobufCMessage *content,
                msec_t delay_ms)
{
    buf_reset(&s->content);
    generated_pack(content, &s->content);
    asks_add(&s->asks, 0, (struct command){.type = type, .content = buf_bytes(&s->content)},
             delay_ms);
}

static void ask_page(struct kind_sync *s, msec_t delay_ms)
{
    const Oneid__V1__CouponKindSync q = {GENERATED(coupon_kind_sync), .generation = s->generation,
                                         .after = s->after};
    ask(s, COMMAND_COUPON_KINDS, &q.base, delay_ms);
}

/* False: no kind needs a change. A request whose kind is left out here asks again. */
static bool ask_changes(struct kind_sync *s)
{
    char *fix[NAMES_MAX], *shrink[NAMES_MAX];
    Oneid__V1__CouponKindChange c = {GENERATED(coupon_kind_change), .fix = fix, .shrink = shrink};
    int32_t today = clock_day_of_ms(turn_cluster_ms(s->gathers->turn));
    const Oneid__V1__CouponKind *k;
    for (struct reader r = reader_of(buf_bytes(&s->kinds.to_fix));
         reader_left(&r) > 0 && c.n_fix < NAMES_MAX;) {
        if ((k = coupon_kinds_by_serial(&s->kinds, reader_u32(&r))) && !k->fixed)
            fix[c.n_fix++] = k->name;
    }
    buf_reset(&s->kinds.to_fix);
    for (uint32_t serial = 1;
         s->shrunk_day != today && serial <= s->kinds.last_serial && c.n_shrink < NAMES_MAX;
         serial++) {
        if ((k = coupon_kinds_by_serial(&s->kinds, serial)) &&
            coupon_kind_is_due_to_shrink(k, today))
            shrink[c.n_shrink++] = k->name;
    }
    if (c.n_shrink == 0 && s->kinds.n > 0)
        s->shrunk_day = today;
    if (c.n_fix + c.n_shrink == 0)
        return false;
    ask(s, COMMAND_COUPON_KIND_SET, &c.base, 0);
    return true;
}

static bool take_page(struct kind_sync *s, const struct reply *r)
{
    struct arena arena = {0};
    struct error err;
    const Oneid__V1__CouponKindChanges *page =
        generated_unpack(&oneid__v1__coupon_kind_changes__descriptor, r->rows, &arena, &err);
    bool ok = page != NULL;
    if (ok && page->from_start) {
        coupon_kinds_close(&s->kinds);
        s->shrunk_day = 0;
    }
    for (size_t i = 0; ok && i < page->n_kinds; i++)
        ok = coupon_kinds_put(&s->kinds, page->kinds[i]);
    if (ok) {
        s->generation = page->generation;
        s->after = page->after;
    } else if (page) { /* the copy contradicts shard 0, so the next round makes a new one */
        coupon_kinds_close(&s->kinds);
        s->after = 0;
    }
    if (ok && page->more)
        ask_page(s, 0);
    arena_close(&arena);
    return ok;
}

static void end_round(struct kind_sync *s, struct task *t, bool is_whole)
{
    s->round_ms = s->gathers->turn->now + (is_whole ? ROUND_MS : RETRY_MS);
    s->has_failed = !is_whole;
    s->wants_grants = s->wants_grants && waiters_any(&s->waiters);
    tasks_release(s->gathers->tasks, t);
    if (is_whole)
        waiters_start(&s->waiters, s->n_rounds);
}

static void go_on(void *owner, struct task *t)
{
    struct kind_sync *s = owner;
    if (s->asks.n_open > 0 && s->gathers->turn->now < t->deadline_ms)
        tasks_wake_at(s->gathers->tasks, t, min_i64(asks_flush(&s->asks), t->deadline_ms));
    else
        end_round(s, t, s->asks.n_open == 0);
}

/* A first kind brings the event of coupons into the catalogue, so the copy is never ahead of it. */
static bool take_reply(struct kind_sync *s, const struct reply *r)
{
    enum command_type asked = s->asks.all[0].command.type;
    if (r->status == REPLY_ERROR)
        return false;
    if (r->catalogue > schemas_version(s->gathers->schemas)) {
        catalogue_sync_note(s->catalogue_sync, 0, r->catalogue);
        ask_page(s, CATALOGUE_MS);
    } else if (asked == COMMAND_COUPON_KINDS) {
        return take_page(s, r);
    } else {
        ask_page(s, 0);
    }
    return true;
}

static void on_reply(void *owner, struct task *t, shard_id shard, uint32_t call,
                     const struct reply *reply)
{
    struct kind_sync *s = owner;
    if (asks_take(&s->asks, shard, call, reply) && !take_reply(s, reply))
        end_round(s, t, false);
    else
        go_on(s, t);
}

msec_t kind_sync_wake_ms(const struct kind_sync *s)
{
    bool is_awaited = waiters_any(&s->waiters);
    bool has_kinds = s->kinds.n > 0 || schemas_current(s->gathers->schemas)->coupons;
    if ((!is_awaited && !has_kinds) || !s->gathers->map_cache->has_map ||
        tasks_find(s->gathers->tasks, s->task))
        return TIMERS_NEVER;
    return is_awaited && !s->has_failed ? 0 : s->round_ms;
}

void kind_sync_tick(struct kind_sync *s)
{
    static const struct task_kind ROUND = {.reply = on_reply, .tick = go_on};
    struct gathers *g = s->gathers;
    if (kind_sync_wake_ms(s) > g->turn->now)
        return;
    struct task *t = tasks_take(g->tasks, &ROUND, s, ROUND_DEADLINE_MS);
    if (!t)
        return;
    s->n_rounds++;
    s->task = task_ref(t, 0);
    s->asks.task = t;
    asks_reset(&s->asks, 1);
    if (s->wants_grants && !schemas_current(g->schemas)->grants)
        asks_add(&s->asks, 0, (struct command){.type = COMMAND_GRANT_EVENT}, 0);
    else if (!ask_changes(s))
        ask_page(s, 0);
    go_on(s, t);
}

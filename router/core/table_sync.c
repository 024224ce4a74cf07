#include "table_sync.h"

#include <base/arena_must.h>
#include <base/coded.h>
#include <proto/table_rows.h>

#include <assert.h>

enum { ROUND_MS = 1000, PATIENCE_MS = 2000, ROUND_DEADLINE_MS = 60000, RETRY_MS = 100 };

static void mark_fresh(struct task *t)
{
    t->has_fresh_rows = true;
}

void table_sync_init(struct table_sync *s, const struct kind_sync *kind_sync)
{
    struct gathers *g = kind_sync->gathers;
    *s = (struct table_sync){
        .gathers = g, .kind_sync = kind_sync, .asks = {.turn = g->turn, .shards = g->shards}};
    const char *timeout =
        CODED(table_copy_timed_out,
              "the router is still fetching the tables that rules or coupons test; send "
              "the event again");
    waiters_init(&s->singles, g->tasks, timeout, mark_fresh);
    waiters_init(&s->importing, g->tasks, timeout, mark_fresh);
}

static bool is_awaited(const struct table_sync *s)
{
    return waiters_any(&s->singles) || waiters_any(&s->importing);
}

void table_sync_close(struct table_sync *s)
{
    assert(!is_awaited(s));
    lookup_draft_abandon(s->draft);
    judged_rows_close(&s->rows);
    asks_close(&s->asks);
    buf_free(&s->content);
}

/* --- events --- */

static uint32_t import_of(const struct request *q)
{
    return request_has_event(q->type) ? q->event->import : 0;
}

static bool may_wait(const struct table_sync *s, const struct task *t, uint32_t import)
{
    return !t->has_fresh_rows && !s->is_silent && (import || !s->is_long);
}

static bool is_new_import(const struct table_sync *s, uint32_t import)
{
    for (size_t i = 0; import && i < TABLE_SYNC_IMPORTS; i++) {
        if (s->imports[i] == import)
            return false;
    }
    return import != 0;
}

/* The rows of one import are judged alike, so only its first ones wait. */
void table_sync_begin(struct table_sync *s, const struct task *t, const struct request *q)
{
    struct judged_rows *r = &s->rows;
    r->lacks_column = r->lacks_value = r->is_unsure = false;
    if (r->n_held == 0)
        return;
    const uint32_t import = import_of(q);
    if (t->has_fresh_rows && is_new_import(s, import))
        s->imports[s->n_imports++ % TABLE_SYNC_IMPORTS] = import;
    r->doubts_all = may_wait(s, t, import) && is_new_import(s, import);
    r->doubts_missing = may_wait(s, t, import) && import == 0;
}

bool table_sync_defer(struct table_sync *s, struct task *t, const struct request *q)
{
    if (!s->rows.is_unsure || !may_wait(s, t, import_of(q)))
        return false;
    waiters_add(import_of(q) ? &s->importing : &s->singles, t, q, s->n_rounds + 1);
    return true;
}

/* --- rounds --- */

static void ask_page(struct table_sync *s)
{
    struct arena arena = {0};
    Oneid__V1__TableSync q = {GENERATED(table_sync), .after = s->after, .n_only = s->n_asked,
                              .generation = s->generation, .begun = s->begun};
    Oneid__V1__TableSync__Column *only = arena_must(&arena, s->n_asked * sizeof *only);
    q.only = arena_must(&arena, s->n_asked * sizeof *q.only);
    for (size_t i = 0; i < s->n_asked; i++) {
        oneid__v1__table_sync__column__init(&only[i]);
        only[i].table = s->rows.columns[i].table;
        only[i].column = s->rows.columns[i].column;
        q.only[i] = &only[i];
    }
    buf_reset(&s->content);
    generated_pack(&q.base, &s->content);
    arena_close(&arena);
    asks_add(&s->asks, 0,
             (struct command){.type = COMMAND_TABLE_CHANGES, .content = buf_bytes(&s->content)}, 0);
    s->silent_ms = s->gathers->turn->now + PATIENCE_MS;
}

static void start_over(struct table_sync *s)
{
    lookup_draft_abandon(s->draft);
    s->draft = lookup_draft_open(NULL);
    s->after = s->begun = 0;
}

static void seal(struct table_sync *s)
{
    lookup_release(s->rows.copy);
    s->rows.copy = lookup_draft_seal(s->draft, s->after);
    s->rows.n_held = s->n_asked;
    s->n_copies++;
    s->draft = NULL;
}

static bool take_page(struct table_sync *s, const Oneid__V1__TableChanges *page)
{
    struct error err;
    if (page->from_start)
        start_over(s);
    if (!s->draft && page->n_rows > 0)
        s->draft = lookup_draft_open(s->rows.copy);
    if (table_changes_apply(s->draft, page->rows, page->n_rows, &err) != ERR_OK) {
        start_over(s);
        return false;
    }
    s->generation = page->generation;
    s->after = page->after;
    s->begun = page->begun;
    if (page->after < page->version)
        ask_page(s);
    else if (s->draft)
        seal(s);
    return true;
}

static void start_waiters(struct table_sync *s, uint64_t round)
{
    waiters_start(&s->singles, s->is_silent || s->is_long ? UINT64_MAX : round);
    waiters_start(&s->importing, s->is_silent ? UINT64_MAX : round);
}

static void end_round(struct table_sync *s, struct task *t, bool is_whole)
{
    s->round_ms = s->gathers->turn->now + (is_whole ? ROUND_MS : RETRY_MS);
    s->is_silent = !is_whole;
    s->is_long = false;
    tasks_release(s->gathers->tasks, t);
    start_waiters(s, s->n_rounds);
}

static void go_on(void *owner, struct task *t)
{
    struct table_sync *s = owner;
    const msec_t now = s->gathers->turn->now;
    if (s->asks.n_open == 0 || now >= t->deadline_ms) {
        end_round(s, t, s->asks.n_open == 0);
        return;
    }
    s->is_silent |= now >= s->silent_ms;
    s->is_long = now >= s->long_ms;
    start_waiters(s, 0);
    const msec_t limit_ms = s->is_silent ? t->deadline_ms : s->is_long ? s->silent_ms : s->long_ms;
    tasks_wake_at(s->gathers->tasks, t,
                  min_i64(asks_flush(&s->asks), min_i64(limit_ms, t->deadline_ms)));
}

static bool take_reply(struct table_sync *s, const struct reply *r)
{
    struct arena arena = {0};
    struct error err;
    const Oneid__V1__TableChanges *page =
        r->status == REPLY_ERROR
            ? NULL
            : generated_unpack(&oneid__v1__table_changes__descriptor, r->rows, &arena, &err);
    s->is_silent = !page || !take_page(s, page);
    arena_close(&arena);
    return !s->is_silent;
}

static void on_reply(void *owner, struct task *t, shard_id shard, uint32_t call,
                     const struct reply *reply)
{
    struct table_sync *s = owner;
    if (asks_take(&s->asks, shard, call, reply) && !take_reply(s, reply))
        end_round(s, t, false);
    else
        go_on(s, t);
}

static void want(void *ctx, const struct schema_column *c)
{
    (void)judged_rows_want(ctx, c);
}

/* Fetches columns before an event needs them, so that they are there when shard 0 is not. */
static void want_ahead(struct table_sync *s, const struct schema *schema)
{
    const struct coupon_kinds *kinds = &s->kind_sync->kinds;
    if (s->seen_schema == schemas_number(s->gathers->schemas) &&
        s->seen_kinds == s->kind_sync->after)
        return;
    s->seen_schema = schemas_number(s->gathers->schemas);
    s->seen_kinds = s->kind_sync->after;
    judged_rows_want_schema(&s->rows, schema);
    for (uint32_t serial = 1; serial <= kinds->last_serial; serial++) {
        const Oneid__V1__CouponKind *k = coupon_kinds_at(kinds, serial);
        if (k)
            coupon_kind_columns(k, schema, want, &s->rows);
    }
}

msec_t table_sync_wake_ms(const struct table_sync *s)
{
    if (s->rows.n_columns == 0 || !s->gathers->map_cache->has_map ||
        tasks_find(s->gathers->tasks, s->task))
        return TIMERS_NEVER;
    return is_awaited(s) ? 0 : s->round_ms;
}

void table_sync_tick(struct table_sync *s)
{
    static const struct task_kind ROUND = {.reply = on_reply, .tick = go_on};
    struct gathers *g = s->gathers;
    const struct schema *schema = schemas_current(g->schemas);
    if (schema->has_copied_tables && g->schemas->catalogue)
        want_ahead(s, schema);
    if (table_sync_wake_ms(s) > g->turn->now)
        return;
    struct task *t = tasks_take(g->tasks, &ROUND, s, ROUND_DEADLINE_MS);
    if (!t)
        return;
    if (s->n_asked < s->rows.n_columns) {
        s->n_asked = s->rows.n_columns;
        start_over(s);
    }
    s->n_rounds++;
    s->long_ms = g->turn->now + PATIENCE_MS;
    s->task = task_ref(t, 0);
    s->asks.task = t;
    asks_reset(&s->asks, 1);
    ask_page(s);
    go_on(s, t);
}

#include "undo_job.h"

#include <proto/imports.h>

#include <assert.h>

enum {
    LEFT_AGAIN_MS = 200,
    FAILED_AGAIN_MS = 5000,
    PAGE_ROWS = 1024 /* that a node looks at, on its loop */
};

static struct sagas *sagas_of(const struct undo_job *j)
{
    return j->relinks.sagas;
}

static void stop(struct undo_job *j)
{
    tasks_release(sagas_of(j)->tasks, j->task);
    j->task = NULL;
    asks_close(&j->asks);
    arena_close(&j->memory);
    buf_free(&j->packed);
}

/* --- steps --- */

static void begin_left(struct undo_job *j)
{
    j->step = UNDO_LEFT;
    j->shard = 0;
    j->cursor = 0;
    j->page = (struct reply){0};
    asks_reset(&j->asks, sagas_of(j)->map_cache->map.n_shards);
    for (shard_id i = 0; i < j->asks.n_shards; i++)
        asks_add(&j->asks, i, (struct command){.type = COMMAND_UNDO_LEFT, .import = j->import}, 0);
}

/* These return false for a reply that they cannot read. */

static bool on_entry(struct undo_job *j, const struct reply *r)
{
    struct error err;
    arena_reset(&j->memory);
    const Oneid__V1__ImportList *list =
        generated_unpack(&oneid__v1__import_list__descriptor, r->content, &j->memory, &err);
    if (!list || list->n_imports != 1)
        return false;
    j->began_ms = list->imports[0]->began_ms;
    begin_left(j);
    return true;
}

static bool on_left(struct undo_job *j, shard_id shard, const struct reply *r)
{
    if (r->status == REPLY_STALE)
        catalogue_sync_note(sagas_of(j)->catalogue_sync, shard, r->catalogue);
    if (r->status == REPLY_STALE || r->population > 0)
        asks_add(&j->asks, shard, j->asks.all[shard].command, LEFT_AGAIN_MS);
    if (j->asks.n_open == 0)
        j->step = UNDO_RELINKS;
    return true;
}

static bool on_page(struct undo_job *j, const struct reply *r)
{
    struct reply *copy;
    size_t n;
    assert(j->page.n_refusals == 0);
    buf_reset(&j->packed);
    arena_reset(&j->memory);
    reply_encode(r, &j->packed);
    if (reply_decode(buf_bytes(&j->packed), 1, &j->memory, &copy, &n, NULL) != ERR_OK)
        return false;
    j->page = *copy;
    j->cursor = r->cursor;
    if (r->cursor == 0)
        j->shard++;
    return true;
}

static void relink(struct undo_job *j)
{
    while (j->page.n_refusals > 0 && relinks_add(&j->relinks, j->page.refusals)) {
        j->page.refusals++;
        j->page.n_refusals--;
    }
    if (j->page.n_refusals > 0 || j->asks.n_open > 0)
        return;
    if (j->shard < j->asks.n_shards) {
        struct command c = {
            .type = COMMAND_RELINKS, .ts = j->began_ms, .cursor = j->cursor, .limit = PAGE_ROWS};
        asks_add(&j->asks, j->shard, c, 0);
    } else if (relinks_are_done(&j->relinks)) {
        struct command c = {.type = COMMAND_IMPORT_UNDO, .import = j->import, .forever = true};
        j->step = UNDO_OVER;
        asks_add(&j->asks, 0, c, 0);
    }
}

/* @log undo_over: This router has ended the undo of an import. */
static bool on_over(struct undo_job *j)
{
    log_event(sagas_of(j)->turn->o.log, LOG_LEVEL_INFO, "undo_over", "import=%u", j->import);
    if (j->wanted == j->import)
        j->wanted = 0;
    return true;
}

static bool take_reply(struct undo_job *j, shard_id shard, const struct reply *r)
{
    if (r->status != REPLY_OK && !(r->status == REPLY_STALE && j->step == UNDO_LEFT))
        return false;
    switch (j->step) {
    case UNDO_ENTRY:
        return on_entry(j, r);
    case UNDO_LEFT:
        return on_left(j, shard, r);
    case UNDO_RELINKS:
        return on_page(j, r);
    case UNDO_OVER:
        break;
    }
    return on_over(j);
}

/* --- the task. undo_job_tick sends its commands. --- */

/* @log undo_stalled: A shard has refused a step of an undo. The router repeats it every 5 s.
 * Action: Run `oneidctl check`. */
static void on_reply(void *owner, struct task *t, shard_id shard, uint32_t call,
                     const struct reply *reply)
{
    struct undo_job *j = owner;
    (void)t;
    if (!asks_take(&j->asks, shard, call, reply))
        return;
    if (!take_reply(j, shard, reply)) {
        log_event(sagas_of(j)->turn->o.log, LOG_LEVEL_WARN, "undo_stalled",
                  "import=%u shard=%u code=%s action=\"run oneidctl check\"", j->import, shard,
                  error_name(reply->error ? reply->error : ERR_MALFORMED));
        asks_add(&j->asks, shard, j->asks.all[shard].command, FAILED_AGAIN_MS);
    } else if (j->step == UNDO_OVER) {
        stop(j);
    }
}

static void on_tick(void *owner, struct task *t)
{
    (void)owner, (void)t;
}

static void on_layout(void *owner, struct task *t)
{
    struct undo_job *j = owner;
    (void)t;
    if (j->step == UNDO_LEFT || j->step == UNDO_RELINKS)
        begin_left(j);
}

static void begin(struct undo_job *j)
{
    static const struct task_kind KIND = {
        .reply = on_reply, .tick = on_tick, .follow_layout = on_layout};
    struct sagas *s = sagas_of(j);
    j->task = tasks_take(s->tasks, &KIND, j, 0);
    if (!j->task)
        return;
    j->import = j->wanted;
    j->step = UNDO_ENTRY;
    j->asks = (struct asks){.turn = s->turn, .shards = s->shards, .task = j->task};
    asks_reset(&j->asks, 1);
    asks_add(&j->asks, 0, (struct command){.type = COMMAND_IMPORTS, .import = j->import}, 0);
}

void undo_job_note(struct undo_job *j, uint32_t import)
{
    j->wanted = import <= IMPORT_ID_MAX ? import : 0;
}

void undo_job_tick(struct undo_job *j)
{
    if (j->task && j->import != j->wanted)
        stop(j);
    if (!j->task)
        relinks_drop(&j->relinks);
    if (!j->task && j->wanted != 0 && schemas_are_served(sagas_of(j)->schemas))
        begin(j);
    if (!j->task)
        return;
    msec_t wake_ms = relinks_tick(&j->relinks); /* makes room */
    if (j->step == UNDO_RELINKS)
        relink(j);
    wake_ms = min_i64(wake_ms, relinks_tick(&j->relinks));
    tasks_wake_at(sagas_of(j)->tasks, j->task, min_i64(wake_ms, asks_flush(&j->asks)));
}

void undo_job_close(struct undo_job *j)
{
    relinks_close(&j->relinks);
    asks_close(&j->asks);
    arena_close(&j->memory);
    buf_free(&j->packed);
}

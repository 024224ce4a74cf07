#include "imports.h"

#include "asks.h"
#include "undo_preview.h"

#include <proto/imports.h>

#include <stdlib.h>

enum {
    WORK_MS = 1000,    /* of a preview's request; and the longest wait for a shard's progress */
    PAGE_PEOPLE = 128, /* a node tries them on its loop */
    SCRATCH_MAX = 64 << 20
};

enum step { STEP_CATALOGUE, STEP_BEGIN, STEP_LIST, STEP_END, STEP_PAGES, STEP_LEFT };

struct asking {
    struct gathers *g;
    struct task *task;
    enum step step;
    struct asks asks;
    msec_t until_ms; /* PAGES: no page is asked for after this. LEFT: it answers then */
    uint32_t import;
    uint32_t rules; /* of a preview without an import: those of the switch */
    uint64_t token;
    bool is_restricted;
    struct buf sender, cursor;
    struct buf told; /* the ImportEntry of BEGIN or END */
    struct buf list; /* the answer's ImportList */
    uint64_t count;  /* END: rows. LEFT: people */
    struct undo_preview preview;
    struct arena scratch; /* of one step */
    struct error err;
};

/* --- ending. Each step returns whether the task goes on. --- */

static bool fail(struct asking *a)
{
    struct error err = a->err;
    tasks_fail(a->g->tasks, a->task, err.code, err.msg);
    return false;
}

static bool refuse(struct asking *a, enum error_code code, const char *text)
{
    (void)error_set(&a->err, code, "%s", text);
    return fail(a);
}

static bool end(struct asking *a, struct response resp)
{
    tasks_end(a->g->tasks, a->task, &resp);
    return false;
}

static bool end_with_list(struct asking *a)
{
    return end(a, (struct response){.rows = buf_bytes(&a->list),
                                    .count = a->count,
                                    .partial = a->asks.n_open > 0});
}

static bool ask_shard_0(struct asking *a, enum step step, struct command c)
{
    a->step = step;
    asks_reset(&a->asks, 1);
    asks_add(&a->asks, 0, c, 0);
    return true;
}

/* --- all shards --- */

static void begin_round(struct asking *a, enum step step)
{
    msec_t now = a->g->turn->now;
    a->step = step;
    a->until_ms = min_i64(now + WORK_MS, now + (a->task->deadline_ms - now) / 2);
    asks_reset(&a->asks, a->g->map_cache->map.n_shards);
}

static void ask_page(struct asking *a, shard_id shard)
{
    struct command c = {.type = COMMAND_UNDO_PREVIEW,
                        .import = a->import,
                        .rules = a->import ? 0 : a->rules,
                        .cursor = a->preview.places[shard] - 1,
                        .limit = PAGE_PEOPLE};
    if (a->preview.places[shard] != 0)
        asks_add(&a->asks, shard, c, 0);
}

static bool end_pages(struct asking *a)
{
    buf_reset(&a->cursor);
    undo_preview_cursor(&a->preview, &a->cursor);
    return end(a, (struct response){.rows = buf_bytes(&a->preview.figures),
                                    .cursor = buf_bytes(&a->cursor)});
}

static bool begin_pages(struct asking *a)
{
    begin_round(a, STEP_PAGES);
    /* A request that has waited long may be a client's copy, whose answer nobody reads. */
    a->until_ms = min_i64(a->until_ms, a->task->began_us / 1000 + WORK_MS);
    if (undo_preview_open(&a->preview, a->import, a->asks.n_shards, buf_bytes(&a->cursor),
                          &a->scratch, &a->err) != ERR_OK)
        return fail(a);
    for (shard_id i = 0; i < a->asks.n_shards; i++)
        ask_page(a, i);
    return a->asks.n_open > 0 || end_pages(a);
}

static bool on_page(struct asking *a, shard_id shard, const struct reply *r)
{
    if (undo_preview_add(&a->preview, shard, r, &a->scratch, &a->err) != ERR_OK)
        return fail(a);
    if (a->g->turn->now < a->until_ms)
        ask_page(a, shard);
    return a->asks.n_open > 0 || end_pages(a);
}

static bool begin_left(struct asking *a)
{
    begin_round(a, STEP_LEFT);
    a->count = 0;
    for (shard_id i = 0; i < a->asks.n_shards; i++)
        asks_add(&a->asks, i, (struct command){.type = COMMAND_UNDO_LEFT, .import = a->import}, 0);
    return true;
}

static bool on_left(struct asking *a, const struct reply *r)
{
    a->count += r->population;
    return a->asks.n_open > 0 || end_with_list(a);
}

/* --- shard 0 --- */

static bool refuse_unknown(struct asking *a)
{
    return refuse(a, ERR_NOT_FOUND,
                  CODED(import_not_listed, "no such import: see oneidctl imports"));
}

static bool is_own(const struct asking *a, const Oneid__V1__ImportEntry *e)
{
    return bytes_equal(bytes_of_binary(e->sender), buf_bytes(&a->sender));
}

static bool on_entry(struct asking *a, const Oneid__V1__ImportEntry *e)
{
    if (a->task->type == REQUEST_IMPORT_END && !is_own(a, e))
        return refuse(a, ERR_DENIED, "only the sender of an import may end it");
    if (a->task->type == REQUEST_IMPORT_END)
        return ask_shard_0(a, STEP_END,
                           (struct command){.type = COMMAND_IMPORT_END,
                                            .import = a->import,
                                            .content = buf_bytes(&a->told)});
    if (a->task->type == REQUEST_UNDO_PROGRESS)
        return e->state == ONEID__V1__IMPORT_STATE__IMPORT_STATE_UNDOING ? begin_left(a)
                                                                         : end_with_list(a);
    if (e->state == ONEID__V1__IMPORT_STATE__IMPORT_STATE_OPEN)
        return begin_pages(a);
    return e->undone_ms
               ? refuse(a, ERR_UNDONE,
                        CODED(import_already_undone, "the import was undone already"))
               : refuse(a, ERR_TOO_OLD, "the import is closed, and can no longer be undone");
}

static bool on_list(struct asking *a, const struct reply *r)
{
    Oneid__V1__ImportList *list =
        generated_unpack(&oneid__v1__import_list__descriptor, r->content, &a->scratch, &a->err);
    size_t n = 0;
    if (!list)
        return fail(a);
    for (size_t i = 0; i < list->n_imports; i++) {
        if (!a->is_restricted || is_own(a, list->imports[i]))
            list->imports[n++] = list->imports[i];
    }
    list->n_imports = n;
    generated_pack(&list->base, &a->list);
    if (a->import != 0 && n == 0)
        return refuse_unknown(a);
    return a->task->type == REQUEST_IMPORTS ? end_with_list(a) : on_entry(a, list->imports[0]);
}

static bool on_begun(struct asking *a, const struct reply *r)
{
    Oneid__V1__ImportEntry *e =
        generated_unpack(&oneid__v1__import_entry__descriptor, r->content, &a->scratch, &a->err);
    if (!e)
        return fail(a);
    Oneid__V1__ImportList list = {GENERATED(import_list), .n_imports = 1, .imports = &e};
    generated_pack(&list.base, &a->list);
    return end(a, (struct response){.rows = buf_bytes(&a->list), .import = e->id});
}

static bool learn(struct asking *a, struct bytes content)
{
    struct schemas *schemas = a->g->schemas;
    struct catalogue *next = NULL;
    if (catalogue_decode(content, schemas_current(schemas), schemas->catalogue, &next, &a->err) !=
        ERR_OK)
        return false;
    schemas_learn(schemas, next);
    catalogue_drop(next);
    return true;
}

static bool on_catalogue(struct asking *a, const struct reply *r)
{
    if (r->content.len > 0 && !learn(a, r->content))
        return fail(a);
    const struct catalogue *c = a->g->schemas->catalogue;
    if (a->task->type == REQUEST_UNDO_PREVIEW && a->import == 0)
        return begin_pages(a);
    if (a->task->type != REQUEST_IMPORT_BEGIN)
        return ask_shard_0(a, STEP_LIST,
                           (struct command){.type = COMMAND_IMPORTS, .import = a->import});
    struct command begin = {.type = COMMAND_IMPORT_BEGIN,
                            .cursor = a->token,
                            .limit = c->schema->config->import_undo_days,
                            .content = buf_bytes(&a->told)};
    return begin.limit ? ask_shard_0(a, STEP_BEGIN, begin) : end_with_list(a);
}

static bool take_reply(struct asking *a, shard_id shard, const struct reply *r)
{
    if (r->status != REPLY_OK && !(r->status == REPLY_STALE && a->step == STEP_LEFT)) {
        (void)error_set(&a->err, r->status == REPLY_ERROR ? r->error : ERR_INTERNAL, "%.*s",
                        (int)r->text.len, r->text.len ? (const char *)r->text.data : "");
        return fail(a);
    }
    switch (a->step) {
    case STEP_CATALOGUE:
        return on_catalogue(a, r);
    case STEP_BEGIN:
        return on_begun(a, r);
    case STEP_LIST:
        return on_list(a, r);
    case STEP_PAGES:
        return on_page(a, shard, r);
    case STEP_LEFT:
        return on_left(a, r);
    case STEP_END:
        break;
    }
    return end(a, (struct response){.import = a->import, .count = a->count});
}

/* --- the task --- */

static msec_t end_ms(const struct asking *a)
{
    return a->step == STEP_LEFT ? a->until_ms : a->task->deadline_ms - GATHER_MARGIN_MS;
}

static void flush(struct asking *a)
{
    arena_reset(&a->scratch);
    tasks_wake_at(a->g->tasks, a->task, min_i64(asks_flush(&a->asks), end_ms(a)));
}

/* The router names the sender; of the client's entry only its own parts count. */
static bool take_entry(struct asking *a, struct bytes packed)
{
    const Oneid__V1__ImportEntry *e =
        generated_unpack(&oneid__v1__import_entry__descriptor, packed, &a->scratch, &a->err);
    if (!e || e->file.len > IMPORT_TEXT_MAX || !bytes_is_utf8(bytes_of_binary(e->file)))
        return refuse(a, ERR_INVALID,
                      "the import's description is malformed; its file needs a name of at most 256 "
                      "bytes of UTF-8");
    Oneid__V1__ImportEntry told = {GENERATED(import_entry),
                                   .sender = binary_of_bytes(buf_bytes(&a->sender)),
                                   .file = e->file, .rows = e->rows, .is_complete = e->is_complete};
    generated_pack(&told.base, &a->told);
    a->count = a->task->type == REQUEST_IMPORT_END ? e->rows : 0;
    return true;
}

static void on_start(void *owner, struct task *t, const struct request *q)
{
    struct gathers *g = owner;
    struct router_key_name key = {0};
    struct asking *a = t->state = malloc(sizeof *a);
    if (!a) {
        tasks_fail(g->tasks, t, ERR_NOMEM, NULL);
        return;
    }
    *a = (struct asking){.g = g,
                         .task = t,
                         .asks = {.turn = g->turn, .shards = g->shards, .task = t},
                         .import = q->import,
                         .rules = q->rules,
                         .token = q->fingerprint,
                         .is_restricted = gate_grant(g->tasks->gate, t->caller) != NULL};
    arena_init(&a->scratch, SCRATCH_MAX);
    g->turn->o.ports->name_key(g->turn->o.ctx, &t->caller->who, &key);
    struct bytes sender = bytes_of_str(t->caller->who.source ? t->caller->who.source : key.name);
    buf_put(&a->sender, sender.data, sender.len);
    buf_put(&a->cursor, q->cursor.data, q->cursor.len);
    struct command fetch = {.type = COMMAND_SEGMENTS, .catalogue = schemas_version(g->schemas)};
    if (take_entry(a, q->change) && ask_shard_0(a, STEP_CATALOGUE, fetch))
        flush(a);
}

static void on_reply(void *owner, struct task *t, shard_id shard, uint32_t call,
                     const struct reply *reply)
{
    struct asking *a = t->state;
    (void)owner;
    if (!asks_take(&a->asks, shard, call, reply) || take_reply(a, shard, reply))
        flush(a);
}

static void on_tick(void *owner, struct task *t)
{
    struct asking *a = t->state;
    (void)owner;
    if (a->g->turn->now < end_ms(a))
        flush(a);
    else if (a->step == STEP_LEFT)
        (void)end_with_list(a);
    else
        (void)refuse(
            a, ERR_TIMEOUT,
            a->step == STEP_PAGES
                ? CODED(preview_needs_all_shards,
                        "not every shard answered, and a preview needs all")
                : CODED(imports_unavailable, "shard 0, which lists the imports, does not answer"));
}

static void on_layout(void *owner, struct task *t)
{
    struct asking *a = t->state;
    (void)owner;
    if ((a->step == STEP_PAGES && begin_pages(a)) || (a->step == STEP_LEFT && begin_left(a)))
        flush(a);
}

static void on_free(void *state)
{
    struct asking *a = state;
    if (!a)
        return;
    asks_close(&a->asks);
    undo_preview_close(&a->preview);
    buf_free(&a->sender);
    buf_free(&a->cursor);
    buf_free(&a->told);
    buf_free(&a->list);
    arena_close(&a->scratch);
    free(a);
}

const struct task_kind IMPORTS_KIND = {.start = on_start,
                                       .reply = on_reply,
                                       .tick = on_tick,
                                       .free = on_free,
                                       .follow_layout = on_layout};

#include "sent_rows.h"

#include "asks.h"

#include <proto/sent_row.h>

#include <assert.h>
#include <stdlib.h>

enum { ARENA_MAX = 32 << 20 };

struct dealing {
    struct gathers *g;
    struct task *task;
    struct asks asks;
    struct arena arena;
    const Oneid__V1__SentRequest *in;
    /* By name. */
    shard_id shards[SENT_NAMES_MAX];
    bool is_answered[SENT_NAMES_MAX];
    ProtobufCBinaryData rows[SENT_NAMES_MAX];
    Oneid__V1__SentOutcome outcomes[SENT_NAMES_MAX];
    uint64_t revisions[SENT_NAMES_MAX];
};

static void fail(struct dealing *d, enum error_code code, const char *text)
{
    tasks_fail(d->g->tasks, d->task, code, text);
}

static msec_t end_ms(const struct dealing *d)
{
    return d->task->deadline_ms - GATHER_MARGIN_MS;
}

static void go_on(struct dealing *d)
{
    struct buf packed = {0};
    if (d->asks.n_open > 0) {
        tasks_wake_at(d->g->tasks, d->task, min_i64(asks_flush(&d->asks), end_ms(d)));
        return;
    }
    Oneid__V1__SentAnswer all = {GENERATED(sent_answer), .rows = d->rows, .outcomes = d->outcomes,
                                 .revisions = d->revisions};
    if (d->in->verb == SENT_VERB(GET))
        all.n_rows = d->in->n_ids;
    else
        all.n_outcomes = all.n_revisions = d->in->n_ids;
    generated_pack(&all.base, &packed);
    tasks_end(d->g->tasks, d->task, &(struct response){.rows = buf_bytes(&packed)});
    buf_free(&packed);
}

/* Asks for the shard's open names. False: no memory. */
static bool ask_shard(struct dealing *d, shard_id shard)
{
    uint64_t ids[SENT_NAMES_MAX];
    uint32_t checks[SENT_NAMES_MAX];
    ProtobufCBinaryData puts[SENT_NAMES_MAX];
    Oneid__V1__SentRequest part = *d->in;
    bool has_puts = part.verb == SENT_VERB(PUT);
    size_t n = 0;
    for (size_t i = 0; i < d->in->n_ids; i++) {
        if (d->is_answered[i] || d->shards[i] != shard)
            continue;
        if (has_puts)
            puts[n] = d->in->puts[i];
        ids[n] = d->in->ids[i];
        checks[n++] = d->in->checks[i];
    }
    part.ids = ids;
    part.checks = checks;
    part.puts = puts;
    part.n_ids = part.n_checks = n;
    part.n_puts = has_puts ? n : 0;
    uint8_t *data = arena_alloc(&d->arena, protobuf_c_message_get_packed_size(&part.base));
    if (!data)
        return false;
    struct command c = {.type =
                            sent_verb_writes(part.verb) ? COMMAND_SENT_WRITE : COMMAND_SENT_READ,
                        .content = bytes_of(data, protobuf_c_message_pack(&part.base, data))};
    asks_add(&d->asks, shard, c, 0);
    return true;
}

static void ask_shards(void *owner, struct task *t)
{
    struct dealing *d = t->state;
    const struct cluster_map *map = &((const struct gathers *)owner)->map_cache->map;
    assert(d->in->n_ids <= SENT_NAMES_MAX); /* sent_request_decode has checked it */
    asks_reset(&d->asks, map->n_shards);
    for (size_t i = 0; i < d->in->n_ids; i++)
        d->shards[i] = map->shard_of_slot[sent_slot_of(d->in->ids[i])];
    bool has_memory = d->in->n_ids > 0 || ask_shard(d, 0);
    for (size_t i = 0; i < d->in->n_ids && has_memory; i++) {
        if (!d->is_answered[i] && d->asks.all[d->shards[i]].call == 0)
            has_memory = ask_shard(d, d->shards[i]);
    }
    if (has_memory)
        go_on(d);
    else
        fail(d, ERR_NOMEM, NULL);
}

static void on_start(void *owner, struct task *t, const struct request *q)
{
    struct gathers *g = owner;
    struct dealing *d = t->state = malloc(sizeof *d);
    if (!d) {
        tasks_fail(g->tasks, t, ERR_NOMEM, NULL);
        return;
    }
    *d = (struct dealing){
        .g = g, .task = t, .asks = {.turn = g->turn, .shards = g->shards, .task = t}};
    arena_init(&d->arena, ARENA_MAX);
    d->in = sent_request_decode(q->change, &d->arena);
    if (!d->in)
        fail(d, ERR_INVALID, "the request on sent rows is malformed; see sent_rows.proto");
    else
        ask_shards(owner, t);
}

static enum error_code take_answers(struct dealing *d, shard_id shard, struct bytes content,
                                    struct error *err)
{
    const Oneid__V1__SentAnswer *got =
        generated_unpack(&oneid__v1__sent_answer__descriptor, content, &d->arena, err);
    if (!got)
        return err->code;
    for (size_t i = 0, k = 0; i < d->in->n_ids; i++) {
        if (d->is_answered[i] || d->shards[i] != shard)
            continue;
        if (k < got->n_rows) {
            d->rows[i] = got->rows[k];
        } else if (k < got->n_outcomes && k < got->n_revisions) {
            d->outcomes[i] = got->outcomes[k];
            d->revisions[i] = got->revisions[k];
        } else {
            return error_set(err, ERR_INTERNAL, "a shard's answer lacks some sent rows");
        }
        d->is_answered[i] = true;
        k++;
    }
    return ERR_OK;
}

static void on_reply(void *owner, struct task *t, shard_id shard, uint32_t call,
                     const struct reply *r)
{
    struct dealing *d = t->state;
    struct error err;
    (void)owner;
    if (!asks_take(&d->asks, shard, call, r)) {
        go_on(d);
    } else if (r->status != REPLY_OK) {
        (void)error_set(&err, r->status == REPLY_ERROR ? r->error : ERR_INTERNAL, "%.*s",
                        (int)r->text.len, r->text.len ? (const char *)r->text.data : "");
        fail(d, err.code, err.msg);
    } else if (d->in->verb != SENT_VERB(GET) && d->in->verb != SENT_VERB(PUT)) {
        tasks_end(d->g->tasks, t, &(struct response){.rows = r->content});
    } else if (take_answers(d, shard, r->content, &err) != ERR_OK) {
        fail(d, err.code, err.msg);
    } else {
        go_on(d);
    }
}

static void on_tick(void *owner, struct task *t)
{
    struct dealing *d = t->state;
    (void)owner;
    if (d->g->turn->now < end_ms(d))
        go_on(d);
    else
        fail(d, ERR_TIMEOUT, "a shard has not answered for its sent rows");
}

static void on_free(void *state)
{
    struct dealing *d = state;
    if (!d)
        return;
    asks_close(&d->asks);
    arena_close(&d->arena);
    free(d);
}

const struct task_kind SENT_ROWS_KIND = {.start = on_start,
                                         .reply = on_reply,
                                         .tick = on_tick,
                                         .free = on_free,
                                         .follow_layout = ask_shards};

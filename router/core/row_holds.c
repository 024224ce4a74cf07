#include "row_holds.h"

#include "asks.h"

#include <proto/row_hold.h>

#include <assert.h>
#include <stdlib.h>

/* Once the answer has this size, further shards' puts count as deferred. */
enum { ANSWER_BYTES = 4 << 20, ARENA_MAX = 32 << 20 };

struct putting {
    struct gathers *g;
    struct task *task;
    struct asks asks;
    struct arena arena;
    const Oneid__V1__RowHoldPuts *in;
    size_t answer_bytes;
    Oneid__V1__RowHoldAnswer deferred;
    /* By put. */
    shard_id shards[ROW_HOLD_PUTS_MAX];
    Oneid__V1__RowHoldAnswer *answers[ROW_HOLD_PUTS_MAX]; /* NULL: it is open */
};

static void fail(struct putting *p, enum error_code code, const char *text)
{
    tasks_fail(p->g->tasks, p->task, code, text);
}

static msec_t end_ms(const struct putting *p)
{
    return p->task->deadline_ms - GATHER_MARGIN_MS;
}

static void go_on(struct putting *p)
{
    struct buf rows = {0};
    if (p->asks.n_open > 0) {
        tasks_wake_at(p->g->tasks, p->task, min_i64(asks_flush(&p->asks), end_ms(p)));
        return;
    }
    for (size_t i = 0; i < p->in->n_puts; i++)
        assert(p->answers[i]); /* the sender matches them by position */
    Oneid__V1__RowHoldAnswers all = {GENERATED(row_hold_answers), .n_answers = p->in->n_puts,
                                     .answers = p->answers};
    generated_pack(&all.base, &rows);
    tasks_end(p->g->tasks, p->task, &(struct response){.rows = buf_bytes(&rows)});
    buf_free(&rows);
}

/* False: no memory. */
static bool ask_shard(struct putting *p, shard_id shard)
{
    ProtobufCBinaryData own[ROW_HOLD_PUTS_MAX];
    Oneid__V1__RowHoldPuts part = {GENERATED(row_hold_puts), .puts = own};
    for (size_t i = 0; i < p->in->n_puts; i++) {
        if (!p->answers[i] && p->shards[i] == shard)
            own[part.n_puts++] = p->in->puts[i];
    }
    uint8_t *data = arena_alloc(&p->arena, protobuf_c_message_get_packed_size(&part.base));
    if (!data)
        return false;
    struct bytes content = bytes_of(data, protobuf_c_message_pack(&part.base, data));
    asks_add(&p->asks, shard, (struct command){.type = COMMAND_ROW_HOLDS, .content = content}, 0);
    return true;
}

static void ask_shards(void *owner, struct task *t)
{
    struct putting *p = t->state;
    const struct cluster_map *map = &((const struct gathers *)owner)->map_cache->map;
    asks_reset(&p->asks, map->n_shards);
    for (size_t i = 0; i < p->in->n_puts; i++)
        p->shards[i] = map->shard_of_slot[row_hold_slot(p->in->ids[i])];
    for (size_t i = 0; i < p->in->n_puts; i++) {
        if (!p->answers[i] && p->asks.all[p->shards[i]].call == 0 && !ask_shard(p, p->shards[i])) {
            fail(p, ERR_NOMEM, NULL);
            return;
        }
    }
    go_on(p);
}

static void on_start(void *owner, struct task *t, const struct request *q)
{
    struct gathers *g = owner;
    struct error err;
    struct putting *p = t->state = malloc(sizeof *p);
    if (!p) {
        tasks_fail(g->tasks, t, ERR_NOMEM, NULL);
        return;
    }
    *p = (struct putting){.g = g,
                          .task = t,
                          .asks = {.turn = g->turn, .shards = g->shards, .task = t},
                          .deferred = {GENERATED(row_hold_answer)}};
    arena_init(&p->arena, ARENA_MAX);
    p->in = generated_unpack(&oneid__v1__row_hold_puts__descriptor, q->change, &p->arena, &err);
    if (!p->in || p->in->n_puts == 0 || p->in->n_puts > ROW_HOLD_PUTS_MAX ||
        p->in->n_ids != p->in->n_puts)
        fail(p, ERR_INVALID, "rows to hold: expected 1 to 256 puts, each with its id");
    else
        ask_shards(owner, t);
}

static enum error_code take_reply(struct putting *p, shard_id shard, const struct reply *r,
                                  struct error *err)
{
    const Oneid__V1__RowHoldAnswers *got = NULL;
    if (r->status != REPLY_OK)
        return error_set(err, r->status == REPLY_ERROR ? r->error : ERR_INTERNAL, "%.*s",
                         (int)r->text.len, r->text.len ? (const char *)r->text.data : "");
    if (p->answer_bytes < ANSWER_BYTES) {
        p->answer_bytes += r->content.len;
        got =
            generated_unpack(&oneid__v1__row_hold_answers__descriptor, r->content, &p->arena, err);
        if (!got)
            return err->code;
    }
    for (size_t i = 0, k = 0; i < p->in->n_puts; i++) {
        if (!p->answers[i] && p->shards[i] == shard)
            p->answers[i] = got && k < got->n_answers ? got->answers[k++] : &p->deferred;
    }
    return ERR_OK;
}

static void on_reply(void *owner, struct task *t, shard_id shard, uint32_t call,
                     const struct reply *reply)
{
    struct putting *p = t->state;
    struct error err;
    (void)owner;
    if (asks_take(&p->asks, shard, call, reply) && take_reply(p, shard, reply, &err) != ERR_OK)
        fail(p, err.code, err.msg);
    else
        go_on(p);
}

static void on_tick(void *owner, struct task *t)
{
    struct putting *p = t->state;
    (void)owner;
    if (p->g->turn->now < end_ms(p))
        go_on(p);
    else
        fail(p, ERR_TIMEOUT, "a shard has not answered for the rows that it holds");
}

static void on_free(void *state)
{
    struct putting *p = state;
    if (!p)
        return;
    asks_close(&p->asks);
    arena_close(&p->arena);
    free(p);
}

const struct task_kind ROW_HOLDS_KIND = {.start = on_start,
                                         .reply = on_reply,
                                         .tick = on_tick,
                                         .free = on_free,
                                         .follow_layout = ask_shards};

#include "answers.h"

#include <stdlib.h>

enum {
    ANSWERS_BYTES = 1024, /* the first buffer */
    REPLY_BYTES = 1 << 20 /* this much leaves before the turn ends */
};

struct client_message *answers_expect(const struct router_client *from, const struct envelope *e)
{
    struct client_message *c = malloc(sizeof *c);
    if (c)
        *c = (struct client_message){.from = *from,
                                     .request_id = e->request_id,
                                     .client_ms = e->epoch <= INT64_MAX ? (msec_t)e->epoch : 0,
                                     .shard = CLUSTER_SHARDS_MAX,
                                     .is_lone = e->items == 1,
                                     .open = e->items};
    return c;
}

void answers_refuse(struct answers *a, const struct router_client *to, uint64_t request_id,
                    enum error_code code, const char *text)
{
    struct buf out = {0};
    metric_bump(&a->turn->figures.refused, 1);
    (void)envelope_begin(&out);
    wire_error_encode(code, text, &out);
    envelope_finish(&out, 0, &(struct envelope){.type = MESSAGE_ERROR, .request_id = request_id});
    a->turn->o.ports->send_client(a->turn->o.ctx, to->connection, buf_bytes(&out));
    buf_free(&out);
}

static void send_answers(struct answers *a, struct client_message *c)
{
    const struct router_options *o = &a->turn->o;
    struct envelope e = {.type = MESSAGE_CLIENT_REPLY,
                         .epoch = *a->map_epoch,
                         .request_id = c->request_id,
                         .items = c->n_out};
    envelope_finish(&c->out, 0, &e);
    if (!c->is_gone && o->ports->is_allowed(o->ctx, &c->from))
        o->ports->send_client(o->ctx, c->from.connection, buf_bytes(&c->out));
    else if (!c->is_gone)
        answers_refuse(a, &c->from, c->request_id, ERR_DENIED, "the key is not allowed any more");
    buf_free(&c->out);
    c->n_out = 0;
}

static void mark_dirty(struct answers *a, struct client_message *c)
{
    if (c->is_dirty)
        return;
    c->is_dirty = true;
    c->next_dirty = a->dirty;
    a->dirty = c;
}

void answers_abandon(struct answers *a, struct client_message *c, uint32_t n)
{
    c->is_gone = true;
    c->open -= n;
    mark_dirty(a, c);
}

static bool wants_hint(const struct client_message *c, enum request_type type)
{
    return c->is_lone && (type == REQUEST_RESOLVE || type == REQUEST_PROFILE) &&
           c->shard < CLUSTER_SHARDS_MAX;
}

size_t answers_add(struct answers *a, struct client_message *c, enum request_type type,
                   const struct response *resp)
{
    if (type < REQUEST_TYPE_END && (size_t)resp->code < ERROR_CODES)
        metric_bump(&a->turn->figures.requests[type][resp->code], 1);
    mark_dirty(a, c);
    if (c->n_out == 0) {
        (void)buf_reserve(&c->out, ANSWERS_BYTES);
        (void)envelope_begin(&c->out);
        if (a->hints && wants_hint(c, type))
            hints_put(a->hints, c->shard, &c->out);
    }
    size_t before = c->out.len;
    response_encode(resp, &c->out);
    size_t size = c->out.len - before;
    c->n_out++;
    c->open--;
    if (c->out.len >= REPLY_BYTES)
        send_answers(a, c);
    return size;
}

void answers_flush(struct answers *a)
{
    while (a->dirty) {
        struct client_message *c = a->dirty;
        a->dirty = c->next_dirty;
        c->is_dirty = false;
        if (c->n_out > 0)
            send_answers(a, c);
        if (c->open == 0)
            free(c);
    }
}

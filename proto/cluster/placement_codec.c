#include "placement_internal.h"

/* Form, little-endian:
 *   u8 version | u8 op, then
 *   SEED    varint length, an encoded map
 *   BEGIN   u8 kind, + 128 if planned | varint node | varint other | varint length, endpoint
 *           | varint last task (REBALANCE, and with steps) | varint replicas (RESHAPE)
 *           | varint rate | varint length, steps (with steps)
 *   CANCEL  varint task
 *   SETTLE  varint shard | varint changed
 *   READ    nothing
 *   RESTORE as SEED
 *   SPLIT   varint changed | varint founder
 *   SPLIT_END varint id | varint index */
enum { CHANGE_VERSION = 1, KIND_PLANNED = 128 };

static void put_request(const struct node_task_spec *q, struct buf *out)
{
    buf_put_u8(out, (uint8_t)(q->kind + (q->is_planned ? KIND_PLANNED : 0)));
    buf_put_varint(out, q->node);
    buf_put_varint(out, q->other);
    buf_put_bytes(out, q->listen);
    if (q->kind == NODE_TASK_REBALANCE || node_task_has_steps(q))
        buf_put_varint(out, q->last_task);
    if (q->kind == NODE_TASK_RESHAPE)
        buf_put_varint(out, q->n_replicas);
    if (!node_task_has_steps(q))
        return;
    buf_put_varint(out, q->rate_kb);
    buf_put_bytes(out, q->steps);
}

void map_change_encode(const struct map_change *c, struct buf *out)
{
    buf_put_u8(out, CHANGE_VERSION);
    buf_put_u8(out, (uint8_t)c->op);
    switch (c->op) {
    case MAP_CHANGE_SEED:
    case MAP_CHANGE_RESTORE:
        buf_put_bytes(out, c->map);
        return;
    case MAP_CHANGE_BEGIN:
        put_request(&c->request, out);
        return;
    case MAP_CHANGE_CANCEL:
        buf_put_varint(out, c->task);
        return;
    case MAP_CHANGE_SETTLE:
        buf_put_varint(out, c->shard);
        buf_put_varint(out, c->changed);
        return;
    case MAP_CHANGE_SPLIT:
        buf_put_varint(out, c->changed);
        buf_put_varint(out, c->founder);
        return;
    case MAP_CHANGE_SPLIT_END:
        buf_put_varint(out, c->end.id);
        buf_put_varint(out, c->end.index);
        return;
    case MAP_CHANGE_READ:
        return;
    }
}

uint64_t number_up_to(struct reader *r, uint64_t max)
{
    uint64_t v = reader_varint(r);
    r->ok = r->ok && v <= max;
    return r->ok ? v : 0;
}

static void read_request(struct reader *r, struct node_task_spec *q)
{
    uint8_t marked = reader_u8(r), kind = marked % KIND_PLANNED;
    q->is_planned = marked >= KIND_PLANNED;
    r->ok = r->ok && kind >= NODE_TASK_ADD && kind < NODE_TASK_KINDS;
    q->kind = (enum node_task_kind)kind;
    q->node = (node_id)number_up_to(r, UINT16_MAX);
    q->other = (node_id)number_up_to(r, UINT16_MAX);
    q->listen = reader_bytes(r);
    if (q->kind == NODE_TASK_REBALANCE || node_task_has_steps(q))
        q->last_task = (uint32_t)number_up_to(r, UINT32_MAX);
    if (q->kind == NODE_TASK_RESHAPE)
        q->n_replicas = (uint8_t)number_up_to(r, UINT8_MAX);
    if (!node_task_has_steps(q))
        return;
    q->rate_kb = (uint32_t)number_up_to(r, UINT32_MAX);
    q->steps = reader_bytes(r);
}

static void read_body(struct reader *r, struct map_change *out)
{
    switch (out->op) {
    case MAP_CHANGE_SEED:
    case MAP_CHANGE_RESTORE:
        out->map = reader_bytes(r);
        return;
    case MAP_CHANGE_BEGIN:
        read_request(r, &out->request);
        return;
    case MAP_CHANGE_CANCEL:
        out->task = (uint32_t)number_up_to(r, UINT32_MAX);
        return;
    case MAP_CHANGE_SETTLE:
        out->shard = (shard_id)number_up_to(r, CLUSTER_SHARDS_MAX - 1);
        out->changed = reader_varint(r);
        return;
    case MAP_CHANGE_SPLIT:
        out->changed = reader_varint(r);
        out->founder = reader_varint(r);
        return;
    case MAP_CHANGE_SPLIT_END:
        out->end.id = reader_varint(r);
        out->end.index = reader_varint(r);
        return;
    case MAP_CHANGE_READ:
        return;
    }
    r->ok = false;
}

enum error_code map_change_decode(struct bytes b, struct map_change *out, struct error *err)
{
    struct reader r = reader_of(b);
    uint8_t version = reader_u8(&r), op = reader_u8(&r);
    *out = (struct map_change){.op = (enum map_change_op)op};
    if (!r.ok || version != CHANGE_VERSION)
        return error_set(err, ERR_MALFORMED, "not a change of the cluster map");
    read_body(&r, out);
    if (!r.ok)
        return error_set(err, ERR_MALFORMED, "change of the cluster map: bad or cut short (op %u)",
                         op);
    if (reader_left(&r) != 0)
        return error_set(err, ERR_MALFORMED, "change of the cluster map: %zu bytes too many",
                         reader_left(&r));
    return ERR_OK;
}

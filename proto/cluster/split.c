#include <cluster/split.h>

#include "placement_internal.h"

#include <assert.h>

/* --- steps --- */

void map_step_encode(const struct map_step *s, struct buf *out)
{
    buf_put_varint(out, s->shard);
    buf_put_varint(out, s->parent);
    buf_put_varint(out, s->border);
    buf_put_varint(out, s->n_nodes);
    for (size_t i = 0; i < s->n_nodes; i++)
        buf_put_varint(out, s->nodes[i]);
}

bool map_step_decode(struct reader *r, struct map_step *out)
{
    *out = (struct map_step){0};
    out->shard = (shard_id)number_up_to(r, CLUSTER_SHARDS_MAX - 1);
    out->parent = (shard_id)number_up_to(r, CLUSTER_SHARDS_MAX - 1);
    out->border = (slot_id)number_up_to(r, SLOT_COUNT - 1);
    out->n_nodes = (uint8_t)number_up_to(r, CLUSTER_REPLICAS_MAX);
    for (size_t i = 0; i < out->n_nodes; i++) {
        out->nodes[i] = (node_id)number_up_to(r, UINT16_MAX);
        r->ok = r->ok && out->nodes[i] && !plan_is_among(out->nodes, i, out->nodes[i]);
    }
    r->ok = r->ok && out->n_nodes > 0;
    return r->ok;
}

static void give_slots(shard_id *shard_of_slot, const struct map_step *s)
{
    for (size_t slot = s->border; slot < SLOT_COUNT && shard_of_slot[slot] == s->parent; slot++)
        shard_of_slot[slot] = s->shard;
}

enum error_code split_check_list(const struct cluster_map *m, struct error *err)
{
    shard_id owners[SLOT_COUNT];
    memcpy(owners, m->shard_of_slot, sizeof owners);
    for (size_t i = 0; i < m->splits.n; i++) {
        const struct map_step *s = &m->splits.list[i];
        if (s->shard != m->n_shards + i)
            return error_set(err, ERR_INVALID, "expected %zu as the next shard's number, found %u",
                             m->n_shards + i, s->shard);
        if (s->border == 0 || owners[s->border] != s->parent || owners[s->border - 1] != s->parent)
            return error_set(err, ERR_INVALID, "slot %u does not lie inside shard %u", s->border,
                             s->parent);
        for (size_t k = 0; k < s->n_nodes; k++) {
            if (!cluster_map_node(m, s->nodes[k]))
                return error_set(err, ERR_NOT_FOUND, "the cluster has no node %u", s->nodes[k]);
        }
        give_slots(owners, s);
    }
    return ERR_OK;
}

/* --- attempts --- */

bool split_is_due(const struct cluster_map *m)
{
    if (m->splits.n == 0 || m->splits.id || epoch_number(m->epoch) == GENERATION_EPOCHS)
        return false;
    for (size_t i = 0; i < m->n_shards; i++) {
        if (m->shards[i].is_moving)
            return false;
    }
    return true;
}

bool split_is_cancelled(const struct cluster_map *m)
{
    const struct node_task *t = cluster_map_task(m, m->splits.task);
    return !t || t->state != NODE_TASK_RUNNING;
}

static void start_moving(struct cluster_map *m, shard_id shard)
{
    m->shards[shard].is_moving = true;
    m->shards[shard].task = m->splits.task;
    m->shards[shard].changed = m->epoch;
}

bool split_begin(struct cluster_map *m, uint64_t epoch, uint64_t founder)
{
    if (epoch != m->epoch || !founder || !split_is_due(m))
        return false;
    const struct map_step *step = &m->splits.list[0];
    struct map_shard *child = &m->shards[step->shard];
    assert(step->shard == m->n_shards);
    m->splits.id = ++m->epoch;
    m->splits.founder = founder;
    child->n_replicas = child->n_holders = step->n_nodes;
    for (size_t i = 0; i < step->n_nodes; i++)
        child->holders[i] =
            (struct map_replica){.node = step->nodes[i], .since = epoch_number(m->epoch)};
    child->origin = (struct map_origin){.split = m->splits.id, .parent = step->parent};
    start_moving(m, step->shard);
    return true;
}

void split_keep_first(struct map_splits *s, uint16_t n)
{
    assert(n <= s->n);
    assert(n > 0 || s->id == 0); /* the attempt under way keeps its step */
    memset(&s->list[n], 0, (size_t)(s->n - n) * sizeof s->list[0]);
    s->n = n;
    if (n == 0)
        s->task = s->n_failed = 0;
}

void split_assume_forked(struct cluster_map *m)
{
    struct map_splits *s = &m->splits;
    assert(s->n > 0 && s->list[0].shard == m->n_shards); /* shard numbers have no holes */
    give_slots(m->shard_of_slot, &s->list[0]);
    assert(m->shard_of_slot[s->list[0].border] == s->list[0].shard);
    assert(m->shard_of_slot[s->list[0].border - 1] == s->list[0].parent);
    m->n_shards++;
    s->id = s->founder = 0;
    s->n_failed = 0;
    memmove(&s->list[0], &s->list[1], (size_t)(s->n - 1) * sizeof s->list[0]);
    split_keep_first(s, (uint16_t)(s->n - 1));
}

static void record_fork(struct cluster_map *m, uint64_t index)
{
    const struct map_step *step = split_under_way(m);
    m->shards[step->shard].origin.index = index;
    start_moving(m, step->parent);
    start_moving(m, step->shard);
    split_assume_forked(m);
}

static void record_void(struct cluster_map *m)
{
    struct map_splits *s = &m->splits;
    memset(&m->shards[m->n_shards], 0, sizeof m->shards[0]);
    s->id = s->founder = 0;
    if (++s->n_failed < SPLIT_ATTEMPTS && !split_is_cancelled(m))
        return;
    for (size_t i = 0; i < m->n_tasks; i++) {
        if (m->tasks[i].id == s->task)
            m->tasks[i].state = NODE_TASK_CANCELLING;
    }
    split_keep_first(s, 0);
}

bool split_finish(struct cluster_map *m, struct split_end end, msec_t now_ms)
{
    if (!end.id || end.id != m->splits.id || epoch_number(m->epoch) == GENERATION_EPOCHS)
        return false;
    m->epoch++;
    if (end.index)
        record_fork(m, end.index);
    else
        record_void(m);
    plan_end_tasks(m, now_ms < 1 ? 1 : now_ms);
    return true;
}

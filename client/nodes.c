/* The cluster map and node tasks (admin.h). */
#include "client.h"

#include <cluster/placement.h>

#include <stdlib.h>
#include <string.h>

/* --- the map --- */

static struct oneid_map_node *node_of(struct oneid_map_node *nodes, size_t n, uint16_t id)
{
    for (size_t i = 0; i < n; i++) {
        if (nodes[i].node == id)
            return &nodes[i];
    }
    return NULL;
}

static void count_replicas(const struct cluster_map *m, struct oneid_map_node *nodes)
{
    for (size_t s = 0; s < m->n_shards; s++) {
        const struct map_shard *shard = &m->shards[s];
        for (size_t i = 0; i < shard->n_holders; i++) {
            struct oneid_map_node *n = node_of(nodes, m->n_nodes, shard->holders[i].node);
            if (!n)
                continue;
            n->replicas += i < shard->n_replicas;
            n->leaving += i >= shard->n_replicas;
            n->leads += i == 0;
        }
    }
}

static const struct oneid_map_node *const *nodes_of(struct builder *b, const struct cluster_map *m)
{
    struct oneid_map_node *to = builder_array(b, m->n_nodes, sizeof *to);
    for (size_t i = 0; to && i < m->n_nodes; i++) {
        const struct map_node *from = &m->nodes[i];
        to[i] = (struct oneid_map_node){.node = from->id,
                                        .state = (enum oneid_node_state)from->state,
                                        .endpoint = builder_text(b, bytes_of_str(from->listen))};
    }
    if (to)
        count_replicas(m, to);
    return POINTERS_TO(b, to, m->n_nodes);
}

static const struct oneid_task *const *tasks_of(struct builder *b, const struct cluster_map *m)
{
    struct oneid_task *to = builder_array(b, m->n_tasks, sizeof *to);
    for (size_t i = 0; to && i < m->n_tasks; i++) {
        const struct node_task *from = &m->tasks[i];
        to[i] = (struct oneid_task){.id = from->id,
                                    .kind = (enum oneid_task_kind)from->kind,
                                    .state = (enum oneid_task_state)from->state,
                                    .node = from->node,
                                    .other = from->other,
                                    .n_shards = from->n_shards,
                                    .left = (uint32_t)cluster_map_task_left(m, from->id),
                                    .began_ms = from->began_ms,
                                    .ended_ms = from->ended_ms,
                                    .rate_kb = from->rate_kb,
                                    .shards_before = from->shards_before,
                                    .shards_after = from->shards_after,
                                    .replicas_before = from->replicas_before,
                                    .replicas_after = from->replicas_after};
    }
    return POINTERS_TO(b, to, m->n_tasks);
}

static const struct oneid_holder *const *holders_of(struct builder *b, const struct map_shard *s)
{
    struct oneid_holder *to = builder_array(b, s->n_holders, sizeof *to);
    for (size_t i = 0; to && i < s->n_holders; i++)
        to[i] = (struct oneid_holder){s->holders[i].node, i < s->n_replicas,
                                      s->holders[i].settled != 0};
    return POINTERS_TO(b, to, s->n_holders);
}

/* A RESHAPE may change a shard again, when it splits it. */
static uint32_t count_new(const struct cluster_map *m, const struct map_shard *s)
{
    const struct node_task *t = cluster_map_task(m, s->task);
    uint32_t since = t && t->since ? t->since : epoch_number(s->changed), n = 0;
    for (size_t i = 0; s->task && i < s->n_replicas; i++)
        n += s->holders[i].since >= since;
    return n;
}

static struct oneid_placement placement_of(struct builder *b, const struct cluster_map *m,
                                           shard_id shard)
{
    const struct map_shard *from = &m->shards[shard];
    return (struct oneid_placement){.shard = shard,
                                    .moving = from->is_moving,
                                    .task = from->task,
                                    .holders = holders_of(b, from),
                                    .n_holders = from->n_holders,
                                    .is_child = from->origin.split != 0,
                                    .parent = from->origin.parent,
                                    .n_new = count_new(m, from)};
}

static const struct oneid_placement *const *shards_of(struct builder *b,
                                                      const struct cluster_map *m)
{
    struct oneid_placement *to = builder_array(b, m->n_shards, sizeof *to);
    for (shard_id i = 0; to && i < m->n_shards; i++)
        to[i] = placement_of(b, m, i);
    for (uint32_t slot = 0; to && slot < SLOT_COUNT; slot++) {
        if (to[m->shard_of_slot[slot]].n_slots++ == 0)
            to[m->shard_of_slot[slot]].first_slot = slot;
    }
    return POINTERS_TO(b, to, m->n_shards);
}

static const struct oneid_step *const *splits_of(struct builder *b, const struct map_splits *s)
{
    struct oneid_step *to = builder_array(b, s->n, sizeof *to);
    for (size_t i = 0; to && i < s->n; i++) {
        const struct map_step *from = &s->list[i];
        to[i] = (struct oneid_step){
            from->shard, from->parent, from->border,
            builder_copy(b, from->nodes, from->n_nodes, sizeof from->nodes[0]), from->n_nodes};
    }
    return POINTERS_TO(b, to, s->n);
}

static const struct oneid_placement *child_of(struct builder *b, const struct cluster_map *m)
{
    if (!split_under_way(m))
        return NULL;
    struct oneid_placement to = placement_of(b, m, m->n_shards);
    return builder_copy(b, &to, 1, sizeof to);
}

static const struct oneid_map *map_of(struct builder *b, const struct cluster_map *m)
{
    struct oneid_map to = {.epoch = m->epoch,
                           .n_replicas = m->n_replicas,
                           .nodes = nodes_of(b, m),
                           .n_nodes = m->n_nodes,
                           .tasks = tasks_of(b, m),
                           .n_tasks = m->n_tasks,
                           .shards = shards_of(b, m),
                           .n_shards = m->n_shards,
                           .splits = splits_of(b, &m->splits),
                           .n_splits = m->splits.n,
                           .child = child_of(b, m),
                           .failed_attempts = m->splits.n_failed};
    return builder_copy(b, &to, 1, sizeof to);
}

static enum error_code read_map(struct oneid_result *out, const struct response *r,
                                struct arena *scratch)
{
    (void)scratch;
    struct cluster_map *m = malloc(sizeof *m);
    if (!m)
        return ERR_NOMEM;
    enum error_code rc =
        cluster_map_decode_to_show(r->whole_map.len ? r->whole_map : r->map, m, NULL);
    if (rc == ERR_OK)
        out->nodes.map = map_of(&out->memory, m);
    out->nodes.task = r->task;
    free(m);
    return rc;
}

static const struct result_type MAP = {PART_MAP, read_map};

struct oneid_call *oneid_nodes(struct oneid_client *c, bool known, uint32_t deadline_ms)
{
    struct step s = {.request = {.type = REQUEST_NODES, .stale_ok = known}, .type = &MAP};
    return client_start(c, NULL, &s, deadline_ms);
}

const struct oneid_map *oneid_result_map(const struct oneid_result *r)
{
    return result_has(r, PART_MAP) ? r->nodes.map : NULL;
}

/* --- tasks --- */

static struct oneid_call *change(struct oneid_client *c, struct input *in,
                                 const struct map_change *p, uint32_t deadline_ms)
{
    struct buf encoded = {0};
    map_change_encode(p, &encoded);
    struct step s = {.request = {.type = REQUEST_NODE_TASK, .change = buf_bytes(&encoded)},
                     .type = &MAP};
    struct oneid_call *call = client_start(c, in, &s, deadline_ms);
    buf_free(&encoded);
    return call;
}

static struct oneid_call *begin(struct oneid_client *c, enum node_task_kind kind, uint16_t node,
                                uint16_t other, const char *endpoint, uint32_t deadline_ms)
{
    struct map_change p = {
        .op = MAP_CHANGE_BEGIN,
        .request = {.kind = kind, .node = node, .other = other, .listen = bytes_of_str(endpoint)}};
    return change(c, NULL, &p, deadline_ms);
}

struct oneid_call *oneid_node_add(struct oneid_client *c, uint16_t node, const char *endpoint,
                                  uint32_t deadline_ms)
{
    return begin(c, NODE_TASK_ADD, node, 0, endpoint, deadline_ms);
}

struct oneid_call *oneid_node_drain(struct oneid_client *c, uint16_t node, uint32_t deadline_ms)
{
    return begin(c, NODE_TASK_DRAIN, node, 0, NULL, deadline_ms);
}

struct oneid_call *oneid_node_remove(struct oneid_client *c, uint16_t node, uint32_t deadline_ms)
{
    return begin(c, NODE_TASK_REMOVE, node, 0, NULL, deadline_ms);
}

struct oneid_call *oneid_node_replace(struct oneid_client *c, uint16_t node, uint16_t other,
                                      const char *endpoint, uint32_t deadline_ms)
{
    return begin(c, NODE_TASK_REPLACE, node, other, endpoint, deadline_ms);
}

struct oneid_call *oneid_rebalance(struct oneid_client *c, uint32_t last_task, uint32_t deadline_ms)
{
    struct map_change p = {.op = MAP_CHANGE_BEGIN,
                           .request = {.kind = NODE_TASK_REBALANCE, .last_task = last_task}};
    return change(c, NULL, &p, deadline_ms);
}

static bool put_step(const struct oneid_step *s, struct buf *out)
{
    if (!s || !s->nodes || s->n_nodes > CLUSTER_REPLICAS_MAX || s->border >= SLOT_COUNT)
        return false;
    struct map_step step = {s->shard, s->parent, (slot_id)s->border, (uint8_t)s->n_nodes, {0}};
    memcpy(step.nodes, s->nodes, s->n_nodes * sizeof s->nodes[0]);
    map_step_encode(&step, out);
    return true;
}

static void put_plan(struct input *in, const struct oneid_task_plan *plan, struct buf *steps)
{
    if (plan->kind < ONEID_TASK_ADD || plan->kind > ONEID_TASK_RESHAPE)
        input_refuse(in, "plan.kind", "is no kind of task");
    if (plan->n_replicas > CLUSTER_REPLICAS_MAX)
        input_refuse(in, "plan.n_replicas", "expected 1, 3 or 5");
    bool ok = plan->n_steps <= CLUSTER_SHARDS_MAX && (plan->steps || plan->n_steps == 0);
    for (size_t i = 0; ok && i < plan->n_steps; i++)
        ok = put_step(plan->steps[i], steps);
    if (!ok)
        input_refuse(in, "plan.steps",
                     "expected at most 1024, each with its nodes and a slot below 16384");
}

struct oneid_call *oneid_task_begin(struct oneid_client *c, const struct oneid_task_plan *plan,
                                    uint32_t deadline_ms)
{
    struct input in = {0};
    struct oneid_task_plan p = {0};
    struct buf steps = {0};
    input_sized(&in, "plan", plan, SIZE_THROUGH(struct oneid_task_plan, n_steps), &p, sizeof p);
    put_plan(&in, &p, &steps);
    struct map_change begin = {.op = MAP_CHANGE_BEGIN,
                               .request = {.kind = (enum node_task_kind)p.kind,
                                           .node = p.node,
                                           .other = p.other,
                                           .listen = bytes_of_str(p.endpoint),
                                           .last_task = p.last_task,
                                           .is_planned = true,
                                           .rate_kb = p.rate_kb,
                                           .steps = buf_bytes(&steps),
                                           .n_replicas = (uint8_t)p.n_replicas}};
    struct oneid_call *call = change(c, &in, &begin, deadline_ms);
    buf_free(&steps);
    return call;
}

struct oneid_call *oneid_node_cancel(struct oneid_client *c, uint32_t task, uint32_t deadline_ms)
{
    struct map_change p = {.op = MAP_CHANGE_CANCEL, .task = task};
    return change(c, NULL, &p, deadline_ms);
}

uint32_t oneid_result_task(const struct oneid_result *r)
{
    return result_has(r, PART_MAP) ? r->nodes.task : 0;
}

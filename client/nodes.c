/* The cluster map and node tasks (admin.h). */
#include "client.h"

#include <cluster/placement.h>

#include <stdlib.h>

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
                                    .ended_ms = from->ended_ms};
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

static const struct oneid_placement *const *shards_of(struct builder *b,
                                                      const struct cluster_map *m)
{
    struct oneid_placement *to = builder_array(b, m->n_shards, sizeof *to);
    for (size_t i = 0; to && i < m->n_shards; i++) {
        const struct map_shard *from = &m->shards[i];
        to[i] = (struct oneid_placement){.shard = (uint16_t)i,
                                         .moving = from->is_moving,
                                         .task = from->task,
                                         .holders = holders_of(b, from),
                                         .n_holders = from->n_holders};
    }
    return POINTERS_TO(b, to, m->n_shards);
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
                           .n_shards = m->n_shards};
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

static struct oneid_call *change(struct oneid_client *c, const struct map_change *p,
                                 uint32_t deadline_ms)
{
    struct buf encoded = {0};
    map_change_encode(p, &encoded);
    struct step s = {.request = {.type = REQUEST_NODE_TASK, .change = buf_bytes(&encoded)},
                     .type = &MAP};
    struct oneid_call *call = client_start(c, NULL, &s, deadline_ms);
    buf_free(&encoded);
    return call;
}

static struct oneid_call *begin(struct oneid_client *c, enum node_task_kind kind, uint16_t node,
                                uint16_t other, const char *endpoint, uint32_t deadline_ms)
{
    struct map_change p = {.op = MAP_CHANGE_BEGIN,
                           .request = {kind, node, other, bytes_of_str(endpoint), 0}};
    return change(c, &p, deadline_ms);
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
    return change(c, &p, deadline_ms);
}

struct oneid_call *oneid_node_cancel(struct oneid_client *c, uint32_t task, uint32_t deadline_ms)
{
    struct map_change p = {.op = MAP_CHANGE_CANCEL, .task = task};
    return change(c, &p, deadline_ms);
}

uint32_t oneid_result_task(const struct oneid_result *r)
{
    return result_has(r, PART_MAP) ? r->nodes.task : 0;
}

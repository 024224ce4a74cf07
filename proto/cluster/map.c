#include <cluster/map.h>

#include <base/hash.h>
#include <cluster/generation.h>

#include <stdio.h>
#include <string.h>

static void add_node(struct cluster_map *m, const struct cluster_node *of)
{
    size_t at = m->n_nodes++;
    for (; at > 0 && m->nodes[at - 1].id > of->id; at--)
        m->nodes[at] = m->nodes[at - 1];
    m->nodes[at] = (struct map_node){.id = of->id, .state = MAP_NODE_IN};
    (void)snprintf(m->nodes[at].listen, sizeof m->nodes[at].listen, "%s", of->listen);
}

void cluster_map_init(struct cluster_map *m, const struct cluster_config *c)
{
    memset(m, 0, sizeof *m);
    m->epoch = 1;
    m->cluster_id = hash64(bytes_of_str(c->name));
    m->n_shards = (uint16_t)c->n_shards;
    m->n_replicas = (uint8_t)c->n_replicas;
    for (uint32_t slot = 0; slot < SLOT_COUNT; slot++)
        m->shard_of_slot[slot] = (shard_id)(slot * c->n_shards / SLOT_COUNT);
    for (size_t i = 0; i < c->n_nodes; i++)
        add_node(m, &c->nodes[i]);
    for (uint32_t shard = 0; shard < c->n_shards; shard++) {
        struct map_shard *s = &m->shards[shard];
        s->n_replicas = s->n_holders = m->n_replicas;
        for (uint8_t i = 0; i < s->n_replicas; i++)
            s->holders[i] = (struct map_replica){.node = c->nodes[(shard + i) % c->n_nodes].id,
                                                 .settled = (uint8_t)(i + 1)};
    }
}

void cluster_map_restored(struct cluster_map *m, const struct cluster_config *c,
                          uint32_t generation)
{
    cluster_map_init(m, c);
    m->epoch += generation_start(generation);
}

size_t cluster_map_run_end(const struct cluster_map *m, size_t slot)
{
    enum { BLOCK = 128 };
    const shard_id *of = m->shard_of_slot;
    size_t end = slot + 1;
    while (end + BLOCK <= SLOT_COUNT && memcmp(&of[end - 1], &of[end], BLOCK * sizeof *of) == 0)
        end += BLOCK;
    while (end < SLOT_COUNT && of[end] == of[slot])
        end++;
    return end;
}

struct slot_range cluster_map_range(const struct cluster_map *m, shard_id shard)
{
    for (size_t slot = 0, end; slot < SLOT_COUNT; slot = end) {
        end = cluster_map_run_end(m, slot);
        if (m->shard_of_slot[slot] == shard)
            return (struct slot_range){.first = (slot_id)slot, .n = (uint16_t)(end - slot)};
    }
    return (struct slot_range){0};
}

const struct map_node *cluster_map_node(const struct cluster_map *m, node_id id)
{
    size_t low = 0, high = m->n_nodes;
    while (low < high) {
        size_t mid = (low + high) / 2;
        if (m->nodes[mid].id < id)
            low = mid + 1;
        else
            high = mid;
    }
    return low < m->n_nodes && m->nodes[low].id == id ? &m->nodes[low] : NULL;
}

const struct node_task *cluster_map_task(const struct cluster_map *m, uint32_t id)
{
    for (size_t i = 0; i < m->n_tasks; i++) {
        if (m->tasks[i].id == id)
            return &m->tasks[i];
    }
    return NULL;
}

static int find_holder(const struct map_shard *s, size_t n, node_id node)
{
    for (size_t i = 0; i < n; i++) {
        if (s->holders[i].node == node)
            return (int)i;
    }
    return -1;
}

int cluster_map_place(const struct cluster_map *m, shard_id shard, node_id node)
{
    return find_holder(&m->shards[shard], m->shards[shard].n_replicas, node);
}

const struct map_replica *cluster_map_holder(const struct cluster_map *m, shard_id shard,
                                             node_id node)
{
    const struct map_shard *s = &m->shards[shard];
    int at = find_holder(s, s->n_holders, node);
    return at < 0 ? NULL : &s->holders[at];
}

size_t cluster_map_task_left(const struct cluster_map *m, uint32_t task)
{
    size_t n = m->splits.task == task ? 2 * (size_t)m->splits.n : 0;
    for (size_t i = 0; i < m->n_shards; i++)
        n += m->shards[i].is_moving && m->shards[i].task == task;
    return n;
}

uint64_t cluster_map_digest(const struct cluster_map *m)
{
    struct buf b = {0};
    cluster_map_encode(m, &b);
    uint64_t digest = hash64(buf_bytes(&b));
    buf_free(&b);
    return digest;
}

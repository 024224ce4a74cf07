/* Warnings about shards that have grown large or have one replica, and replicas that share a zone.
 */
#include "health_internal.h"

#include <base/coded.h>
#include <health/amounts.h>

#include <stdio.h>

/* --- sizes --- */

/* A lost replica of this size is rebuilt in 20 minutes under load (docs/benchmarks.md). */
static const uint64_t REBUILD_BYTES = UINT64_C(16) << 30;
static const uint64_t SMALL_BYTES = 256 << 20; /* a disk that is short of this needs no split */
/* A state needs room for a fold, a copy and a child besides itself, each of its own size. */
enum { DISK_SHARE = 5 };

/* NULL: it is small enough for its node. */
/* The text closes the parenthesis, so that it is a whole clause. */
static const char *why_large(const struct oneid_node *n, const struct oneid_replica *r)
{
    uint64_t plain = r->disk_bytes + r->saved_bytes;
    if (n->state_bytes_max && plain > n->state_bytes_max / 2)
        return CODED(shard_over_map, "over half of map_gb)");
    plain -= r->table_bytes < plain ? r->table_bytes : plain; /* a split leaves them in place */
    if (n->disk_total && plain > n->disk_total / DISK_SHARE && plain > SMALL_BYTES)
        return CODED(shard_over_disk, "over a fifth of a disk)");
    if (n->memory_bytes && r->index_bytes > n->memory_bytes / 2)
        return CODED(shard_over_memory, "its index takes over half of a node's memory)");
    return plain > REBUILD_BYTES ? CODED(shard_slow_to_move, "slow to rebuild or move)") : NULL;
}

static bool is_to_split(const struct oneid_map *m, uint16_t shard)
{
    for (size_t i = 0; i < m->n_splits; i++) {
        if (m->splits[i]->parent == shard)
            return true;
    }
    return false;
}

/* True if it has warned. */
static bool warn_of_size(const struct cluster_status *v, const struct oneid_placement *p,
                         struct findings *f)
{
    char name[128];
    for (size_t i = 0; i < p->n_holders; i++) {
        const struct oneid_node *n = cluster_status_node(v, p->holders[i]->node);
        const struct oneid_replica *r = cluster_status_replica(n, p->shard);
        const char *why = r && !r->has_foreign_bytes ? why_large(n, r) : NULL;
        if (!why)
            continue;
        (void)snprintf(name, sizeof name, "%u (%s: %s", p->shard,
                       amount_bytes(r->disk_bytes + r->saved_bytes).text, why);
        warning_add(f, WARNING_SHARD_LARGE, bytes_of_str(name));
        return true;
    }
    return false;
}

static void warn_of_sizes(const struct cluster_status *v, const struct oneid_map *m,
                          struct findings *f)
{
    char *advice = f->advised[WARNING_SHARD_LARGE];
    size_t n = 0, last = 0;
    for (size_t s = 0; s < m->n_shards && m->n_shards < CLUSTER_SHARDS_MAX; s++) {
        if (!is_to_split(m, m->shards[s]->shard) && warn_of_size(v, m->shards[s], f)) {
            n++;
            last = s;
        }
    }
    size_t all = m->n_shards + m->n_splits + n;
    if (n == 1)
        (void)snprintf(advice, sizeof f->advised[0], "oneidctl shard split %zu", last);
    else if (n > 1)
        (void)snprintf(advice, sizeof f->advised[0], "oneidctl rebalance --shards %zu",
                       all < CLUSTER_SHARDS_MAX ? all : CLUSTER_SHARDS_MAX);
}

/* --- replicas --- */

static void warn_of_single_replica(const struct oneid_map *m, struct findings *f)
{
    size_t n_in = 0;
    char name[8];
    for (size_t i = 0; i < m->n_nodes; i++)
        n_in += m->nodes[i]->state == ONEID_NODE_IN;
    if (m->n_replicas != 1 || n_in < 2)
        return;
    for (size_t i = 0; i < m->n_nodes; i++) {
        (void)snprintf(name, sizeof name, "%u", m->nodes[i]->node);
        if (m->nodes[i]->replicas > 0)
            warning_add(f, WARNING_SINGLE_REPLICA, bytes_of_str(name));
    }
    if (n_in >= 3)
        (void)snprintf(f->advised[WARNING_SINGLE_REPLICA], sizeof f->advised[0],
                       "oneidctl rebalance --replicas 3");
}

/* --- zones --- */

/* The cluster file wins over the node's report, as in a plan. "": it shares one with no other. */
static const char *zone_of(const struct cluster_status *v, uint16_t node)
{
    for (size_t i = 0; v->config && i < v->config->n_nodes; i++) {
        if (v->config->nodes[i].id == node)
            return v->config->nodes[i].zone;
    }
    const struct oneid_node *n = cluster_status_node(v, node);
    return n && n->zone ? n->zone : "";
}

/* Counts no further than a shard has replicas. Zeroed: none. */
struct zones {
    const char *names[CLUSTER_REPLICAS_MAX];
    size_t n;
};

static void zones_add(struct zones *z, const char *name)
{
    for (size_t i = 0; name[0] && i < z->n; i++) {
        if (strcmp(z->names[i], name) == 0)
            return;
    }
    if (z->n < CLUSTER_REPLICAS_MAX)
        z->names[z->n++] = name;
}

static void warn_of_zones(const struct cluster_status *v, const struct oneid_map *m,
                          struct findings *f)
{
    struct zones all = {0};
    char name[8];
    for (size_t i = 0; i < m->n_nodes; i++) {
        if (m->nodes[i]->state == ONEID_NODE_IN)
            zones_add(&all, zone_of(v, m->nodes[i]->node));
    }
    for (size_t s = 0; s < m->n_shards; s++) {
        const struct oneid_placement *p = m->shards[s];
        struct zones used = {0};
        for (size_t i = 0; i < p->n_holders; i++)
            zones_add(&used, zone_of(v, p->holders[i]->node));
        if (p->moving || used.n >= p->n_holders || used.n >= all.n)
            continue;
        (void)snprintf(name, sizeof name, "%u", p->shard);
        warning_add(f, WARNING_ZONE_SHARED, bytes_of_str(name));
    }
}

void health_warn_of_layout(const struct cluster_status *v, struct findings *f)
{
    const struct oneid_map *m = cluster_status_map(v);
    if (!m)
        return;
    warn_of_single_replica(m, f);
    warn_of_sizes(v, m, f);
    warn_of_zones(v, m, f);
}

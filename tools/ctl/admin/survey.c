#include "survey.h"

#include <stdio.h>
#include <string.h>
#include <time.h>

const struct oneid_replica *survey_replica(const struct survey *v, uint16_t shard)
{
    const struct oneid_map *m = v->map ? v->map : cluster_status_map(&v->status);
    const struct oneid_placement *p = !m ? NULL : shard < m->n_shards ? m->shards[shard] : m->child;
    const struct oneid_replica *best = NULL;
    for (size_t i = 0; p && i < p->n_holders; i++) {
        const struct oneid_node *n = cluster_status_node(&v->status, p->holders[i]->node);
        const struct oneid_replica *r = cluster_status_replica(n, shard);
        if (r && (!best || r->is_leader || (!best->is_leader && r->applied > best->applied)))
            best = r;
    }
    return best;
}

static void copy_shard(const struct oneid_placement *p, struct cluster_map *to)
{
    struct map_shard *s = &to->shards[p->shard];
    for (size_t i = 0; i < p->n_holders && p->holders[i]->wanted; i++)
        s->holders[s->n_replicas++].node = p->holders[i]->node;
    s->n_holders = s->n_replicas;
    for (uint32_t i = 0; i < p->n_slots; i++)
        to->shard_of_slot[p->first_slot + i] = p->shard;
}

static void copy_map(const struct oneid_map *from, struct cluster_map *to)
{
    memset(to, 0, sizeof *to);
    to->epoch = from->epoch;
    to->n_replicas = (uint8_t)from->n_replicas;
    for (; to->n_nodes < from->n_nodes; to->n_nodes++) {
        const struct oneid_map_node *n = from->nodes[to->n_nodes];
        to->nodes[to->n_nodes] =
            (struct map_node){.id = n->node, .state = (enum map_node_state)n->state};
        (void)snprintf(to->nodes[to->n_nodes].listen, MAP_ENDPOINT_MAX, "%s", n->endpoint);
    }
    for (; to->n_shards < from->n_shards; to->n_shards++)
        copy_shard(from->shards[to->n_shards], to);
    to->last_task = from->n_tasks ? from->tasks[from->n_tasks - 1]->id : 0;
}

static void read_file(const struct cluster_config *c, struct planner_node *to)
{
    for (size_t i = 0; c && i < c->n_nodes; i++) {
        const struct cluster_node *n = &c->nodes[i];
        uint64_t memory_mb = n->memory_mb ? n->memory_mb : c->memory_mb;
        if (n->id != to->id)
            continue;
        to->weight = n->weight;
        (void)snprintf(to->zone, sizeof to->zone, "%s", n->zone);
        if (memory_mb)
            to->memory = memory_mb << 20;
    }
}

/* The cluster file's zone and weight win over the node's own, so a change needs no restart. */
static void read_node(const struct survey *v, struct planner_node *to)
{
    const struct oneid_node *n = cluster_status_node(&v->status, to->id);
    to->is_silent = !n;
    if (n && n->weight) {
        to->weight = n->weight;
        (void)snprintf(to->zone, sizeof to->zone, "%s", n->zone);
    }
    read_file(v->status.config, to);
    if (n && n->memory_bytes)
        to->memory = n->memory_bytes;
    if (n && n->disk_total)
        to->disk_free = n->disk_free;
}

/* A replica that another task has yet to bring takes its room too. */
static void read_shard(struct survey *v, const struct oneid_placement *p)
{
    const struct oneid_replica *r = survey_replica(v, p->shard);
    struct planner_shard *to = &v->cluster.shards[p->shard];
    to->disk_bytes = r ? r->disk_bytes + r->saved_bytes + r->memtable_bytes : 0;
    if (r)
        to->table_bytes = r->table_bytes < to->disk_bytes ? r->table_bytes : to->disk_bytes;
    to->index_bytes = r ? r->index_bytes : 0;
    for (size_t i = 0; i < to->n_nodes; i++) {
        struct planner_node *n = planner_cluster_node(&v->cluster, to->nodes[i]);
        if (!p->holders[i]->settled && n->disk_free != PLANNER_UNKNOWN)
            n->disk_free -= to->disk_bytes < n->disk_free ? to->disk_bytes : n->disk_free;
    }
}

int survey_read(struct survey *v, struct oneid_result *map)
{
    oneid_result_free(v->result);
    v->result = map;
    v->map = oneid_result_map(map);
    int rc = result_check(map);
    if (rc != EXIT_OK)
        return rc;
    copy_map(v->map, &v->wanted);
    planner_cluster_init(&v->cluster, &v->wanted);
    for (size_t i = 0; i < v->cluster.n_nodes; i++)
        read_node(v, &v->cluster.nodes[i]);
    for (size_t i = 0; i < v->map->n_shards; i++)
        read_shard(v, v->map->shards[i]);
    if (v->map->child)
        read_shard(v, v->map->child);
    return EXIT_OK;
}

bool survey_add_node(struct survey *v, uint16_t node)
{
    size_t n = v->cluster.n_nodes;
    struct planner_node *added = planner_cluster_node(&v->cluster, node);
    if (v->cluster.n_nodes > n)
        read_node(v, added);
    return added != NULL;
}

static void measure_node(struct survey *v, const struct oneid_node *now)
{
    const struct oneid_node *then = cluster_status_node(&v->status, now->node);
    for (size_t i = 0; then && now->answers && i < now->n_replicas; i++) {
        const struct oneid_replica *b = now->replicas[i];
        const struct oneid_replica *a = cluster_status_replica(then, b->shard);
        if (!a || !b->is_leader || b->shard >= v->cluster.n_shards || b->events < a->events)
            continue;
        int64_t ms = now->up_ms - b->said_ms - (then->up_ms - a->said_ms);
        if (ms > 0)
            v->cluster.shards[b->shard].rate = (double)(b->events - a->events) * 1000 / (double)ms;
    }
}

void survey_measure(struct survey *v, struct session *s)
{
    (void)nanosleep(&(struct timespec){.tv_sec = 1}, NULL);
    struct oneid_result *r = session_wait(oneid_status(s->client, 0));
    const struct oneid_reports *all = oneid_result_reports(r);
    for (size_t i = 0; all && i < all->n_nodes; i++)
        measure_node(v, all->nodes[i]);
    oneid_result_free(r);
}

void survey_close(struct survey *v)
{
    oneid_result_free(v->result);
    v->result = NULL;
    v->map = NULL;
    cluster_status_close(&v->status);
}

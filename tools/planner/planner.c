#include "planner_internal.h"

#include <assert.h>
#include <string.h>

/* --- the cluster --- */

struct planner_node *planner_cluster_node(struct planner_cluster *c, node_id id)
{
    int at = planner_find(c, id);
    if (at >= 0 || c->n_nodes == CLUSTER_NODES_MAX)
        return at >= 0 ? &c->nodes[at] : NULL;
    c->nodes[c->n_nodes] = (struct planner_node){.id = id,
                                                 .weight = CLUSTER_WEIGHT_DEFAULT,
                                                 .disk_free = PLANNER_UNKNOWN,
                                                 .memory = PLANNER_UNKNOWN};
    return &c->nodes[c->n_nodes++];
}

void planner_cluster_init(struct planner_cluster *c, const struct cluster_map *m)
{
    memset(c, 0, sizeof *c);
    c->n_replicas = m->n_replicas;
    c->n_shards = m->n_shards;
    for (size_t i = 0; i < m->n_nodes; i++)
        planner_cluster_node(c, m->nodes[i].id)->is_in = m->nodes[i].state == MAP_NODE_IN;
    for (size_t slot = 0; slot < SLOT_COUNT; slot++) {
        struct slot_range *r = &c->shards[m->shard_of_slot[slot]].slots;
        if (r->n++ == 0)
            r->first = (slot_id)slot;
    }
    for (size_t i = 0; i < m->n_shards; i++) {
        c->shards[i].n_nodes = m->shards[i].n_replicas;
        for (size_t k = 0; k < m->shards[i].n_replicas; k++)
            c->shards[i].nodes[k] = m->shards[i].holders[k].node;
    }
}

/* --- the aim --- */

static enum error_code check_replicas(const struct planner_cluster *c, unsigned n,
                                      struct error *err)
{
    unsigned n_in = 0;
    for (size_t i = 0; i < c->n_nodes; i++)
        n_in += c->nodes[i].is_in;
    if (n != 0 && n != 1 && n != 3 && n != 5)
        return error_set(err, ERR_INVALID,
                         "expected 1, 3 or 5 replicas, found %u: an even number survives no more "
                         "failures than the odd one below it",
                         n);
    if (n > c->n_replicas && n > n_in)
        return error_set(err, ERR_CONFLICT,
                         "%u replicas need %u nodes, and the cluster has %u: add %u with "
                         "oneidctl node add",
                         n, n, n_in, n - n_in);
    return ERR_OK;
}

static enum error_code check_shards(const struct planner_cluster *c, const struct planner_aim *aim,
                                    struct error *err)
{
    if (aim->splits_one && aim->shard >= c->n_shards)
        return error_set(err, ERR_NOT_FOUND, "the cluster has no shard %u: it has 0 to %d",
                         aim->shard, c->n_shards - 1);
    if (aim->splits_one && c->shards[aim->shard].slots.n < 2)
        return error_set(err, ERR_CONFLICT, "shard %u has one slot, which cannot be split",
                         aim->shard);
    if (aim->n_shards > CLUSTER_SHARDS_MAX ||
        (aim->splits_one && c->n_shards == CLUSTER_SHARDS_MAX))
        return error_set(err, ERR_CONFLICT, "a cluster has at most %d shards", CLUSTER_SHARDS_MAX);
    if (aim->n_shards != 0 && aim->n_shards < c->n_shards)
        return error_set(
            err, ERR_CONFLICT,
            "the cluster has %u shards, and shards do not join. Fewer shards come from "
            "a restore: back up, set shards: %u in the cluster file, and run "
            "oneidctl restore URL --shards %u",
            c->n_shards, aim->n_shards, aim->n_shards);
    return ERR_OK;
}

/* --- splits --- */

static void open_plan(const struct planner_cluster *c, struct planner_plan *plan)
{
    memset(plan, 0, sizeof *plan);
    plan->n_replicas = c->n_replicas;
    plan->n_shards = c->n_shards;
    for (shard_id i = 0; i < c->n_shards; i++) {
        const struct planner_shard *s = &c->shards[i];
        plan->shards[i] = (struct planner_part){.step.shard = i,
                                                .slots = s->slots,
                                                .disk_bytes = s->disk_bytes,
                                                .index_bytes = s->index_bytes,
                                                .table_bytes = s->table_bytes,
                                                .copy_bytes = s->disk_bytes,
                                                .copy_index_bytes = s->index_bytes};
    }
}

static void halve(struct planner_plan *plan, shard_id shard)
{
    struct planner_part *parent = &plan->shards[shard], *child = &plan->shards[plan->n_shards];
    assert(parent->slots.n > 1);
    uint16_t n = parent->slots.n / 2;
    slot_id border = (slot_id)(parent->slots.first + parent->slots.n - n);
    *child = (struct planner_part){
        .step = {.shard = plan->n_shards++, .parent = shard, .border = border},
        .slots = {border, n},
        .disk_bytes = (parent->disk_bytes - parent->table_bytes) * n / parent->slots.n,
        .index_bytes = parent->index_bytes * n / parent->slots.n,
        .copy_bytes = parent->disk_bytes,
        .copy_index_bytes = parent->index_bytes};
    parent->slots.n = (uint16_t)(parent->slots.n - n);
    parent->disk_bytes -= child->disk_bytes;
    parent->index_bytes -= child->index_bytes;
    plan->n_splits++;
}

/* There are more slots than shards, so one can always be split. */
static shard_id largest(const struct planner_cluster *c, const struct planner_plan *plan)
{
    shard_id best = 0;
    double most = 0;
    for (shard_id i = 0; i < plan->n_shards; i++) {
        double size = planner_size(c, &plan->shards[i]) - (double)plan->shards[i].table_bytes;
        if (plan->shards[i].slots.n > 1 && size > most) {
            best = i;
            most = size;
        }
    }
    return best;
}

/* --- plans --- */

static unsigned count_zones(const struct draft *d)
{
    bool is_seen[CLUSTER_NODES_MAX] = {false};
    unsigned n = 0;
    for (int i = 0; i < d->n_nodes; i++) {
        n += d->nodes[i].takes && !is_seen[d->nodes[i].zone];
        is_seen[d->nodes[i].zone] |= d->nodes[i].takes;
    }
    return n;
}

enum error_code planner_make(const struct planner_cluster *c, const struct planner_aim *aim,
                             struct planner_plan *out, struct error *err)
{
    struct draft d;
    enum error_code rc = check_replicas(c, aim->n_replicas, err);
    if (rc != ERR_OK || (rc = check_shards(c, aim, err)) != ERR_OK)
        return rc;
    open_plan(c, out);
    if (aim->n_replicas)
        out->n_replicas = aim->n_replicas;
    if (aim->splits_one)
        halve(out, aim->shard);
    while (out->n_shards < aim->n_shards)
        halve(out, largest(c, out));
    draft_open(&d, c, aim, out);
    place_replicas(&d);
    place_leaders(&d);
    draft_close(&d);
    out->n_zones = count_zones(&d);
    count_needs(c, aim->rate_kb, out);
    return ERR_OK;
}

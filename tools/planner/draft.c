#include "planner_internal.h"

#include <string.h>

/* So much is assumed in each shard, spread by slots. Small figures are mostly noise. */
static const double BYTES_ASSUMED = 64 << 20, RATE_ASSUMED = 500;
/* A move must close a gap beyond its own cost by this part of that cost, and of the giver's load.
 */
static const double MARGIN_OF_COST = 0.25, MARGIN_OF_LOAD = 0.02;

int planner_find(const struct planner_cluster *c, node_id id)
{
    for (int i = 0; i < c->n_nodes; i++) {
        if (c->nodes[i].id == id)
            return i;
    }
    return -1;
}

static double assumed(const struct planner_cluster *c, const struct planner_part *p)
{
    return (double)p->slots.n * c->n_shards / SLOT_COUNT;
}

double planner_size(const struct planner_cluster *c, const struct planner_part *p)
{
    return (double)p->disk_bytes + BYTES_ASSUMED * assumed(c, p);
}

static double rate_of(const struct draft *d, int shard)
{
    const struct planner_part *p = &d->plan->shards[shard];
    while (shard >= d->c->n_shards)
        shard = d->plan->shards[shard].step.parent;
    const struct planner_shard *root = &d->c->shards[shard];
    return root->rate * p->slots.n / root->slots.n + RATE_ASSUMED * assumed(d->c, p);
}

static void weigh_shards(struct draft *d)
{
    double size = 0, rate = 0;
    for (int i = 0; i < d->n_shards; i++) {
        size += planner_size(d->c, &d->plan->shards[i]);
        rate += rate_of(d, i);
    }
    for (int i = 0; i < d->n_shards; i++) {
        struct draft_shard *s = &d->shards[i];
        s->heat = rate_of(d, i) / rate;
        s->cost = (planner_size(d->c, &d->plan->shards[i]) / size + s->heat) / 2;
    }
}

static int zone_of(const struct planner_cluster *c, int node)
{
    for (int i = 0; c->nodes[node].zone[0] && i < node; i++) {
        if (strcmp(c->nodes[i].zone, c->nodes[node].zone) == 0)
            return i;
    }
    return node;
}

static void open_node(struct draft *d, int i)
{
    const struct planner_node *n = &d->c->nodes[i];
    bool joins = i == d->joiner, leaves = n->id == d->aim->node && !joins;
    if (n->weight > d->most_weight)
        d->most_weight = n->weight;
    d->nodes[i] = (struct draft_node){.weight = n->weight,
                                      .disk_room = (double)n->disk_free,
                                      .memory_room = (double)n->memory / BUDGET_PER_INDEX_BYTE,
                                      .zone = zone_of(d->c, i),
                                      .takes = joins || (n->is_in && !leaves),
                                      .is_shunned = n->is_silent && !joins &&
                                                    d->aim->kind != NODE_TASK_REBALANCE};
}

static void open_shard(struct draft *d, int shard)
{
    const struct planner_shard *from = &d->c->shards[shard];
    struct draft_shard *s = &d->shards[shard];
    for (int i = 0; i < from->n_nodes; i++) {
        int node = planner_find(d->c, from->nodes[i]);
        s->had[s->n_had++] = node;
        draft_put(d, shard, i, node);
    }
}

void draft_open(struct draft *d, const struct planner_cluster *c, const struct planner_aim *aim,
                struct planner_plan *plan)
{
    memset(d, 0, sizeof *d);
    d->c = c;
    d->aim = aim;
    d->plan = plan;
    d->n_nodes = c->n_nodes;
    d->n_shards = plan->n_shards;
    d->joiner = planner_find(c, aim->kind == NODE_TASK_ADD ? aim->node : aim->other);
    weigh_shards(d);
    for (int i = 0; i < d->n_nodes; i++)
        open_node(d, i);
    for (int i = 0; i < c->n_shards; i++)
        open_shard(d, i);
}

int draft_place(const int *nodes, int n, int node)
{
    for (int i = 0; i < n; i++) {
        if (nodes[i] == node)
            return i;
    }
    return -1;
}

/* The disk that a replica frees is no room: moves run at the same time. */
static void count(struct draft *d, int shard, int node, double sign)
{
    const struct draft_shard *s = &d->shards[shard];
    const struct planner_part *p = &d->plan->shards[shard];
    struct draft_node *n = &d->nodes[node];
    n->load += sign * s->cost;
    n->memory_room -= sign * (double)p->index_bytes;
    if (draft_place(s->had, s->n_had, node) < 0)
        n->disk_room -= sign * (double)(p->step.border ? p->disk_bytes : p->copy_bytes);
}

void draft_put(struct draft *d, int shard, int place, int node)
{
    struct draft_shard *s = &d->shards[shard];
    if (place == s->n)
        s->n++;
    else
        count(d, shard, s->nodes[place], -1);
    s->nodes[place] = node;
    count(d, shard, node, 1);
}

void draft_drop(struct draft *d, int shard, int place)
{
    struct draft_shard *s = &d->shards[shard];
    count(d, shard, s->nodes[place], -1);
    s->n--;
    memmove(&s->nodes[place], &s->nodes[place + 1], (size_t)(s->n - place) * sizeof s->nodes[0]);
}

bool draft_has_room(const struct draft *d, int shard, int node)
{
    const struct draft_shard *s = &d->shards[shard];
    const struct planner_part *p = &d->plan->shards[shard];
    const struct draft_node *n = &d->nodes[node];
    /* Its first fold writes the copy again. */
    return draft_place(s->had, s->n_had, node) >= 0 ||
           (n->disk_room >= 2 * (double)p->copy_bytes &&
            n->memory_room >= (double)p->copy_index_bytes);
}

int draft_in_zone(const struct draft *d, int shard, int place, int node)
{
    const struct draft_shard *s = &d->shards[shard];
    int n = 0;
    for (int i = 0; i < s->n; i++)
        n += i != place && d->nodes[s->nodes[i]].zone == d->nodes[node].zone;
    return n;
}

bool draft_has_new(const struct draft *d, int shard)
{
    const struct draft_shard *s = &d->shards[shard];
    bool has_new = false;
    for (int i = 0; i < s->n; i++)
        has_new |= draft_place(s->had, s->n_had, s->nodes[i]) < 0;
    return has_new;
}

bool draft_is_free(const struct draft *d)
{
    return d->aim->kind >= NODE_TASK_REBALANCE && !d->aim->splits_one;
}

double draft_gain(double cost, double from_load, double from_weight, double to_load,
                  double to_weight)
{
    double gap = (from_load - cost / 2) / from_weight - (to_load + cost / 2) / to_weight;
    double of_cost = MARGIN_OF_COST * cost * 2 / (from_weight + to_weight);
    double of_load = MARGIN_OF_LOAD * from_load / from_weight;
    return 2 * cost * (gap - (of_cost > of_load ? of_cost : of_load));
}

void draft_close(const struct draft *d)
{
    for (int i = 0; i < d->n_shards; i++) {
        const struct draft_shard *s = &d->shards[i];
        struct planner_part *p = &d->plan->shards[i];
        p->changes = s->n != s->n_had || s->nodes[0] != s->had[0] || draft_has_new(d, i);
        p->step.n_nodes = (uint8_t)s->n;
        for (int k = 0; k < s->n; k++)
            p->step.nodes[k] = d->c->nodes[p->changes ? s->nodes[k] : s->had[k]].id;
    }
}

/* Chooses the leader of each shard among its nodes. */
#include "planner_internal.h"

#include <string.h>

/* A breadth-first search for a chain of transfers: two nodes may share no shard. */
struct search {
    bool is_open[CLUSTER_SHARDS_MAX];                               /* its leader may change */
    int first_led[CLUSTER_NODES_MAX], next_led[CLUSTER_SHARDS_MAX]; /* lists of open shards */
    int queue[CLUSTER_NODES_MAX], n;
    bool is_spent[CLUSTER_NODES_MAX]; /* it is busier and has found no chain, so none passes it */
    bool is_seen[CLUSTER_NODES_MAX];
    int via[CLUSTER_NODES_MAX];     /* the shard that the node would take over; -1: the start */
    double gain[CLUSTER_NODES_MAX]; /* of the chain up to the node */
};

static void begin(const struct draft *d, struct search *s, int giver)
{
    for (int i = 0; i < d->n_nodes; i++) {
        s->first_led[i] = -1;
        s->is_seen[i] = i == giver || s->is_spent[i];
        s->via[i] = -1;
    }
    for (int i = d->n_shards; i-- > 0;) {
        int leader = d->shards[i].nodes[0];
        s->next_led[i] = s->first_led[leader];
        if (s->is_open[i])
            s->first_led[leader] = i;
    }
    s->queue[0] = giver;
    s->n = 1;
    s->gain[giver] = 0;
}

static double heat_via(const struct draft *d, const struct search *s, int node)
{
    return s->via[node] < 0 ? 0 : d->shards[s->via[node]].heat;
}

/* The exact decrease of the sum of lead² / weight if the chain goes on from one node to another. */
static double gain_of(const struct draft *d, const struct search *s, int from, int shard, int to)
{
    const struct draft_node *a = &d->nodes[from], *b = &d->nodes[to];
    double heat = d->shards[shard].heat, lead = a->lead + heat_via(d, s, from);
    return s->gain[from] +
           2 * heat * ((lead - heat / 2) / a->weight - (b->lead + heat / 2) / b->weight);
}

/* The chain must help as a whole, and be worth it between its two ends. */
static bool is_worth(const struct draft *d, const struct search *s, int node)
{
    const struct draft_node *a = &d->nodes[s->queue[0]], *b = &d->nodes[node];
    double heat = heat_via(d, s, node);
    return s->gain[node] > heat * heat / (2 * (a->weight + b->weight)) &&
           draft_gain(heat, a->lead, a->weight, b->lead, b->weight) > 0;
}

/* Visits the followers of the shards that `from` leads. Returns the best end of a chain, or -1. */
static int visit(const struct draft *d, struct search *s, int from)
{
    int first_new = s->n, best = -1;
    for (int shard = s->first_led[from]; shard >= 0; shard = s->next_led[shard]) {
        for (int i = 1; i < d->shards[shard].n; i++) {
            int to = d->shards[shard].nodes[i];
            double gain = gain_of(d, s, from, shard, to);
            bool is_sibling =
                s->is_seen[to] && s->via[to] >= 0 && d->shards[s->via[to]].nodes[0] == from;
            if (!d->nodes[to].takes || (s->is_seen[to] && !(is_sibling && gain > s->gain[to])))
                continue;
            if (!s->is_seen[to])
                s->queue[s->n++] = to;
            s->is_seen[to] = true;
            s->via[to] = shard;
            s->gain[to] = gain;
        }
    }
    for (int i = first_new; i < s->n; i++) {
        int to = s->queue[i];
        if (is_worth(d, s, to) && (best < 0 || s->gain[to] > s->gain[best]))
            best = to;
    }
    return best;
}

static void make_leader(struct draft *d, int shard, int node)
{
    struct draft_shard *s = &d->shards[shard];
    d->nodes[s->nodes[0]].lead -= s->heat;
    d->nodes[node].lead += s->heat;
    memmove(&s->nodes[1], &s->nodes[0],
            (size_t)draft_place(s->nodes, s->n, node) * sizeof s->nodes[0]);
    s->nodes[0] = node;
}

static bool relieve(struct draft *d, struct search *s, int giver)
{
    int end = -1;
    begin(d, s, giver);
    for (int at = 0; at < s->n && end < 0; at++)
        end = visit(d, s, s->queue[at]);
    for (int node = end; node >= 0 && s->via[node] >= 0;) {
        int leader = d->shards[s->via[node]].nodes[0];
        make_leader(d, s->via[node], node);
        node = leader;
    }
    return end >= 0;
}

/* -1: all are spent. */
static int busiest(const struct draft *d, const bool *is_spent)
{
    int best = -1;
    for (int i = 0; i < d->n_nodes; i++) {
        const struct draft_node *n = &d->nodes[i];
        if (!is_spent[i] &&
            (best < 0 || n->lead / n->weight > d->nodes[best].lead / d->nodes[best].weight))
            best = i;
    }
    return best;
}

static bool level_once(struct draft *d, struct search *s)
{
    bool has_moved = false;
    memset(s->is_spent, 0, sizeof s->is_spent);
    for (int giver; (giver = busiest(d, s->is_spent)) >= 0;) {
        s->is_spent[giver] = !relieve(d, s, giver);
        has_moved |= !s->is_spent[giver];
    }
    return has_moved;
}

void place_leaders(struct draft *d)
{
    struct search s;
    for (int i = 0; i < d->n_shards; i++) {
        d->nodes[d->shards[i].nodes[0]].lead += d->shards[i].heat;
        s.is_open[i] = draft_is_free(d) || draft_has_new(d, i);
    }
    while (d->aim->kind != NODE_TASK_REPLACE && level_once(d, &s))
        continue;
}

/* Chooses the nodes of each shard. */
#include "planner_internal.h"

#include <stdlib.h>

static double fill_of(const struct draft *d, int node, double more)
{
    return (d->nodes[node].load + more) / d->nodes[node].weight;
}

static bool is_new(const struct draft *d, int shard, int node)
{
    return draft_place(d->shards[shard].had, d->shards[shard].n_had, node) < 0;
}

static bool may_take(const struct draft *d, int shard, int node)
{
    const struct draft_shard *s = &d->shards[shard];
    return d->nodes[node].takes && draft_place(s->nodes, s->n, node) < 0 &&
           (d->aim->kind != NODE_TASK_ADD || node == d->joiner);
}

/* --- one replica --- */

/* A node's merits for a replica; the lower the better, field by field. */
struct rank {
    int objections;
    double fill;
};

static bool is_better(struct rank a, struct rank b)
{
    return a.objections != b.objections ? a.objections < b.objections : a.fill < b.fill;
}

/* The best node for the replica at `place`. -1: none. */
static int taker_of(const struct draft *d, int shard, int place)
{
    int best = -1;
    struct rank best_rank = {0};
    for (int i = 0; i < d->n_nodes; i++) {
        if (!may_take(d, shard, i))
            continue;
        struct rank r = {8 * draft_in_zone(d, shard, place, i) + 4 * (i != d->joiner) +
                             2 * d->nodes[i].is_shunned + !draft_has_room(d, shard, i),
                         fill_of(d, i, d->shards[shard].cost / 2)};
        if (best < 0 || is_better(r, best_rank)) {
            best = i;
            best_rank = r;
        }
    }
    return best;
}

/* The place of the replica that the shard misses least. */
static int spare_of(const struct draft *d, int shard)
{
    const struct draft_shard *s = &d->shards[shard];
    int worst = -1;
    struct rank worst_rank = {0};
    for (int i = s->n; i-- > 0;) {
        int node = s->nodes[i];
        struct rank r = {16 * !d->nodes[node].takes + 8 * d->c->nodes[node].is_silent +
                             draft_in_zone(d, shard, i, node),
                         fill_of(d, node, -s->cost / 2)};
        if (worst < 0 || is_better(worst_rank, r)) {
            worst = i;
            worst_rank = r;
        }
    }
    return worst;
}

/* --- what a shard must have --- */

static void leave(struct draft *d, int shard)
{
    const struct draft_shard *s = &d->shards[shard];
    /* The map refuses a replacement that is on the shard already. */
    if (d->joiner >= 0 && draft_place(s->nodes, s->n, d->joiner) >= 0)
        return;
    for (int i = 0; i < s->n; i++) {
        if (d->nodes[s->nodes[i]].takes)
            continue;
        int taker = taker_of(d, shard, i);
        if (taker >= 0)
            draft_put(d, shard, i, taker);
        else if (d->aim->kind == NODE_TASK_REMOVE && s->n > 1)
            draft_drop(d, shard, i--);
    }
}

static void trim(struct draft *d, int shard)
{
    while (d->shards[shard].n > d->plan->n_replicas)
        draft_drop(d, shard, spare_of(d, shard));
}

static void fill(struct draft *d, int shard)
{
    const struct draft_shard *s = &d->shards[shard];
    for (int taker; s->n < d->plan->n_replicas && (taker = taker_of(d, shard, s->n)) >= 0;)
        draft_put(d, shard, s->n, taker);
}

/* Moves one replica to a zone that has fewer. False: there is none. */
static bool spread(struct draft *d, int shard)
{
    const struct draft_shard *s = &d->shards[shard];
    int worst = 0;
    struct rank worst_rank = {0};
    for (int i = 0; i < s->n; i++) {
        struct rank r = {draft_in_zone(d, shard, i, s->nodes[i]), fill_of(d, s->nodes[i], 0)};
        if (!is_better(r, worst_rank)) {
            worst = i;
            worst_rank = r;
        }
    }
    int taker = worst_rank.objections ? taker_of(d, shard, worst) : -1;
    if (taker < 0 || draft_in_zone(d, shard, worst, taker) >= worst_rank.objections)
        return false;
    draft_put(d, shard, worst, taker);
    return true;
}

static void complete(struct draft *d, int shard)
{
    bool may_move = draft_is_free(d) || d->aim->kind == NODE_TASK_ADD;
    trim(d, shard);
    leave(d, shard);
    if (may_move || shard >= d->c->n_shards)
        fill(d, shard);
    while (may_move && spread(d, shard))
        continue;
}

/* --- balance --- */

struct ranked {
    int at;
    double value;
};

static int by_falling_value(const void *left, const void *right)
{
    const struct ranked *a = left, *b = right;
    return a->value > b->value ? -1 : a->value < b->value ? 1 : a->at - b->at;
}

struct move {
    int shard, place;
    double merit; /* 0: no move */
};

/* A giver's replicas that may move. */
struct offer {
    int giver, n;
    double least_cost;
    struct move moves[CLUSTER_SHARDS_MAX];
};

static void list_offer(const struct draft *d, int giver, bool only_new, struct offer *out)
{
    out->giver = giver;
    out->n = 0;
    out->least_cost = 1;
    for (int i = 0; i < d->n_shards; i++) {
        int place = draft_place(d->shards[i].nodes, d->shards[i].n, giver);
        if (place < 0 || (only_new && !is_new(d, i, giver)))
            continue;
        out->moves[out->n++] = (struct move){.shard = i, .place = place};
        if (d->shards[i].cost < out->least_cost)
            out->least_cost = d->shards[i].cost;
    }
}

/* A move that needs no further copy comes first, then one that keeps the shard's leader. */
static struct move best_move(const struct draft *d, const struct offer *o, int taker)
{
    const struct draft_node *from = &d->nodes[o->giver], *to = &d->nodes[taker];
    struct move best = {0};
    for (int i = 0; i < o->n; i++) {
        struct move m = o->moves[i];
        double gain =
            draft_gain(d->shards[m.shard].cost, from->load, from->weight, to->load, to->weight);
        if (gain <= 0 || !may_take(d, m.shard, taker) || !draft_has_room(d, m.shard, taker) ||
            draft_in_zone(d, m.shard, m.place, taker) >
                draft_in_zone(d, m.shard, m.place, o->giver))
            continue;
        bool is_free = is_new(d, m.shard, o->giver) || !is_new(d, m.shard, taker);
        m.merit = gain * (is_free ? 1000 : 1) * (m.place > 0 ? 1.1 : 1);
        if (m.merit > best.merit)
            best = m;
    }
    return best;
}

/* False: no node that is so full, or fuller, could be worth a move. */
static bool may_help(const struct draft *d, const struct offer *o, double fill)
{
    const struct draft_node *from = &d->nodes[o->giver];
    return o->n > 0 && draft_gain(o->least_cost, from->load, from->weight, fill * d->most_weight,
                                  d->most_weight) > 0;
}

/* `order` has the nodes by falling fill. Gives a replica of the `at`-th one to the emptiest node
 * that it helps. */
static bool give(struct draft *d, const struct ranked *order, int at, bool only_new)
{
    struct offer o;
    list_offer(d, order[at].at, only_new, &o);
    for (int i = d->n_nodes - 1; i > at && may_help(d, &o, order[i].value); i--) {
        const struct draft_node *taker = &d->nodes[order[i].at];
        if (!taker->takes || taker->is_shunned)
            continue;
        struct move m = best_move(d, &o, order[i].at);
        if (m.merit > 0) {
            draft_put(d, m.shard, m.place, order[i].at);
            return true;
        }
    }
    return false;
}

/* An insertion sort: after a move only two nodes are out of place. */
static void sort_nodes(const struct draft *d, struct ranked *order)
{
    for (int i = 0; i < d->n_nodes; i++) {
        struct ranked r = {order[i].at, fill_of(d, order[i].at, 0)};
        int k = i;
        for (; k > 0 && by_falling_value(&r, &order[k - 1]) < 0; k--)
            order[k] = order[k - 1];
        order[k] = r;
    }
}

/* The fullest node gives until it cannot; then the next one. False: none gave. */
static bool level_once(struct draft *d, bool only_new)
{
    struct ranked order[CLUSTER_NODES_MAX];
    bool is_spent[CLUSTER_NODES_MAX] = {false}, has_moved = false;
    for (int i = 0; i < d->n_nodes; i++)
        order[i].at = i;
    sort_nodes(d, order);
    for (int at = 0; at < d->n_nodes;) {
        if (is_spent[order[at].at] || !give(d, order, at, only_new)) {
            is_spent[order[at++].at] = true;
            continue;
        }
        sort_nodes(d, order);
        has_moved = true;
        at = 0;
    }
    return has_moved;
}

/* Each move lowers the sum of load² / weight, so this ends. */
static void level(struct draft *d, bool only_new)
{
    while (level_once(d, only_new))
        continue;
}

void place_replicas(struct draft *d)
{
    struct ranked order[CLUSTER_SHARDS_MAX];
    for (int i = 0; i < d->n_shards; i++)
        order[i] = (struct ranked){i, d->shards[i].cost};
    qsort(order, (size_t)d->n_shards, sizeof order[0], by_falling_value);
    for (int i = 0; i < d->n_shards; i++)
        complete(d, order[i].at);
    if (d->aim->kind == NODE_TASK_REPLACE)
        return;
    level(d, true);
    if (draft_is_free(d) || d->aim->kind == NODE_TASK_ADD)
        level(d, false);
}

#include "placement_internal.h"

/* --- add --- */

/* Gives the node a replica of each shard that has too few. */
static enum error_code fill(struct plan *p, node_id node, struct error *err)
{
    node_id nodes[CLUSTER_REPLICAS_MAX];
    for (shard_id i = 0; i < p->m->n_shards; i++) {
        size_t n = plan_wanted(p, i, nodes);
        if (n >= p->m->n_replicas || cluster_map_place(p->m, i, node) >= 0)
            continue;
        nodes[n] = node;
        enum error_code rc = plan_want(p, i, nodes, n + 1, err);
        if (rc != ERR_OK)
            return rc;
    }
    return ERR_OK;
}

/* The most loaded node that may give one to `to`; among equals the one that leads most, then the
 * lowest id. -1: none. */
static int donor_for(const struct plan *p, int to, const bool *tried)
{
    int best = -1;
    for (int i = 0; i < p->m->n_nodes; i++) {
        if (tried[i] || p->m->nodes[i].state != MAP_NODE_IN || p->load[i] < p->load[to] + 2)
            continue;
        if (best < 0 || p->load[i] > p->load[best] ||
            (p->load[i] == p->load[best] && p->first[i] > p->first[best]))
            best = i;
    }
    return best;
}

struct move {
    shard_id shard;
    int place, score; /* score: -1 none */
};

/* Chooses the shard that `from` gives to `to`. Preferences, strongest first: a replica that this
 * plan assigned (it needs no extra copy); a shard that `from` leads if `to` lacks leaders, else one
 * that it follows; a shard that `to` still holds; a shard that is not moving. */
static struct move move_between(const struct plan *p, int from, int to, size_t share)
{
    struct move best = {.score = -1};
    node_id giver = p->m->nodes[from].id, taker = p->m->nodes[to].id;
    bool to_lead = p->first[to] < share && p->first[from] > p->first[to];
    for (shard_id i = 0; i < p->m->n_shards; i++) {
        int place = cluster_map_place(p->m, i, giver);
        if (place < 0 || cluster_map_place(p->m, i, taker) >= 0)
            continue;
        int score = 8 * (p->m->shards[i].holders[place].since == epoch_number(p->m->epoch)) +
                    4 * ((place == 0) == to_lead) +
                    2 * (cluster_map_holder(p->m, i, taker) != NULL) + !p->m->shards[i].is_moving;
        if (score > best.score)
            best = (struct move){.shard = i, .place = place, .score = score};
    }
    return best;
}

static struct move move_to(const struct plan *p, int to, size_t share)
{
    bool tried[CLUSTER_NODES_MAX] = {false};
    for (int from; (from = donor_for(p, to, tried)) >= 0;) {
        struct move mv = move_between(p, from, to, share);
        if (mv.score >= 0)
            return mv;
        tried[from] = true;
    }
    return (struct move){.score = -1};
}

static enum error_code assign(struct plan *p, struct move mv, int to, struct error *err)
{
    node_id nodes[CLUSTER_REPLICAS_MAX];
    size_t n = plan_wanted(p, mv.shard, nodes);
    nodes[mv.place] = p->m->nodes[to].id;
    return plan_want(p, mv.shard, nodes, n, err);
}

static enum error_code make_leader(struct plan *p, shard_id shard, node_id node, struct error *err)
{
    node_id nodes[CLUSTER_REPLICAS_MAX];
    size_t n = plan_wanted(p, shard, nodes);
    memmove(&nodes[1], &nodes[0], (size_t)cluster_map_place(p->m, shard, node) * sizeof nodes[0]);
    nodes[0] = node;
    return plan_want(p, shard, nodes, n, err);
}

/* Moves replicas to the node until it has its share, or no node can give more. */
static enum error_code level(struct plan *p, int to, size_t share, struct error *err)
{
    size_t total = 0, n_in = plan_nodes_in(p);
    for (size_t i = 0; i < p->m->n_shards; i++)
        total += p->m->shards[i].n_replicas;
    while (p->load[to] < total / n_in) {
        struct move mv = move_to(p, to, share);
        if (mv.score < 0)
            break;
        enum error_code rc = assign(p, mv, to, err);
        if (rc != ERR_OK)
            return rc;
    }
    return ERR_OK;
}

/* Among the shards that `to` gets in this plan, finds the one with the busiest leader. -1 if a
 * transfer would not improve the balance. */
static int lead_to_take(const struct plan *p, int to)
{
    int best = -1, most = p->first[to] + 1;
    for (shard_id i = 0; i < p->m->n_shards; i++) {
        const struct map_shard *s = &p->m->shards[i];
        if (s->changed != p->m->epoch || cluster_map_place(p->m, i, p->m->nodes[to].id) < 1)
            continue;
        int leader = plan_node(p, s->holders[0].node);
        if (leader >= 0 && p->first[leader] > most) {
            best = i;
            most = p->first[leader];
        }
    }
    return best;
}

/* Makes the node lead shards that it gets in this plan, up to its share. */
static enum error_code lead(struct plan *p, int to, size_t share, struct error *err)
{
    while (p->first[to] < share) {
        int shard = lead_to_take(p, to);
        if (shard < 0)
            break;
        enum error_code rc = make_leader(p, (shard_id)shard, p->m->nodes[to].id, err);
        if (rc != ERR_OK)
            return rc;
    }
    return ERR_OK;
}

enum error_code plan_add(struct plan *p, const struct node_task_spec *q, struct error *err)
{
    enum error_code rc = plan_node_in(p, q->node, q->listen, err);
    if (rc != ERR_OK)
        return rc;
    if (q->is_planned)
        return plan_steps(p, q, err);
    int at = plan_node(p, q->node);
    size_t share = p->m->n_shards / plan_nodes_in(p);
    if ((rc = fill(p, q->node, err)) != ERR_OK || (rc = level(p, at, share, err)) != ERR_OK)
        return rc;
    return lead(p, at, share, err);
}

/* --- drain, remove --- */

/* The least loaded node that may take the shard, the lowest id among equals. 0: none. */
static node_id taker_of(const struct plan *p, shard_id shard)
{
    int best = -1;
    for (int i = 0; i < p->m->n_nodes; i++) {
        const struct map_node *of = &p->m->nodes[i];
        if (of->state != MAP_NODE_IN || cluster_map_place(p->m, shard, of->id) >= 0)
            continue;
        if (best < 0 || p->load[i] < p->load[best])
            best = i;
    }
    return best < 0 ? 0 : p->m->nodes[best].id;
}

static size_t without(node_id *nodes, size_t n, size_t at)
{
    memmove(&nodes[at], &nodes[at + 1], (n - at - 1) * sizeof nodes[0]);
    return n - 1;
}

static enum error_code leave_shard(struct plan *p, shard_id shard, node_id node, bool may_shrink,
                                   struct error *err)
{
    node_id nodes[CLUSTER_REPLICAS_MAX];
    size_t n = plan_wanted(p, shard, nodes);
    int at = cluster_map_place(p->m, shard, node);
    if (at >= 0) {
        node_id taker = taker_of(p, shard);
        if (!taker && (!may_shrink || n == 1))
            return error_set(err, ERR_CONFLICT,
                             "shard %u needs %zu other node%s to be on, there %s %zu: add a node "
                             "first",
                             shard, n, n == 1 ? "" : "s", n == 2 ? "is" : "are", n - 1);
        if (taker)
            nodes[at] = taker;
        else
            n = without(nodes, n, (size_t)at);
    }
    return plan_want(p, shard, nodes, n, err);
}

/* Also takes over shards that another task is moving off the node, so that the node is empty when
 * this task is done. */
static enum error_code leave(struct plan *p, node_id node, bool may_shrink, struct error *err)
{
    for (shard_id i = 0; i < p->m->n_shards; i++) {
        if (!cluster_map_holder(p->m, i, node))
            continue;
        enum error_code rc = leave_shard(p, i, node, may_shrink, err);
        if (rc != ERR_OK)
            return rc;
    }
    return ERR_OK;
}

enum error_code plan_drain(struct plan *p, const struct node_task_spec *q, struct error *err)
{
    p->m->nodes[plan_node(p, q->node)].state = MAP_NODE_DRAINED;
    enum error_code rc = plan_steps(p, q, err);
    return rc == ERR_OK ? leave(p, q->node, false, err) : rc;
}

enum error_code plan_remove(struct plan *p, const struct node_task_spec *q, struct error *err)
{
    p->m->nodes[plan_node(p, q->node)].state = MAP_NODE_LEAVING;
    enum error_code rc = plan_steps(p, q, err);
    return rc == ERR_OK ? leave(p, q->node, true, err) : rc;
}

/* --- replace --- */

static enum error_code replace_in(struct plan *p, shard_id shard, const struct node_task_spec *q,
                                  struct error *err)
{
    node_id nodes[CLUSTER_REPLICAS_MAX];
    size_t n = plan_wanted(p, shard, nodes);
    int at = cluster_map_place(p->m, shard, q->node);
    if (at >= 0 && cluster_map_place(p->m, shard, q->other) >= 0)
        return error_set(err, ERR_CONFLICT,
                         "node %u is on shard %u already, in which it should take the place of "
                         "node %u: take a node that shares no shard with it, or remove node %u",
                         q->other, shard, q->node, q->node);
    if (at >= 0)
        nodes[at] = q->other;
    return plan_want(p, shard, nodes, n, err);
}

enum error_code plan_replace(struct plan *p, const struct node_task_spec *q, struct error *err)
{
    enum error_code rc = plan_node_in(p, q->other, q->listen, err);
    if (rc != ERR_OK)
        return rc;
    p->m->nodes[plan_node(p, q->node)].state = MAP_NODE_LEAVING;
    if ((rc = plan_steps(p, q, err)) != ERR_OK)
        return rc;
    for (shard_id i = 0; i < p->m->n_shards; i++) {
        if (!cluster_map_holder(p->m, i, q->node))
            continue;
        if ((rc = replace_in(p, i, q, err)) != ERR_OK)
            return rc;
    }
    return ERR_OK;
}

/* --- rebalance --- */

static enum error_code restore_replicas(struct plan *p, struct error *err)
{
    node_id nodes[CLUSTER_REPLICAS_MAX];
    for (shard_id i = 0; i < p->m->n_shards; i++) {
        size_t n = plan_wanted(p, i, nodes);
        while (n < p->m->n_replicas && (nodes[n] = taker_of(p, i)) != 0) {
            enum error_code rc = plan_want(p, i, nodes, ++n, err);
            if (rc != ERR_OK)
                return rc;
        }
    }
    return ERR_OK;
}

/* Moves replicas from the most to the least loaded node until they differ by at most one. No node
 * both gives and takes, so no shorter series of moves gets there. */
static enum error_code even_out_replicas(struct plan *p, struct error *err)
{
    for (;;) {
        int to = -1;
        for (int i = 0; i < p->m->n_nodes; i++) {
            if (p->m->nodes[i].state == MAP_NODE_IN && (to < 0 || p->load[i] < p->load[to]))
                to = i;
        }
        if (to < 0)
            return ERR_OK;
        struct move mv = move_to(p, to, p->m->n_shards / plan_nodes_in(p));
        if (mv.score < 0)
            return ERR_OK;
        enum error_code rc = assign(p, mv, to, err);
        if (rc != ERR_OK)
            return rc;
    }
}

/* The leaders that are being chosen. Nodes are indexes into m->nodes. */
struct leaders {
    int of_shard[CLUSTER_SHARDS_MAX];
    int count[CLUSTER_NODES_MAX];
};

/* Moves one leadership from a node that leads most to a node that leads at least two fewer. The two
 * may share no shard, so a breadth-first search finds the shortest chain of transfers (an
 * augmenting path). False: there is none. */
static bool shift_leader(const struct plan *p, struct leaders *l)
{
    int queue[CLUSTER_NODES_MAX], via[CLUSTER_NODES_MAX], n = 0, most = 0;
    bool seen[CLUSTER_NODES_MAX] = {false};
    for (int i = 0; i < p->m->n_nodes; i++)
        most = l->count[i] > most ? l->count[i] : most;
    for (int i = 0; i < p->m->n_nodes; i++) {
        via[i] = -1; /* the shard that the node would take over */
        if ((seen[i] = l->count[i] == most))
            queue[n++] = i;
    }
    int at = 0;
    for (; at < n && l->count[queue[at]] > most - 2; at++) {
        for (int s = 0; s < p->m->n_shards; s++) {
            for (int k = 0; l->of_shard[s] == queue[at] && k < p->m->shards[s].n_replicas; k++) {
                int next = plan_node(p, p->m->shards[s].holders[k].node);
                if (seen[next])
                    continue;
                seen[next] = true;
                via[next] = s;
                queue[n++] = next;
            }
        }
    }
    if (at == n)
        return false;
    int node = queue[at];
    l->count[node]++;
    while (via[node] >= 0) {
        int giver = l->of_shard[via[node]];
        l->of_shard[via[node]] = node;
        node = giver;
    }
    l->count[node]--;
    return true;
}

static enum error_code even_out_leaders(struct plan *p, struct error *err)
{
    struct leaders l = {.count = {0}};
    for (shard_id i = 0; i < p->m->n_shards; i++) {
        l.of_shard[i] = plan_node(p, p->m->shards[i].holders[0].node);
        l.count[l.of_shard[i]]++;
    }
    while (shift_leader(p, &l))
        continue;
    enum error_code rc = ERR_OK;
    for (shard_id i = 0; i < p->m->n_shards && rc == ERR_OK; i++) {
        node_id node = p->m->nodes[l.of_shard[i]].id;
        if (node != p->m->shards[i].holders[0].node)
            rc = make_leader(p, i, node, err);
    }
    return rc;
}

enum error_code plan_rebalance(struct plan *p, struct error *err)
{
    enum error_code rc;
    if ((rc = restore_replicas(p, err)) != ERR_OK || (rc = even_out_replicas(p, err)) != ERR_OK)
        return rc;
    return even_out_leaders(p, err);
}

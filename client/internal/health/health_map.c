/* Health findings about the cluster map. */
#include "health_internal.h"

#include <base/coded.h>
#include <cluster/generation.h>
#include <health/reporters.h>
#include <health/tasks.h>

/* --- tasks --- */

static bool is_running(const struct oneid_task *t)
{
    return t->left > 0 && (t->state == ONEID_TASK_RUNNING || t->state == ONEID_TASK_CANCELLING);
}

static void task_waits(struct look *l, const struct oneid_task *t, uint16_t node, size_t n_shards)
{
    char what[64];
    struct finding *f = finding_add(l, FINDING_TASK_WAITS);
    f->node = node;
    task_describe(t, what, sizeof what);
    finding_says(
        f, CODED(task_waits_for_node, "task %u (%s) waits with %zu of its shards for node %u"),
        t->id, what, n_shards, node);
    if (t->state == ONEID_TASK_RUNNING)
        finding_remedy(
            f,
            CODED(see_node_or_cancel,
                  "see the finding on node %u; or cancel the task: oneidctl node cancel %u"),
            node, t->id);
    else
        finding_remedy(f, CODED(see_node_finding, "see the finding on node %u"), node);
}

/* Shards that the task still moves or has yet to make, and that want this node. */
static size_t shards_for(const struct oneid_map *m, const struct oneid_task *t, uint16_t node)
{
    size_t n = 0;
    for (size_t s = 0; s < m->n_shards; s++) {
        const struct oneid_placement *p = m->shards[s];
        for (size_t i = 0; i < p->n_holders && p->moving && p->task == t->id; i++)
            n += p->holders[i]->node == node && p->holders[i]->wanted;
    }
    for (size_t s = 0; s < m->n_splits && t->shards_after > t->shards_before; s++) {
        for (size_t i = 0; i < m->splits[s]->n_nodes; i++)
            n += m->splits[s]->nodes[i] == node;
    }
    return n;
}

static void check_task(struct look *l, const struct oneid_task *t)
{
    for (size_t i = 0; i < l->map->n_nodes; i++) {
        uint16_t node = l->map->nodes[i]->node;
        size_t n = cluster_status_node(l->v, node) ? 0 : shards_for(l->map, t, node);
        if (n > 0)
            task_waits(l, t, node, n);
    }
}

/* --- replicas --- */

static size_t count_wanted(const struct oneid_placement *p)
{
    size_t n = 0;
    for (size_t i = 0; i < p->n_holders; i++)
        n += p->holders[i]->wanted;
    return n;
}

static size_t count_nodes_in(const struct oneid_map *m)
{
    size_t n = 0;
    for (size_t i = 0; i < m->n_nodes; i++)
        n += m->nodes[i]->state == ONEID_NODE_IN;
    return n;
}

static void check_replicas(struct look *l)
{
    size_t n = 0, first = 0;
    for (size_t s = l->map->n_shards; s-- > 0;) {
        if (count_wanted(l->map->shards[s]) >= l->map->n_replicas)
            continue;
        n++;
        first = s;
    }
    if (n == 0)
        return;
    struct finding *f = finding_add(l, FINDING_FEW_REPLICAS);
    bool lacks_nodes = count_nodes_in(l->map) < l->map->n_replicas;
    finding_says(f,
                 CODED(shards_lack_replicas,
                       "%zu shards (shard %zu is the first) have fewer than %u replicas") "%s",
                 n, first, l->map->n_replicas,
                 lacks_nodes ? CODED(too_few_nodes, ": there are too few nodes") : "");
    finding_remedy(f, lacks_nodes ? "oneidctl node add ID ENDPOINT" : "oneidctl rebalance");
}

/* --- the cluster file --- */

static bool is_in_map(const struct oneid_map *m, uint16_t node)
{
    for (size_t i = 0; i < m->n_nodes; i++) {
        if (m->nodes[i]->node == node)
            return true;
    }
    return false;
}

static void check_file(struct look *l)
{
    const struct cluster_config *c = l->v->config;
    for (size_t i = 0; c && i < l->map->n_nodes; i++) {
        const struct oneid_map_node *n = l->map->nodes[i];
        if (reporters_in_file(c, n->node, NULL) || n->state == ONEID_NODE_LEAVING)
            continue;
        struct finding *f = finding_add(l, FINDING_NODE_NOT_NAMED);
        f->node = n->node;
        finding_says(
            f,
            CODED(node_not_in_file,
                  "the cluster has node %u at %.100s, which this cluster file does not name"),
            n->node, n->endpoint);
        finding_remedy(
            f, CODED(add_node_to_file, "write it there, under nodes: {id: %u, listen: %.100s}"),
            n->node, n->endpoint);
    }
    for (size_t i = 0; c && i < c->n_nodes; i++) {
        if (is_in_map(l->map, c->nodes[i].id))
            continue;
        struct finding *f = finding_add(l, FINDING_NODE_NOT_ADDED);
        f->node = c->nodes[i].id;
        finding_says(f,
                     CODED(node_not_in_cluster,
                           "the cluster file names node %u, which the cluster does not have"),
                     c->nodes[i].id);
        const struct oneid_task *removal = cluster_status_removal(l->v, f->node);
        if (removal)
            finding_remedy(
                f, CODED(drop_removed_node, "task %u has removed it: take it out of the file"),
                removal->id);
        else
            finding_remedy(
                f,
                CODED(add_or_drop_node, "oneidctl node add %u %.100s; or take it out of the file"),
                f->node, c->nodes[i].listen);
    }
}

/* False if it may have: the map forgets old tasks, and a restore all of them. */
static bool has_never_grown(const struct oneid_map *m)
{
    for (size_t i = 0; i < m->n_tasks; i++) {
        if (m->tasks[i]->kind == ONEID_TASK_RESHAPE || m->tasks[i]->id != i + 1)
            return false;
    }
    return generation_of_epoch(m->epoch) == 0;
}

static void check_numbers(struct look *l)
{
    const struct cluster_config *c = l->v->config;
    const struct oneid_map *m = l->map;
    if (!c || (c->n_shards == m->n_shards && c->n_replicas == m->n_replicas) || !has_never_grown(m))
        return;
    struct finding *f = finding_add(l, FINDING_CLUSTER_FILE_DIFFERS);
    finding_says(f,
                 CODED(file_layout_differs,
                       "no node can restart with shards: %u and replicas: %u of this cluster file"),
                 c->n_shards, c->n_replicas);
    finding_remedy(
        f,
        CODED(restore_file_layout,
              "write shards: %zu and replicas: %u again; oneidctl rebalance --shards and "
              "--replicas change them"),
        m->n_shards, m->n_replicas);
}

void health_check_map(struct look *l)
{
    if (!l->map)
        return;
    for (size_t i = 0; i < l->map->n_tasks; i++) {
        if (is_running(l->map->tasks[i]))
            check_task(l, l->map->tasks[i]);
    }
    check_replicas(l);
    check_file(l);
    check_numbers(l);
}

/* Carries out a plan that the caller has made. */
#include "placement_internal.h"

#include <cluster/split.h>

/* A split's attempts begin, settle and end; then both sides settle. */
enum { EPOCHS_OF_SPLIT = 3 * SPLIT_ATTEMPTS + 2 };

static enum error_code check_nodes(const struct plan *p, const struct map_step *s,
                                   struct error *err)
{
    if (s->n_nodes > p->m->n_replicas)
        return error_set(err, ERR_INVALID, "shard %u: expected at most %u nodes, found %u",
                         s->shard, p->m->n_replicas, s->n_nodes);
    for (size_t i = 0; i < s->n_nodes; i++) {
        const struct map_node *node = cluster_map_node(p->m, s->nodes[i]);
        if (!node)
            return error_set(err, ERR_NOT_FOUND, "the cluster has no node %u", s->nodes[i]);
        if (node->state != MAP_NODE_IN)
            return error_set(err, ERR_CONFLICT, "node %u takes no replicas: add it first",
                             node->id);
    }
    return ERR_OK;
}

/* A shard keeps `least` replicas, if it has so many. */
static enum error_code take_step(struct plan *p, const struct map_step *s, size_t least,
                                 struct error *err)
{
    struct map_splits *splits = &p->m->splits;
    enum error_code rc = check_nodes(p, s, err);
    if (rc != ERR_OK)
        return rc;
    if (s->border == 0 && s->shard >= p->m->n_shards)
        return error_set(err, ERR_NOT_FOUND, "the cluster has no shard %u", s->shard);
    if (s->border == 0 && s->n_nodes < least && s->n_nodes < p->m->shards[s->shard].n_replicas)
        return error_set(err, ERR_INVALID, "the plan leaves shard %u only %u of %u replicas",
                         s->shard, s->n_nodes, p->m->n_replicas);
    if (s->border == 0)
        return plan_want(p, s->shard, s->nodes, s->n_nodes, err);
    if (p->m->n_shards + splits->n == CLUSTER_SHARDS_MAX)
        return error_set(err, ERR_CONFLICT, "a cluster has at most %d shards", CLUSTER_SHARDS_MAX);
    splits->task = p->task;
    splits->list[splits->n++] = *s;
    return ERR_OK;
}

static enum error_code check_result(const struct cluster_map *m, struct error *err)
{
    for (size_t i = 0; i < m->n_shards; i++) {
        if (m->shards[i].n_replicas > m->n_replicas)
            return error_set(err, ERR_INVALID, "the plan leaves shard %zu more than %u replicas", i,
                             m->n_replicas);
    }
    if (epoch_number(m->epoch) + EPOCHS_RESERVED + m->splits.n * (uint32_t)EPOCHS_OF_SPLIT >=
        GENERATION_EPOCHS)
        return refuse_worn_map(err);
    return split_check_list(m, err);
}

enum error_code plan_steps(struct plan *p, const struct node_task_spec *q, struct error *err)
{
    struct map_step step;
    size_t least = p->m->n_replicas;
    if (q->kind == NODE_TASK_REMOVE && plan_nodes_in(p) < least)
        least = plan_nodes_in(p);
    for (struct reader r = reader_of(q->steps); node_task_has_steps(q) && reader_left(&r) > 0;) {
        if (!map_step_decode(&r, &step))
            return error_set(err, ERR_INVALID, "the plan has a malformed step");
        if (step.border != 0 && q->kind != NODE_TASK_RESHAPE)
            return error_set(err, ERR_INVALID, "only a reshape splits shards");
        enum error_code rc = take_step(p, &step, least, err);
        if (rc != ERR_OK)
            return rc;
    }
    return ERR_OK;
}

enum error_code plan_reshape(struct plan *p, const struct node_task_spec *q, struct error *err)
{
    struct cluster_map *m = p->m;
    if (q->n_replicas != 1 && q->n_replicas != 3 && q->n_replicas != 5)
        return error_set(err, ERR_INVALID, "expected 1, 3 or 5 replicas, found %u", q->n_replicas);
    if (q->n_replicas > m->n_replicas && q->n_replicas > plan_nodes_in(p))
        return error_set(err, ERR_CONFLICT,
                         "%u replicas need as many nodes, and %zu take replicas: add nodes first",
                         q->n_replicas, plan_nodes_in(p));
    m->n_replicas = q->n_replicas;
    if (m->founding_shards == 0)
        m->founding_shards = m->n_shards;
    enum error_code rc = plan_steps(p, q, err);
    return rc == ERR_OK ? check_result(m, err) : rc;
}

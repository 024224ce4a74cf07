/* Looks for a nearby plan that fits. */
#include "planner_internal.h"

#include <stdlib.h>
#include <string.h>

struct trial {
    const struct planner_cluster *c;
    const struct planner_aim *aim;
    struct planner_node model;
    struct planner_cluster larger;
    struct planner_plan plan;
};

static bool fits(struct trial *t, const struct planner_cluster *c, const struct planner_aim *aim)
{
    return planner_make(c, aim, &t->plan, NULL) == ERR_OK && t->plan.fits;
}

/* The node with the most disk, as it would be without its replicas. Id 0: no disk is known. */
static struct planner_node model_of(const struct planner_cluster *c)
{
    struct planner_node best = {0};
    for (size_t i = 0; i < c->n_nodes; i++) {
        struct planner_node n = c->nodes[i];
        if (n.disk_free == PLANNER_UNKNOWN)
            continue;
        for (const struct planner_shard *s = c->shards; s < c->shards + c->n_shards; s++) {
            for (size_t k = 0; k < s->n_nodes; k++)
                n.disk_free += s->nodes[k] == n.id ? s->disk_bytes : 0;
        }
        if (n.disk_free > best.disk_free)
            best = n;
    }
    best.is_in = true;
    best.is_silent = false;
    return best;
}

/* The further nodes take their zones from the present ones in turn. */
static bool fits_with_nodes(struct trial *t, int n)
{
    struct planner_cluster *c = &t->larger;
    *c = *t->c;
    for (node_id id = UINT16_MAX; c->n_nodes < t->c->n_nodes + n; id--) {
        if (planner_find(c, id) >= 0)
            continue;
        struct planner_node *added = &c->nodes[c->n_nodes];
        *added = t->model;
        added->id = id;
        memcpy(added->zone, c->nodes[c->n_nodes++ % t->c->n_nodes].zone, sizeof added->zone);
    }
    return fits(t, c, t->aim);
}

static bool fits_with_shards(struct trial *t, int n)
{
    struct planner_aim aim = *t->aim;
    aim.n_shards = (uint16_t)n;
    return fits(t, t->c, &aim);
}

/* Bisects between a number that fits and one that does not. */
static uint16_t nearest(struct trial *t, bool (*fits_with)(struct trial *t, int n), int good,
                        int bad)
{
    while (abs(good - bad) > 1) {
        int middle = (good + bad) / 2;
        *(fits_with(t, middle) ? &good : &bad) = middle;
    }
    return (uint16_t)good;
}

static uint16_t more_nodes(struct trial *t)
{
    int most = CLUSTER_NODES_MAX - t->c->n_nodes;
    for (int bad = 0, n = 1; t->model.id && bad < most; bad = n, n = 2 * n < most ? 2 * n : most) {
        if (fits_with_nodes(t, n))
            return nearest(t, fits_with_nodes, n, bad);
    }
    return 0;
}

static uint16_t most_shards(struct trial *t)
{
    int least = t->c->n_shards + 1;
    if (t->aim->n_shards <= least || !fits_with_shards(t, least))
        return 0;
    return nearest(t, fits_with_shards, least, t->aim->n_shards);
}

static uint8_t most_replicas(struct trial *t)
{
    struct planner_aim aim = *t->aim;
    while (aim.n_replicas > t->c->n_replicas + 2) {
        aim.n_replicas = (uint8_t)(aim.n_replicas - 2);
        if (fits(t, t->c, &aim))
            return aim.n_replicas;
    }
    return 0;
}

struct planner_advice planner_advise(const struct planner_cluster *c, const struct planner_aim *aim)
{
    struct trial t = {.c = c, .aim = aim, .model = model_of(c)};
    struct planner_advice a = {.model = t.model.id};
    a.more_nodes = more_nodes(&t);
    a.n_shards = most_shards(&t);
    a.n_replicas = most_replicas(&t);
    return a;
}

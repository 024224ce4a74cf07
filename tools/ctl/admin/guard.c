#include "guard.h"

#include <health/majority.h>

#include <stdarg.h>
#include <stdio.h>
#include <string.h>

static void put(char *text, size_t size, const char *fmt, ...)
    __attribute__((format(printf, 3, 4)));
static void put(char *text, size_t size, const char *fmt, ...)
{
    size_t at = strlen(text);
    va_list args;
    va_start(args, fmt);
    (void)vsnprintf(text + at, size - at, fmt, args);
    va_end(args);
}

static bool answers_for(const struct cluster_status *v, uint16_t node, uint16_t shard)
{
    return cluster_status_replica(cluster_status_node(v, node), shard) != NULL;
}

/* True if the shard stays available without the node. */
static bool stays_available(const struct cluster_status *v, uint16_t node, uint16_t shard,
                            struct node_set *silent)
{
    const struct oneid_replica *witness = majority_witness(v, shard);
    size_t n_remain = 0, n_answer = 0;
    for (size_t i = 0; witness && i < witness->n_peers; i++) {
        const struct oneid_peer *m = witness->peers[i];
        if (m->role != ONEID_VOTER || m->node == node)
            continue;
        n_remain++;
        if (answers_for(v, m->node, shard))
            n_answer++;
        else
            node_set_add(silent, m->node);
    }
    if (n_remain > 0)
        return 2 * n_answer > n_remain;
    if (witness && witness->is_leader && answers_for(v, node, shard))
        return true; /* its data moves first */
    node_set_add(silent, node);
    return false;
}

static bool holds(const struct oneid_placement *p, uint16_t node)
{
    for (size_t i = 0; i < p->n_holders; i++) {
        if (p->holders[i]->node == node)
            return true;
    }
    return false;
}

static size_t n_named(const struct guard *g)
{
    size_t most = sizeof g->shards / sizeof g->shards[0];
    return g->n_shards < most ? g->n_shards : most;
}

static void add_shard(struct guard *g, uint16_t shard)
{
    size_t at = g->n_shards++;
    if (at < n_named(g))
        g->shards[at] = shard;
}

static void name_shards(struct guard *g)
{
    put(g->what, sizeof g->what, "shard%s", g->n_shards == 1 ? "" : "s");
    for (size_t i = 0; i < n_named(g); i++)
        put(g->what, sizeof g->what, "%s %u", i ? "," : "", g->shards[i]);
    if (g->n_shards > n_named(g))
        put(g->what, sizeof g->what, " and %zu more", g->n_shards - n_named(g));
}

static void describe(const struct cluster_status *v, uint16_t node, const struct node_set *silent,
                     struct guard *g)
{
    name_shards(g);
    put(g->what, sizeof g->what, " would have no majority without node %u", node);
    for (size_t i = 0; i < silent->n; i++) {
        const struct oneid_node *n = cluster_status_node(v, silent->nodes[i]);
        put(g->what, sizeof g->what, "%s node %u %s", i ? "," : ":", silent->nodes[i],
            n ? "does not have it yet" : "does not answer");
    }
    if (silent->n == 1 && silent->nodes[0] == node)
        put(g->help, sizeof g->help,
            "nobody else has them: start node %u, whose data goes elsewhere before it leaves",
            node);
    else if (silent->n > 0)
        put(g->help, sizeof g->help,
            "start node %u, or replace it first: oneidctl node replace %u NEW ENDPOINT",
            silent->nodes[0], silent->nodes[0]);
    else
        put(g->help, sizeof g->help, "see oneidctl check");
}

bool guard_task(const struct cluster_status *v, uint16_t node, struct guard *out)
{
    const struct oneid_map *m = cluster_status_map(v);
    struct majority worst = {0}, of_shard;
    *out = (struct guard){.n_shards = 0};
    for (size_t i = 0; m && i < m->n_shards; i++) {
        bool is_splitting = m->child && m->child->parent == m->shards[i]->shard;
        if (!is_splitting && !majority_is_needed(m->shards[i], node))
            continue;
        majority_of(v, m->shards[i]->shard, &of_shard);
        if (!majority_is_lost(&of_shard))
            continue;
        if (out->n_shards == 0 || of_shard.n_usable < worst.n_usable)
            worst = of_shard;
        out->is_led = of_shard.is_led && (out->n_shards == 0 || out->is_led);
        add_shard(out, m->shards[i]->shard);
    }
    if (out->n_shards == 0)
        return true;
    name_shards(out);
    put(out->what, sizeof out->what, " %s no majority, so the task could never end",
        out->n_shards == 1 ? "has" : "have");
    majority_advise(&worst, out->help, sizeof out->help);
    return false;
}

bool guard_removal(const struct cluster_status *v, uint16_t node, struct guard *out)
{
    const struct oneid_map *m = cluster_status_map(v);
    struct node_set silent = {.n = 0};
    *out = (struct guard){.n_shards = 0};
    for (size_t i = 0; m && i < m->n_shards; i++) {
        uint16_t shard = m->shards[i]->shard;
        if (holds(m->shards[i], node) && !stays_available(v, node, shard, &silent))
            add_shard(out, shard);
    }
    if (out->n_shards > 0)
        describe(v, node, &silent, out);
    return out->n_shards == 0;
}

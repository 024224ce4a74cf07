#include <health/majority.h>

#include <base/coded.h>
#include <health/reporters.h>

#include <stdio.h>

const struct oneid_replica *majority_witness(const struct cluster_status *v, uint16_t shard)
{
    const struct oneid_reports *any = cluster_status_any(v);
    uint16_t node = 0;
    const struct oneid_replica *best = cluster_status_leader(v, shard, &node);
    if (best)
        return best;
    for (size_t i = 0; any && i < any->n_nodes; i++) {
        const struct oneid_replica *r =
            cluster_status_replica(cluster_status_node(v, any->nodes[i]->node), shard);
        if (r && r->n_peers > 0 && (!best || r->term > best->term))
            best = r;
    }
    return best;
}

static bool refuses_router(const struct cluster_status *v, uint16_t node)
{
    for (const struct router_state *r = v->routers; r < v->routers + v->n_routers; r++) {
        const struct oneid_link *l = r->status ? setup_link(r->status->router->setup, node) : NULL;
        if (l && l->trouble != ONEID_KEY_UNLISTED && l->trouble != ONEID_OTHER_RESTORE)
            return true;
    }
    return false;
}

static void count_usable(const struct oneid_replica *r, struct majority *m)
{
    m->n_usable++;
    m->is_led |= r && (r->is_leader || r->leader);
}

/* `folder` 0: not known. A node that answers without the replica is still opening it. */
static void count_voter(const struct cluster_status *v, uint16_t shard, uint16_t node,
                        uint64_t folder, struct majority *m)
{
    const struct oneid_node *n = cluster_status_heard(v, node);
    const struct oneid_replica *r = cluster_status_replica(n, shard);
    m->n_voters++;
    if (!n)
        node_set_add(refuses_router(v, node) ? &m->kept_out : &m->silent, node);
    else if (r && r->damage[0])
        node_set_add(&m->damaged, node);
    else if (n->is_forming || (r && (folder ? r->folder != folder : r->n_peers == 0)))
        node_set_add(&m->emptied, node);
    else
        count_usable(r, m);
}

void majority_of(const struct cluster_status *v, uint16_t shard, struct majority *out)
{
    const struct oneid_replica *witness = majority_witness(v, shard);
    const struct oneid_map *map = cluster_status_map(v);
    *out = (struct majority){0};
    for (size_t i = 0; witness && i < witness->n_peers; i++) {
        const struct oneid_peer *p = witness->peers[i];
        if (p->role == ONEID_VOTER)
            count_voter(v, shard, p->node, p->folder, out);
    }
    if (witness || !map || shard >= map->n_shards)
        return;
    for (size_t i = 0; i < map->shards[shard]->n_holders; i++) {
        const struct oneid_holder *h = map->shards[shard]->holders[i];
        if (h->settled)
            count_voter(v, shard, h->node, 0, out);
    }
}

bool majority_is_lost(const struct majority *m)
{
    return m->n_voters > 0 && 2 * m->n_usable <= m->n_voters;
}

void majority_advise(const struct majority *m, char *out, size_t size)
{
    char damaged[128] = "", emptied[128] = "", first[224] = "";
    if (m->kept_out.n > 0) { /* nothing may be lost, so no advice that loses data */
        (void)snprintf(
            out, size,
            CODED_AROUND(nodes_kept_out, (1),
                         "keys or addresses keep out %s: mend that first, as oneidctl check says"),
            node_set_names(&m->kept_out).text);
        return;
    }
    if (m->damaged.n > 0)
        (void)snprintf(damaged, sizeof damaged,
                       CODED_AROUND(state_damaged_on, (1), "; the state is damaged on %s"),
                       node_set_names(&m->damaged).text);
    if (m->emptied.n > 0)
        (void)snprintf(emptied, sizeof emptied,
                       CODED_AROUND(folder_lost_on, (1), "; the folder was lost on %s"),
                       node_set_names(&m->emptied).text);
    if (m->silent.n > 0)
        (void)snprintf(
            first, sizeof first,
            "%s" CODED_AROUND(start_silent_nodes, (1), "Start %s if %s can return; otherwise"),
            m->is_led
                ? CODED(voter_has_leader, "A voter still has a leader: check the network first. ")
                : "",
            node_set_names(&m->silent).text, m->silent.n == 1 ? "it" : "they");
    else if (m->damaged.n > 0 && m->n_usable > 0)
        (void)snprintf(
            first, sizeof first,
            CODED(damaged_replicas_fetch, "Damaged replicas fetch a sound one; if that fails"));
    else
        (void)snprintf(first, sizeof first, CODED(way_out, "The way out"));
    (void)snprintf(out, size,
                   CODED(majority_missing,
                         "%zu of %zu voters are usable, and a majority is needed") "%s%s. %s: %s",
                   m->n_usable, m->n_voters, damaged, emptied, first,
                   m->n_usable > 0 ? MAJORITY_SALVAGE : MAJORITY_RESTORE);
}

bool majority_is_needed(const struct oneid_placement *p, uint16_t node)
{
    for (size_t i = 0; i < p->n_holders; i++) {
        if (p->holders[i]->node == node)
            return true;
    }
    return p->shard == 0;
}

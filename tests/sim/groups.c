#include "groups.h"

#include "forks.h"

#include <cluster/split.h>
#include <group.h>

#include <inttypes.h>

const struct cluster_map *groups_map(const struct world *w)
{
    const struct cluster_map *map = machine_map(w->shards[0].machine);

    return map ? map : &w->map;
}

uint32_t groups_number(const struct world *w)
{
    return cluster_map_groups(groups_map(w));
}

static bool is_running(const struct hosted *h)
{
    return h->live.group && group_board(h->live.group)->phase == SHARD_RUNNING;
}

struct hosted *groups_leader(struct world *w, uint32_t shard)
{
    struct hosted *leader = NULL;

    for (uint32_t i = 0; i < w->plan.n_nodes; i++) {
        struct hosted *h = &w->nodes[i].hosted[shard];
        if (is_running(h) && h->status.is_leader && h->split == w->shards[shard].child.split &&
            (!leader || h->status.term > leader->status.term))
            leader = h;
    }
    return leader;
}

/* True: the voters are the map's holders, all have their files, and none knows of a membership
 * change or a later term. */
static bool is_settled(struct world *w, shard_id shard)
{
    const struct cluster_map *map = groups_map(w);
    const struct hosted *leader = groups_leader(w, shard);
    struct replica_member list[GROUP_MEMBERS_MAX];

    if (!leader || map->shards[shard].is_moving)
        return false;
    size_t n = replica_members(leader->live.group->replica, list, GROUP_MEMBERS_MAX);
    for (const struct replica_member *m = list; m < list + n; m++) {
        node_id node = node_of_replica(m->id);
        const struct hosted *h = &w->nodes[node - 1].hosted[shard];
        if (m->role != REPLICA_VOTER || !cluster_map_holder(map, shard, node) || h->id != m->id ||
            h->is_damaged || h->status.is_changing || h->status.term > leader->status.term)
            return false;
    }
    return n == map->shards[shard].n_holders;
}

bool groups_is_founding(struct world *w, uint32_t node)
{
    return forks_pending(w) && !forks_is_ready(w) &&
           split_under_way(groups_map(w))->nodes[0] == w->nodes[node].id;
}

bool groups_can_lose(struct world *w, uint32_t node)
{
    const struct cluster_map *map = groups_map(w);

    for (shard_id s = 0; s < groups_number(w) - groups_is_founding(w, node); s++) {
        if (cluster_map_holder(map, s, w->nodes[node].id) &&
            (map->shards[s].n_holders < 3 || !is_settled(w, s)))
            return false;
    }
    return map != &w->map;
}

static bool is_as_mapped(struct world *w, const struct sim_node *n, shard_id shard)
{
    const struct hosted *h = &n->hosted[shard];

    if (!n->up || n->drain_until)
        return false;
    if (!cluster_map_holder(groups_map(w), shard, n->id))
        return h->id == 0 && !h->live.state;
    return is_running(h) && h->live.state->applied == w->shards[shard].committed;
}

bool groups_have_task(const struct world *w)
{
    const struct cluster_map *map = groups_map(w);

    for (const struct node_task *t = map->tasks; t < map->tasks + map->n_tasks; t++) {
        if (t->state != NODE_TASK_DONE && t->state != NODE_TASK_CANCELLED)
            return true;
    }
    return false;
}

bool groups_are_whole(struct world *w)
{
    bool all = forks_are_over(w) && !groups_have_task(w);

    for (shard_id s = 0; s < SHARDS_MAX; s++) {
        all = all && (s >= w->n_shards || is_settled(w, s));
        for (uint32_t i = 0; i < w->plan.n_nodes; i++)
            all = all && is_as_mapped(w, &w->nodes[i], s);
    }
    return all;
}

bool groups_are_led_as_wanted(struct world *w)
{
    for (uint32_t s = 0; s < w->n_shards; s++) {
        const struct hosted *h = groups_leader(w, s);
        if (!h || w->nodes[h->node].id != groups_map(w)->shards[s].holders[0].node)
            return false;
    }
    return true;
}

bool groups_are_clean(struct world *w)
{
    for (const struct sim_node *n = w->nodes; n < w->nodes + w->plan.n_nodes; n++) {
        if (n->log.first || n->n_working > 0)
            return false;
        for (const struct hosted *h = n->hosted; h < n->hosted + w->n_shards; h++) {
            if (is_running(h) && (h->live.group->turn->jobs[h->shard] > 0 ||
                                  h->scrubbed != machine_erasures(w->shards[h->shard].machine)))
                return false;
        }
    }
    return true;
}

bool groups_is_quiet(struct world *w, uint32_t shard)
{
    for (uint32_t i = 0; i < w->plan.n_nodes; i++) {
        const struct hosted *h = &w->nodes[i].hosted[shard];
        if (is_running(h) && !h->live.group->is_quiet)
            return false;
    }
    return true;
}

static void trace_replica(const struct hosted *h)
{
    const struct replica_status *st = &h->status;
    struct replica_member list[GROUP_MEMBERS_MAX];
    size_t n = is_running(h) ? replica_members(h->live.group->replica, list, GROUP_MEMBERS_MAX) : 0;

    world_trace(h->world,
                "  n%u is %" PRIx64 ": term %" PRIu64 " leader %" PRIx64 " log %" PRIu64
                "..%" PRIu64 " commit %" PRIu64 " saved %" PRIu64 " changing %d damaged %d",
                h->node, h->id, st->term, st->leader_id, st->first, st->last, st->commit,
                h->saved.applied, st->is_changing, h->is_damaged);
    for (size_t i = 0; i < n; i++)
        world_trace(h->world, "    %" PRIx64 " role %d match %" PRIu64, list[i].id,
                    (int)list[i].role, list[i].match);
}

void groups_trace(struct world *w)
{
    for (uint32_t s = 0; s < groups_number(w); s++) {
        const struct map_shard *p = &groups_map(w)->shards[s];
        world_trace(w, "s%u wants the first %u, moving %d", s, p->n_replicas, p->is_moving);
        for (size_t i = 0; i < p->n_holders; i++)
            trace_replica(&w->nodes[p->holders[i].node - 1].hosted[s]);
    }
}

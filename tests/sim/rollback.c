#include "rollback.h"

#include "files.h"
#include "forks.h"
#include "groups.h"
#include "hosts.h"
#include "unguard.h"

#include <string.h>

/* The run that loses an entry without the guard: two nodes commit what a third one lacks. One of
 * the two goes back, and the other is slow for two election timeouts. If the node has a proof of
 * its loss by then, the other stays away for longer.
 *
 *   OFF    NO_SNAPSHOT ─▶ AGEING ─▶ LAGGING ─▶ SLOW ─▶ (AWAY) ─▶ MENDING ─▶ NO_SNAPSHOT */
enum stage { OFF, NO_SNAPSHOT, AGEING, LAGGING, SLOW, AWAY, MENDING };

static struct {
    enum stage stage;
    struct rng rng;
    msec_t until;
    uint32_t laggard;
    struct sim_node disk; /* the snapshot: only the fields of the disk, and the number */
    bool went_back[NODES_MAX];
    uint64_t committed[SHARDS_MAX]; /* at the last rollback */
} run;

static uint32_t below(uint32_t n)
{
    return (uint32_t)rng_below(&run.rng, n);
}

void rollback_set_guards(const struct world *w, struct replica *r)
{
    unguard_rollbacks(r, w->mutation == MUTATION_NO_WITNESSES, w->mutation == MUTATION_MATCH_STAYS);
}

void rollback_open(struct world *w)
{
    bool is_chosen = w->mutation == MUTATION_NONE ? w->seed % 3 == 1
                                                  : w->mutation == MUTATION_NO_WITNESSES ||
                                                        w->mutation == MUTATION_MATCH_STAYS;

    memset(&run, 0, sizeof run);
    run.stage = is_chosen && w->plan.n_replicas >= 3 ? NO_SNAPSHOT : OFF;
    run.rng = rng_of_seed(~w->seed);
}

static void empty_disk(struct sim_node *n)
{
    for (struct hosted *h = n->hosted; h < n->hosted + SHARDS_MAX; h++)
        files_remove(h);
    buf_free(&n->members);
    buf_free(&n->map);
}

void rollback_close(void)
{
    empty_disk(&run.disk);
}

static void copy_disk(struct sim_node *to, const struct sim_node *from)
{
    empty_disk(to);
    to->number = from->number;
    to->folder = from->folder;
    to->rules = from->rules;
    buf_put(&to->members, from->members.data, from->members.len);
    buf_put(&to->map, from->map.data, from->map.len);
    for (size_t s = 0; s < SHARDS_MAX; s++) {
        struct hosted *h = &to->hosted[s];
        const struct hosted *source = &from->hosted[s];
        h->id = source->id;
        h->since = source->since;
        h->split = source->split;
        h->scrubbed = source->scrubbed;
        h->rewritten = source->rewritten;
        h->is_damaged = source->is_damaged;
        fake_disk_copy(&h->log, &source->log);
        image_copy(&h->saved, &source->saved);
    }
}

static bool is_calm(struct world *w, uint32_t node)
{
    return groups_can_lose(w, node) && !forks_pending(w) && !groups_have_task(w);
}

/* The child of an abandoned split may be its own only voter, which nothing protects. It has never
 * served, and its node is about to remove it. */
static bool has_abandoned_child(struct world *w, const struct sim_node *n)
{
    for (uint32_t s = groups_number(w); s < SHARDS_MAX; s++) {
        if (n->hosted[s].id)
            return true;
    }
    return false;
}

static void take_snapshot(struct world *w)
{
    const struct sim_node *n = &w->nodes[below(w->plan.n_nodes)];

    if (!is_calm(w, n->number) || has_abandoned_child(w, n))
        return;
    world_trace(w, "snapshot of n%u", n->number);
    copy_disk(&run.disk, n);
    run.until = w->now + (below(2) ? 0 : below(2500));
    run.stage = AGEING;
}

static void cut_from_nodes(struct world *w, uint32_t node)
{
    memset(w->cut, 0, sizeof w->cut);
    for (uint32_t i = 0; i < w->plan.n_nodes; i++)
        w->cut[node][i] = w->cut[i][node] = i != node;
}

static bool are_all_up(const struct world *w)
{
    for (const struct sim_node *n = w->nodes; n < w->nodes + w->plan.n_nodes; n++) {
        if (!n->up || n->drain_until)
            return false;
    }
    return true;
}

/* One of the other nodes, but not `except`. */
static uint32_t other_node(const struct world *w, uint32_t except)
{
    uint32_t node;

    do
        node = below(w->plan.n_nodes);
    while (node == run.disk.number || node == except);
    return node;
}

static void begin_lag(struct world *w)
{
    if (!are_all_up(w) || !is_calm(w, run.disk.number))
        return;
    /* A rollback is safe only if the other voters answer within three election timeouts. */
    for (struct sim_node *n = w->nodes; n < w->nodes + w->plan.n_nodes; n++) {
        n->full_until = n->hangs_until = n->starved_until = n->slow_ms = 0;
        hosts_end_pause(n);
    }
    run.laggard = other_node(w, run.disk.number);
    cut_from_nodes(w, run.laggard);
    run.until = w->now + below(400);
    run.stage = LAGGING;
}

static void go_back(struct world *w)
{
    struct sim_node *n = &w->nodes[run.disk.number];
    bool do_all_restart = below(4) == 0;

    run.stage = AGEING;
    if (!are_all_up(w) || !is_calm(w, n->number))
        return;
    world_trace(w, "n%u goes back", n->number);
    for (uint32_t i = 0; i < w->plan.n_nodes; i++) {
        if (i == n->number || do_all_restart)
            hosts_crash(&w->nodes[i], 1);
        w->last_arrival[i][n->number] = w->last_arrival[n->number][i] = 0; /* new connections */
    }
    copy_disk(n, &run.disk);
    run.went_back[n->number] = true;
    for (uint32_t s = 0; s < w->n_shards; s++)
        run.committed[s] = w->shards[s].committed;
    w->seen.rollbacks++;
    cut_from_nodes(w, other_node(w, run.laggard));
    run.until = w->now + below(2 * w->plan.election_ms - 60);
    run.stage = SLOW;
}

static bool has_proof(const struct sim_node *n)
{
    return n->up && node_board(n->core)->losses > 0;
}

/* A leader that has just started does not know its commit index, so the model's counts too. */
static bool has_mended(struct world *w)
{
    const struct sim_node *n = &w->nodes[run.disk.number];

    for (uint32_t s = 0; s < groups_number(w); s++) {
        const struct hosted *leader = groups_leader(w, s), *h = &n->hosted[s];
        if (cluster_map_holder(groups_map(w), (shard_id)s, n->id) &&
            (!leader || h->status.term != leader->status.term ||
             h->status.stored < leader->status.commit || h->status.commit < run.committed[s] ||
             h->status.stored < run.committed[s]))
            return false;
    }
    return is_calm(w, n->number);
}

bool rollback_is_under_way(void)
{
    return run.stage >= LAGGING;
}

bool rollback_strike(struct world *w)
{
    if (run.stage == AGEING && w->nodes[run.disk.number].folder != run.disk.folder)
        run.stage = NO_SNAPSHOT; /* the folder was lost since */
    if (w->now < run.until)
        return rollback_is_under_way();
    if (run.stage == NO_SNAPSHOT) {
        take_snapshot(w);
    } else if (run.stage == AGEING) {
        begin_lag(w);
    } else if (run.stage == LAGGING) {
        go_back(w);
    } else if (run.stage == SLOW && has_proof(&w->nodes[run.disk.number])) {
        run.until = w->now + 6 * (msec_t)w->plan.election_ms;
        run.stage = AWAY;
    } else if (run.stage == SLOW || run.stage == AWAY) {
        memset(w->cut, 0, sizeof w->cut);
        run.until = w->now + w->plan.election_ms;
        run.stage = MENDING;
    } else if (run.stage == MENDING && has_mended(w)) {
        run.stage = NO_SNAPSHOT;
    }
    return rollback_is_under_way();
}

void rollback_check_loss(const struct hosted *h, const struct replica *r)
{
    if (replica_get_loss(r)->count > 0 && !run.went_back[h->node])
        world_fail(h->world, "n%u s%u says that its sound disk went back", h->node, h->shard);
}

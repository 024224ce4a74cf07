#include "leases.h"

#include "forks.h"
#include "groups.h"
#include "hosts.h"
#include "unguard.h"

#include <group.h>

#include <inttypes.h>
#include <string.h>

/* Of CLOCK_RATE_EXACT. The slow one is to the exact one as 0.9 is to 1.1. No clock is faster,
 * because the log's time follows it while no majority answers. */
enum { SLOW_RATE = 818, WILD_RATE = 300 };
enum { READS = 500, COUPS = 50, TRANSFERS = 20, OPTS_OUT = 200 }; /* of 1000 */
enum { PROMISE_MS = 250 };
enum { COUP_NONE, COUP_RESTARTS, COUP_ENDS };

bool leases_are_mutated(enum mutation m)
{
    return m >= MUTATION_LEASE_DRIFT && m <= MUTATION_LEASE_OUTLIVES_TRANSFER;
}

msec_t leases_clock_rate(struct world *w)
{
    if (!w->plan.has_leases || world_chance(w, 500))
        return CLOCK_RATE_EXACT;
    return w->mutation == MUTATION_LEASE_DRIFT ? WILD_RATE : SLOW_RATE;
}

const struct cluster_config *leases_config(struct sim_node *n, const struct cluster_config *common)
{
    static struct cluster_config configs[NODES_MAX];
    struct cluster_config *c = &configs[n->number];
    struct world *w = n->world;

    if (!w->plan.has_leases)
        return common;
    *c = *common;
    c->has_leases = !world_chance(w, OPTS_OUT);
    c->election_ms += world_chance(w, OPTS_OUT) ? c->election_ms / 2 : 0;
    return c;
}

void leases_set_guards(const struct world *w, struct replica *r)
{
    unguard_leases(r, w->mutation == MUTATION_PROMISE_BROKEN,
                   w->mutation == MUTATION_START_FORGETS_PROMISE,
                   w->mutation == MUTATION_LEASE_OUTLIVES_TRANSFER);
}

/* --- faults --- */

static void cut_link(struct world *w, uint32_t other)
{
    w->cut[w->coup.leader][other] = w->cut[other][w->coup.leader] = true;
}

/* The leader lives on, while the others take it for dead and elect at once. In half of the coups
 * its lease first comes to rest on one voter. That one restarts, and hears the leader only until
 * its question is answered. */
static void begin_coup(struct world *w, const struct hosted *h)
{
    const struct map_shard *p = &groups_map(w)->shards[h->shard];
    uint32_t leader = h->node, voter = leader;

    if (h->shard < groups_map(w)->n_shards && world_chance(w, 750))
        voter = p->holders[world_between(w, 0, p->n_replicas - 1U)].node - 1U;
    world_trace(w, "a coup against n%u", leader);
    w->coup.leader = leader;
    w->coup.voter = voter;
    w->coup.stage = voter == leader ? COUP_ENDS : COUP_RESTARTS;
    w->coup.at_ms = w->now + (voter == leader ? 0 : PROMISE_MS);
    memset(w->cut, 0, sizeof w->cut);
    for (uint32_t i = 0; i < w->plan.n_nodes; i++) {
        if (i != leader && i != voter)
            cut_link(w, i);
    }
}

static void advance_coup(struct world *w)
{
    bool has_voter = w->coup.voter != w->coup.leader;

    if (w->coup.stage == COUP_NONE || w->now < w->coup.at_ms)
        return;
    if (w->coup.stage == COUP_RESTARTS)
        hosts_crash(&w->nodes[w->coup.voter], 1);
    else if (has_voter)
        cut_link(w, w->coup.voter);
    for (uint32_t i = 0; i < w->plan.n_nodes; i++) {
        if (i != w->coup.leader)
            hosts_end_link(&w->nodes[i], w->coup.leader);
    }
    w->coup.stage = w->coup.stage == COUP_RESTARTS ? COUP_ENDS : COUP_NONE;
}

void leases_strike(struct world *w)
{
    if (!w->plan.has_leases)
        return;
    for (uint32_t s = 0; s < groups_number(w); s++) {
        for (struct sim_node *n = w->nodes; n < w->nodes + w->plan.n_nodes; n++) {
            if (n->up && n->hosted[s].status.is_leader && world_chance(w, READS))
                hosts_inject(n, s, &(struct command){.type = COMMAND_GET, .profile = 1});
        }
    }
    uint32_t shard = world_between(w, 0, groups_number(w) - 1);
    const struct hosted *h = groups_leader(w, shard);
    if (h && world_chance(w, TRANSFERS))
        hosts_inject(
            &w->nodes[h->node], shard,
            &(struct command){.type = COMMAND_LEAD, .other = world_between(w, 1, w->plan.n_nodes)});
    if (h && w->plan.cut && w->coup.stage == COUP_NONE && world_chance(w, COUPS))
        begin_coup(w, h);
    advance_coup(w);
}

/* --- checks --- */

void leases_check_election(struct hosted *h, uint64_t term)
{
    struct world *w = h->world;
    struct model *s = forks_model_of(h);

    s->led_term = term > s->led_term ? term : s->led_term;
    for (struct sim_node *n = w->nodes; n < w->nodes + w->plan.n_nodes; n++) {
        struct hosted *old = &n->hosted[h->shard];
        if (n->up && node_board(n->core)->shards[h->shard].is_leader && old->live.group &&
            forks_model_of(old) == s && old->status.term < term &&
            unguard_has_lease_at(old->live.group->replica, hosts_mono_ms(n)))
            world_fail(w, "n%u s%u leads in term %" PRIu64 " within the lease of n%u", h->node,
                       h->shard, term, n->number);
    }
}

void leases_check_read(struct hosted *h)
{
    if (!replica_has_lease(h->live.group->replica))
        return;
    h->world->seen.lease_reads++;
    if (h->status.term < forks_model_of(h)->led_term)
        world_fail(h->world, "n%u s%u uses its lease after another's election", h->node, h->shard);
}

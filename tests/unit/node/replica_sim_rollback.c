/* A voter comes back from a snapshot of its disk. Another one was cut off before, and a third is
 * slow afterwards, so the first two could elect a leader without a committed entry. No other fault
 * begins until it has caught up: a witness that stays away cannot protect anything. */
#include "replica_sim_world.h"

#include <replica_internal.h> /* node/raft: the configuration */

static bool is_among_voters(const struct sim_node *n)
{
    const struct raft_configuration *c = n->r.replica ? &n->r.replica->raft.configuration : NULL;
    return c && configuration_voters(c) >= 3 && configuration_is_voter(c, n->id);
}

static void cut_off_another(struct sim *s, unsigned except)
{
    struct sim_rollback *b = &s->rollback;
    do
        b->cut_off = 1 + sim_below(s, s->n);
    while (b->cut_off == b->node || b->cut_off == except);
    memset(s->part, 0, sizeof s->part);
    s->part[b->cut_off] = 1;
}

static void take_snapshot(struct sim *s)
{
    struct sim_rollback *b = &s->rollback;
    const struct sim_node *n = &s->nodes[1 + sim_below(s, s->n)];
    if (!is_among_voters(n) || n->r.installing)
        return;
    fake_disk_copy(&b->disk, &n->r.disk);
    b->saved = n->r.saved;
    b->node = n->id;
    b->until = s->env.now + sim_below(s, 1000);
    b->stage = ROLLBACK_AGEING;
}

static void begin_lag(struct sim *s)
{
    for (unsigned i = 1; i <= s->n; i++) {
        s->nodes[i].r.slow = 0;
        if (!s->nodes[i].r.replica)
            fake_replica_start(&s->nodes[i].r);
    }
    s->drop = 0;
    s->delay_max = s->delay_max < 15 ? s->delay_max : 15;
    s->env.disk_max = s->env.disk_max < 30 ? s->env.disk_max : 30;
    s->rollback.stage = ROLLBACK_LAGGING;
    s->rollback.until = s->env.now + 400 + sim_below(s, 400);
    cut_off_another(s, 0);
}

static void go_back(struct sim *s)
{
    struct sim_rollback *b = &s->rollback;
    struct sim_node *n = &s->nodes[b->node];
    bool do_all_restart = sim_below(s, 4) == 0;
    for (unsigned i = 1; i <= s->n; i++) {
        if (s->nodes[i].r.replica && (i == b->node || do_all_restart))
            node_crash(s, &s->nodes[i]);
    }
    fake_disk_copy(&n->r.disk, &b->disk);
    n->r.saved = b->saved;
    n->went_back = true;
    s->result->counts.rollbacks++;
    b->stage = ROLLBACK_SLOW;
    b->until = s->env.now + sim_below(s, 2 * (unsigned)s->env.options.election_timeout_ms);
    cut_off_another(s, b->cut_off);
    for (unsigned i = 1; i <= s->n; i++) {
        if (!s->nodes[i].r.replica)
            fake_replica_start(&s->nodes[i].r);
    }
}

bool rollback_is_under_way(const struct sim *s)
{
    return s->rollback.stage >= ROLLBACK_LAGGING;
}

void rollback_step(struct sim *s)
{
    struct sim_rollback *b = &s->rollback;
    if (!s->options.rolls_back || s->env.now < b->until)
        return;
    if (b->stage == ROLLBACK_NONE) {
        take_snapshot(s);
    } else if (b->stage == ROLLBACK_AGEING) {
        begin_lag(s);
    } else if (b->stage == ROLLBACK_LAGGING) {
        go_back(s);
    } else if (b->stage == ROLLBACK_SLOW) {
        memset(s->part, 0, sizeof s->part);
        b->needed = s->acknowledged + 1;
        b->stage = ROLLBACK_MENDING;
    } else if (s->nodes[b->node].r.state.applied >= b->needed) {
        b->stage = ROLLBACK_NONE;
    }
}

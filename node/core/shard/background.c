#include "background.h"

#include "relay.h"

#include <core/transfer/message.h>

enum {
    LOOK_MS = 200,
    SILENT_MS = 5000, /* five hellos */
    ASKING_MS = 5000, /* a fetch repeats its question sooner */
    HOLD_MS = 15000,  /* the first; each further one may last four times as long */
    HOLDS_MAX = 7
};

static struct group *group_of(const struct background *b)
{
    return b->applier->group;
}

/* Zero: the group, as far as this replica knows it, has none on that node. */
static struct replica_member member_on(const struct group *g, node_id node)
{
    struct replica_member list[GROUP_MEMBERS_MAX];
    size_t n = g->replica ? replica_members(g->replica, list, GROUP_MEMBERS_MAX) : 0;
    for (size_t i = 0; i < n; i++) {
        if (node_of_replica(list[i].id) == node)
            return list[i];
    }
    return (struct replica_member){0};
}

/* Only the leader knows of a replica that is lost on a node that answers. */
static bool is_missing(const struct group *g, node_id node)
{
    struct board *board = g->turn->board;
    if (node == board->node)
        return !g->replica || g->state_from || member_on(g, node).role != REPLICA_VOTER;
    if (!g->role.leader)
        return g->turn->now - board_heard_ms(board, node) >= SILENT_MS;
    struct replica_member m = member_on(g, node);
    return m.role != REPLICA_VOTER || !group_is_near(g, m.id);
}

static bool lacks_replica(const struct group *g)
{
    const struct map_shard *p = group_place(g);
    for (const struct map_replica *h = p->holders; h < p->holders + p->n_holders; h++) {
        if (h->settled && is_missing(g, h->node))
            return true;
    }
    return false;
}

/* From READY on, the parent's log grows without a limit, and requests will wait for the mirror. The
 * fork waits only for the mirror's leader, so its other voters must stay close to that. */
static bool is_catching_up(const struct applier *a)
{
    const struct group *g = a->group;
    if (a->mirror.is_on && a->split.id == a->mirror.split)
        return false;
    if (a->mirror.is_on && (g->role.leader || a->backlog_bytes < (size_t)2 * RELAY_BYTES))
        return true;
    return group_place(g)->is_moving && member_on(g, g->turn->board->node).role != REPLICA_VOTER;
}

/* With a second voter, requests begin to wait for the network. That is no queue. */
static void follow_voters(struct background *b)
{
    struct group *g = group_of(b);
    struct replica_status st = {0};
    if (g->replica)
        replica_get_status(g->replica, &st);
    if (b->is_alone && st.n_voters > 1)
        g->usual_commit = g->usual_read = (struct yield_usual){0};
    b->is_alone = st.n_voters == 1;
}

static void follow_lag(struct background *b)
{
    const struct turn *t = group_of(b)->turn;
    msec_t time_ms = board_time_ms(t->board, t->now);
    if (!group_of(b)->is_catching_up && !b->applier->mirror.is_on)
        b->chase = (struct yield_chase){0};
    else if (b->applier->time_ms != b->time_ms && time_ms)
        yield_chase(&b->chase, time_ms - b->applier->time_ms, t->now);
    b->time_ms = b->applier->time_ms;
}

void background_step(struct background *b)
{
    struct group *g = group_of(b);
    const struct turn *t = g->turn;
    const struct state *s = applier_state(b->applier);
    bool is_placed = t->map && cluster_map_holder(t->map, g->shard, t->board->node);
    bool has_task = is_placed && (group_place(g)->is_moving || relay_split(g));
    if (s)
        b->is_refilling = state_is_refilling(s);
    bool has_work = has_task || (is_placed && b->is_refilling);
    if (has_work && t->now - b->looked_ms >= LOOK_MS) {
        b->looked_ms = t->now;
        b->lacks_replica = lacks_replica(g);
        follow_voters(b);
    }
    if (!has_task)
        b->hold = (struct background_hold){0};
    g->is_catching_up = has_task && is_catching_up(b->applier);
    follow_lag(b);
    bool yields = has_work && !b->lacks_replica && !t->stopping_ms && !scrub_is_urgent(b->scrub);
    if (group_board(g)->yields != yields)
        group_board(g)->yields = yields;
}

/* --- further copies --- */

static bool is_asked(const struct background *b)
{
    return b->hold.asked_ms && group_of(b)->turn->now - b->hold.asked_ms < ASKING_MS;
}

bool background_is_holding(const struct background *b)
{
    return b->hold.since_ms && is_asked(b);
}

/* A fetch goes on asking while its copy is made, so a "no" lasts until the questions end. */
bool background_holds_copy(struct background *b, unsigned n_failed)
{
    const struct group *g = group_of(b);
    struct background_hold *h = &b->hold;
    msec_t now = g->turn->now;
    unsigned n = h->n + n_failed < HOLDS_MAX ? h->n + n_failed : HOLDS_MAX;
    if (!is_asked(b))
        h->since_ms = now;
    h->asked_ms = now;
    if (h->since_ms && (board_pace_of(g->turn->board, g->shard) >= YIELD_CALM ||
                        now - h->since_ms >= (msec_t)HOLD_MS << 2 * n)) {
        h->since_ms = 0;
        h->n++;
    }
    return h->since_ms != 0;
}

bool background_holds_fetch(struct background *b, const struct mail *fetch)
{
    const struct group *g = group_of(b);
    struct transfer_ask ask;
    if (!g->role.leader || transfer_ask_decode(fetch->envelope.body, &ask, NULL) != ERR_OK ||
        ask.type != TRANSFER_OPEN)
        return false;
    struct replica_member m = member_on(g, ask.node);
    return m.match > 0 && m.role != REPLICA_VOTER && background_holds_copy(b, 0);
}

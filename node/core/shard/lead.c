#include "lead.h"

#include "roster.h"

enum {
    ARCHIVING_MS = 15000, /* three cycles of an archiver */
    LOOK_MS = 200,
    SETTLED_MS = 3000, /* it leads this long before a transfer to the map's choice */
    PAGE_MS = 5000,    /* a listing counts as being read for this long after each request */
    /* The longest wait for listings. It has a limit because a rolling restart waits as well. */
    LISTINGS_MS = 4 * 60 * 1000,
    TRANSFER_TIMEOUT_MS = 1500,
    TRANSFER_RETRY_MS = 20000,
    STUCK_MS = 2000,
    STUCK_AGAIN_MS = 5000,
    STOPPING_TRIES = 2, /* if all nodes stop, they would pass leadership around forever */
    NEARLY_ALL = 16     /* entries that a successor may lack when submitting stops for it */
};

/* The group as its leader sees it now. */
struct sight {
    struct replica_status st;
    size_t n;
    struct replica_member members[GROUP_MEMBERS_MAX];
};

static void look(const struct group *g, struct sight *v)
{
    replica_get_status(g->replica, &v->st);
    v->n = replica_members(g->replica, v->members, GROUP_MEMBERS_MAX);
}

static const struct replica_member *member_on(const struct sight *v, node_id node)
{
    for (const struct replica_member *m = v->members; m < v->members + v->n; m++) {
        if (node_of_replica(m->id) == node)
            return m;
    }
    return NULL;
}

static const struct replica_member *voter_on(const struct sight *v, node_id node)
{
    for (const struct replica_member *m = v->members; m < v->members + v->n; m++) {
        if (node_of_replica(m->id) == node && m->role == REPLICA_VOTER)
            return m;
    }
    return NULL;
}

/* A leader whose disk is full or hangs answers nobody, and its heartbeats keep others from leading.
 */
static bool is_stuck(const struct group *g)
{
    return g->turn->board->disk_full || g->turn->board->disk_hang_ms ||
           (g->written_seq > g->durable_seq && g->turn->now - g->progress_ms >= STUCK_MS);
}

static bool append_barrier(struct group *g)
{
    struct replica_effects effects;
    enum error_code rc = replica_barrier(g->replica, group_wake(g), &effects);
    group_perform(g, &effects);
    return rc == ERR_OK;
}

/* --- leadership transfer --- */

bool lead_is_transferring(const struct lead *l)
{
    return l->successor && l->group->role.leader && l->group->role.term == l->term;
}

static void begin_transfer(struct lead *l, uint64_t successor)
{
    struct turn *t = l->group->turn;
    l->successor = successor;
    l->is_asked = false;
    l->hand_until = t->now + TRANSFER_TIMEOUT_MS;
    l->hand_again = t->now + TRANSFER_RETRY_MS;
    l->group->is_at_rest = false;
    bundles_release(&t->bundles);
    turn_due(t, t->now);
}

/* The engine sends TimeoutNow only once, and a successor that lacks entries ignores it.
 * @log leadership_transfer_timeout: The other node did not take over in time. The leader
 * retries. */
static void continue_transfer(struct lead *l, const struct sight *v)
{
    struct group *g = l->group;
    struct replica_effects effects;
    const struct replica_member *successor = voter_on(v, node_of_replica(l->successor));
    if (!successor || g->turn->now >= l->hand_until) {
        log_event(g->turn->board->log, LOG_LEVEL_INFO, "leadership_transfer_timeout",
                  "shard=%u node=%u", g->shard, node_of_replica(l->successor));
        l->successor = 0;
        return;
    }
    if (l->is_asked || successor->match != v->st.last ||
        (v->st.applied < v->st.last && !is_stuck(g)))
        return;
    l->is_asked = replica_transfer(g->replica, group_wake(g), successor->id, &effects) == ERR_OK;
    group_perform(g, &effects);
}

static struct reply refusal(enum error_code code, const char *text)
{
    return (struct reply){.status = REPLY_ERROR, .error = code, .text = bytes_of_str(text)};
}

void lead_transfer(struct lead *l, node_id to, struct reply *out)
{
    struct sight v;
    look(l->group, &v);
    const struct replica_member *successor = voter_on(&v, to);
    bool can_begin = l->group->role.leader && !lead_is_transferring(l);
    *out = (struct reply){.status = REPLY_OK};
    if (to == l->group->turn->board->node)
        return;
    if (!successor)
        *out = refusal(ERR_NOT_FOUND, "the node has no voter of the shard");
    else if (can_begin && v.st.is_changing) /* the replica would refuse */
        *out = refusal(ERR_BUSY, "the shard's replicas are changing");
    else if (can_begin)
        begin_transfer(l, successor->id);
}

static bool is_better(const struct replica_member *a, const struct replica_member *b)
{
    return a->is_lagging != b->is_lagging ? b->is_lagging : a->match > b->match;
}

/* The voter with the longest log, of those that answer and, if any, do not lag; 0: none. */
static uint64_t best_successor(const struct group *g, const struct sight *v)
{
    const struct replica_member *best = NULL;
    for (const struct replica_member *m = v->members; m < v->members + v->n; m++) {
        if (m->id != g->id && m->role == REPLICA_VOTER && group_is_near(g, m->id) &&
            (!best || is_better(m, best)))
            best = m;
    }
    return best ? best->id : 0;
}

/* The map's first choice, or any wanted replica if this one is not wanted. 0: none is ready. */
static uint64_t wanted_leader(const struct group *g, const struct sight *v)
{
    const struct map_shard *p = group_place(g);
    uint64_t other = 0;
    for (size_t i = 0; i < p->n_replicas; i++) {
        const struct replica_member *m = voter_on(v, p->holders[i].node);
        if (p->holders[i].node == g->turn->board->node)
            return 0;
        if (!m || !group_is_near(g, m->id) || m->match + NEARLY_ALL < v->st.last || m->is_lagging)
            continue;
        if (i == 0)
            return m->id;
        other = m->id;
    }
    return other;
}

/* A replica that has just fetched its state has no log yet, from which another could catch up. So
 * it leads only once the others have joined, or are silent. */
static bool is_adding_replicas(const struct group *g, const struct sight *v)
{
    const struct map_shard *p = group_place(g);
    for (const struct map_replica *h = p->holders; p->is_moving && h < p->holders + p->n_replicas;
         h++) {
        const struct replica_member *m = member_on(v, h->node);
        if (m ? m->role != REPLICA_VOTER && group_is_near(g, m->id)
              : board_folder_of(g->turn->board, h->node) != 0)
            return true;
    }
    return false;
}

/* A replica may win an election while it replays its log. */
static bool is_replaying(const struct group *g, const struct sight *v)
{
    const struct replica_member *self = voter_on(v, g->turn->board->node);
    return self && self->is_lagging;
}

/* 0: it does not lag, or all do. */
static uint64_t fitter_leader(const struct group *g, const struct sight *v)
{
    if (!is_replaying(g, v) || v->st.is_changing)
        return 0;
    const struct replica_member *m = voter_on(v, node_of_replica(best_successor(g, v)));
    return m && !m->is_lagging && m->match + NEARLY_ALL >= v->st.last ? m->id : 0;
}

/* Only the leader holds a listing, so a transfer would end it. An operator's move does not wait. */
static bool awaits_listings(struct lead *l)
{
    msec_t now = l->group->turn->now;
    if (now >= l->listings.read_until || group_place(l->group)->is_moving)
        return false;
    if (!l->listings.wait_until)
        l->listings.wait_until = now + LISTINGS_MS;
    return now < l->listings.wait_until;
}

/* 0: this replica goes on leading.
 * @log leader_stuck: The leader's disk is full or has hung for 2 s. Leadership is transferred.
 * Action: Check the disk. */
static uint64_t next_leader(struct lead *l, const struct sight *v)
{
    const struct group *g = l->group;
    const struct turn *t = g->turn;
    if (t->stopping_ms) {
        bool is_first = !l->has_tried && l->n_tries++ < STOPPING_TRIES;
        l->has_tried = true;
        return is_first ? best_successor(g, v) : 0;
    }
    if (is_stuck(g) && !group_is_alone(g)) {
        if (t->now < l->stuck_again)
            return 0;
        l->stuck_again = t->now + STUCK_AGAIN_MS;
        log_event(t->board->log, LOG_LEVEL_WARN, "leader_stuck",
                  "shard=%u text=\"the disk is full or does not answer; another node shall lead\"",
                  g->shard);
        return best_successor(g, v);
    }
    uint64_t fitter = t->now >= l->stuck_again ? fitter_leader(g, v) : 0;
    if (fitter) {
        l->stuck_again = t->now + STUCK_AGAIN_MS;
        return fitter;
    }
    bool is_time = t->now - g->led_since >= SETTLED_MS && t->now >= l->hand_again;
    if (!is_time || v->st.is_changing || is_adding_replicas(g, v))
        return 0;
    uint64_t wanted = wanted_leader(g, v);
    return wanted && !awaits_listings(l) ? wanted : 0;
}

static void note_listing(struct lead *l)
{
    msec_t now = l->group->turn->now;
    if (now >= l->listings.read_until) /* after a pause, a transfer waits the whole time again */
        l->listings.wait_until = 0;
    l->listings.read_until = now + PAGE_MS;
}

bool lead_admit_query(struct lead *l, const struct envelope *e)
{
    const struct group *g = l->group;
    struct turn *t = g->turn;
    struct command *commands;
    struct error err;
    size_t n;
    bool is_transferring = lead_is_transferring(l);
    if (!g->role.leader || (group_place(g)->holders[0].node == t->board->node && !is_transferring))
        return true;
    arena_reset(&t->scratch);
    if (command_decode(e->body, e->items, &t->scratch, &commands, &n, &err) != ERR_OK)
        return true; /* the query's thread reports the fault */
    for (const struct command *c = commands; c < commands + n; c++) {
        if (is_transferring && c->type == COMMAND_HOLD && c->expr.len > 0)
            return false;
        if (command_is(c->type, COMMAND_IS_LISTING) && c->other)
            note_listing(l);
    }
    return true;
}

/* --- the configuration --- */

/* @log replica_change: The leader changes the group: role 0 standby, 1 voter, 3 removed. */
static void change_member(struct group *g, const struct roster_change *c)
{
    struct replica_effects effects;
    if (replica_change(g->replica, group_wake(g), c->id, c->role, &effects) == ERR_OK)
        log_event(g->turn->board->log, LOG_LEVEL_INFO, "replica_change",
                  "shard=%u node=%u folder=%llx role=%d", g->shard, node_of_replica(c->id),
                  (unsigned long long)folder_of_replica(c->id), c->role);
    group_perform(g, &effects);
}

/* A recent message does not show that its sender still lives. So each removal waits for an entry
 * that is newer than the reason for the removal. */
static void confirm_liveness(struct lead *l, const struct sight *v)
{
    if (l->roll_call.index || !append_barrier(l->group))
        return;
    l->roll_call.index = v->st.last + 1;
    l->roll_call.changed = group_place(l->group)->changed;
}

static bool has_answered(const struct lead *l, const struct replica_member *m)
{
    return m->id == l->group->id ||
           (l->roll_call.index && m->match >= l->roll_call.index && group_is_near(l->group, m->id));
}

/* A joiner's log begins at its copy. If only joiners stay, a backup needs the others for the
 * entries before that. */
static bool awaits_archives(struct lead *l, const struct sight *v, const struct roster_change *c)
{
    const struct group *g = l->group;
    const struct map_shard *p = group_place(g);
    if (c->role != REPLICA_GONE ||
        cluster_map_place(g->turn->map, g->shard, node_of_replica(c->id)) >= 0)
        return false;
    for (size_t i = 0; i < p->n_replicas; i++) {
        if (p->holders[i].settled)
            return false;
    }
    if (l->archiving.changed != p->changed) {
        l->archiving.changed = p->changed;
        l->archiving.index = v->st.commit;
        l->archiving.until = g->turn->now + ARCHIVING_MS;
    }
    return g->archived < l->archiving.index && g->turn->now < l->archiving.until;
}

/* True: the configuration matches the map, and is committed. */
static bool reconcile_replicas(struct lead *l, const struct sight *v)
{
    struct group *g = l->group;
    const struct map_shard *p = group_place(g);
    struct roster_place places[CLUSTER_REPLICAS_MAX];
    uint64_t want[CLUSTER_REPLICAS_MAX];
    bool is_there[GROUP_MEMBERS_MAX];
    struct roster r = {.have = v->members, .n_have = v->n, .is_there = is_there, .self = g->id};
    struct roster_change change;
    if (v->st.is_changing || l->is_of_past_split || l->holds_joiners)
        return false;
    /* A promotion lasts as long as its copy, and would block the transfer. */
    if (is_replaying(g, v))
        return false;
    if (l->roll_call.changed != p->changed)
        l->roll_call.index = 0;
    for (size_t i = 0; i < v->n; i++)
        is_there[i] = has_answered(l, &v->members[i]);
    for (size_t i = 0; i < p->n_replicas; i++) {
        const struct map_replica *h = &p->holders[i];
        places[i] =
            (struct roster_place){h->node, h->since, board_folder_of(g->turn->board, h->node)};
    }
    roster_want(&r, places, p->n_replicas, want);
    bool has_change = roster_next(&r, &change);
    if (!has_change && roster_has_others(&r)) {
        confirm_liveness(l, v);
        return false;
    }
    if (has_change && awaits_archives(l, v, &change))
        return false;
    l->roll_call.index = 0;
    if (has_change)
        change_member(g, &change);
    return !has_change && r.is_complete && v->n == r.n_want;
}

static void decide(struct lead *l, const struct sight *v)
{
    struct group *g = l->group;
    const struct map_shard *p = group_place(g);
    uint64_t successor = next_leader(l, v);
    g->is_at_rest = false;
    if (successor)
        begin_transfer(l, successor);
    if (successor || g->turn->stopping_ms || !reconcile_replicas(l, v))
        return;
    if (p->is_moving && !g->is_pruning) /* for the leader of shard 0, which ends the move */
        group_board(g)->settled = p->changed;
    g->is_at_rest = p->holders[0].node == g->turn->board->node;
}

/* A follower keeps a former leader's uncommitted entries until a new entry replaces them, and it
 * ignores leadership transfers until then. The engine appends one only if its own log has such
 * entries. */
static void begin_term(struct lead *l)
{
    struct replica_status st;
    l->term = l->group->role.term;
    l->successor = 0;
    l->roll_call.index = 0;
    l->has_tried = false; /* a stopping node may become leader again */
    replica_get_status(l->group->replica, &st);
    if (st.n_servers > 1 && st.commit == st.last)
        (void)append_barrier(l->group);
}

void lead_step(struct lead *l)
{
    struct group *g = l->group;
    struct turn *t = g->turn;
    struct sight v;
    if (!g->role.leader)
        return;
    if (l->term != g->role.term)
        begin_term(l);
    if (l->successor || t->stopping_ms || t->now >= l->look_again) {
        l->look_again = t->now + LOOK_MS;
        look(g, &v);
        if (l->successor)
            continue_transfer(l, &v);
        else
            decide(l, &v);
    }
    if (!g->is_at_rest || group_place(g)->is_moving)
        turn_due_at_tick(t, l->look_again);
}

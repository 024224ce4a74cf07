#include "group.h"

#include <base/alloc.h>
#include <base/hash.h>

enum {
    LOAD_ENTRIES_MAX = 4096,
    IDLE_BEATS = 2,   /* without work, then the group falls quiet */
    SILENT_BEATS = 3, /* without a peer's beat, then it wakes */
    WAKE_TOKEN = 0,
    LAG_MAX = 128, /* entries; a follower that lacks more is catching up */
    HEDGE_MS = 3,
    HURRY_MS = 10
};

/* --- peers --- */

/* n_peers: it was not heard of. */
static size_t find_peer(const struct group *g, uint64_t replica)
{
    size_t i = 0;
    while (i < g->n_peers && g->peers[i].replica != replica)
        i++;
    return i;
}

static size_t place_for_peer(struct group *g)
{
    size_t oldest = 0;
    if (g->n_peers < MAP_HOLDERS_MAX)
        return g->n_peers++;
    for (size_t i = 1; i < g->n_peers; i++) {
        if (g->peers[i].heard_ms < g->peers[oldest].heard_ms)
            oldest = i;
    }
    return oldest;
}

static void note_heard(struct group *g, uint64_t replica)
{
    size_t i = find_peer(g, replica);
    if (i == g->n_peers) {
        i = place_for_peer(g);
        g->peers[i] = (struct group_peer){.replica = replica};
    }
    g->peers[i].heard_ms = g->turn->now;
}

static bool is_heard_within(const struct group *g, uint64_t replica, msec_t ms)
{
    size_t i = find_peer(g, replica);
    return replica == g->id || (i < g->n_peers && g->turn->now - g->peers[i].heard_ms < ms);
}

static bool is_answering(const struct group *g, uint64_t replica)
{
    return is_heard_within(g, replica, SILENT_BEATS * g->turn->heartbeat_ms);
}

bool group_is_near(const struct group *g, uint64_t replica)
{
    return is_heard_within(g, replica, g->turn->election_ms);
}

/* --- sending --- */

static bool keeps_up(const struct group *g, const struct replica_member *m)
{
    return m->role == REPLICA_VOTER && m->match + LAG_MAX >= g->commit && is_answering(g, m->id);
}

/* True: the leader has a majority without `to`. It prefers the followers that would ask for votes
 * first if it died (replica_peer_lost), so that these have the longest logs. */
static bool is_spare(const struct group *g, uint64_t to)
{
    struct replica_member list[GROUP_MEMBERS_MAX];
    if (!g->role.leader || !g->is_at_rest || g->turn->now < g->turn->hurry_until)
        return false;
    size_t n = replica_members(g->replica, list, GROUP_MEMBERS_MAX), preferred = 0;
    for (size_t i = 0; i < n; i++) {
        if (list[i].id != g->id && !keeps_up(g, &list[i]))
            return false;
        preferred += list[i].id - g->id < to - g->id;
    }
    return preferred > n / 2;
}

static bool has_deferred(const struct group *g, const struct group_peer *p)
{
    return p->deferred > g->turn->bundles.releases;
}

static void send_item(struct group *g, const struct bundle_item *item)
{
    struct bundles *bundles = &g->turn->bundles;
    size_t i = find_peer(g, item->to);
    if (i < g->n_peers && is_spare(g, item->to)) {
        g->peers[i].deferred = bundles->releases + 1;
        bundles_defer(bundles, node_of_replica(item->to), item);
        return;
    }
    if (i < g->n_peers && has_deferred(g, &g->peers[i]))
        bundles_release(bundles); /* keeps the order */
    bundles_put(bundles, node_of_replica(item->to), item);
}

void group_hedge(struct group *g, msec_t since)
{
    struct turn *t = g->turn;
    for (size_t i = 0; i < g->n_peers; i++) {
        if (!has_deferred(g, &g->peers[i]))
            continue;
        if (t->now - since < HEDGE_MS) {
            turn_due(t, since + HEDGE_MS);
        } else {
            bundles_release(&t->bundles);
            t->hurry_until = t->now + HURRY_MS;
        }
    }
}

/* --- the replica's effects --- */

static void on_send(struct group *g, const struct replica_send *send)
{
    struct bundle_item item = {.shard = g->shard,
                               .type = BUNDLE_RAFT,
                               .from = g->id,
                               .to = send->to,
                               .message = send->bytes};
    if (send->after_seq <= g->durable_seq) {
        send_item(g, &item);
        return;
    }
    struct mail *m = mail_new(MAIL_SEND);
    m->number = send->after_seq;
    bundle_put_item(&m->bytes, &item);
    if (mail_admit(m, g->turn->board->queues, QUEUE_LOG, g->shard))
        mails_push(&g->held, m);
    else
        mail_free(m);
}

static void on_write(struct group *g, const struct replica_write *w)
{
    if (g->written_seq == g->durable_seq)
        g->progress_ms = g->turn->now;
    g->written_seq = w->seq;
    struct mail *m = turn_job(g->turn, MAIL_WRITE, g->shard);
    m->write = *w;
    mail_charge(m, g->turn->board->queues, QUEUE_LOG, g->shard);
}

static void on_commit(struct group *g, const struct replica_entry *entry)
{
    size_t len = entry->type == REPLICA_COMMAND ? entry->data.len : 0;
    struct committed *e = alloc_or_abort(sizeof *e + len);
    *e = (struct committed){.index = entry->index, .term = entry->term, .len = len};
    if (len > 0)
        memcpy(e->data, entry->data.data, len);
    if (g->committed)
        g->newest->next = e;
    else
        g->committed = e;
    g->newest = e;
    g->commit = e->index;
    g->active_ms = g->turn->now;
}

/* @log role: The replica has a new role, term or leader. Action: If this is frequent, look for slow
 * nodes or lost connections. */
static void on_role(struct group *g, const struct replica_role *role)
{
    struct board_shard *shown = group_board(g);
    struct replica_status st;
    replica_get_status(g->replica, &st);
    g->inherited = st.last;
    metric_bump(&shown->metrics.elections, role->leader && !g->role.leader);
    shown->is_leader = role->leader;
    g->role = *role;
    g->led_since = role->leader ? g->turn->now : 0;
    g->active_ms = g->turn->now;
    g->is_at_rest = false;
    log_event(g->turn->board->log, LOG_LEVEL_INFO, "role",
              "shard=%u leader=%d term=%llu leader_node=%u", g->shard, role->leader,
              (unsigned long long)role->term, group_leader(g));
}

static void on_install(struct group *g, const struct replica_install *install)
{
    buf_reset(&g->snapshot_conf);
    buf_put(&g->snapshot_conf, install->snapshot.conf.data, install->snapshot.conf.len);
    g->snapshot = install->snapshot;
    g->snapshot.conf = buf_bytes(&g->snapshot_conf);
    g->state_from = node_of_replica(install->from);
}

/* One at a time: a follower that still lacks entries asks for them again. */
static void on_load(struct group *g, const struct replica_load *load)
{
    if (g->is_loading)
        return;
    g->is_loading = true;
    struct mail *m = turn_job(g->turn, MAIL_LOAD, g->shard);
    m->number = load->index;
    m->n = load->n < LOAD_ENTRIES_MAX ? load->n : LOAD_ENTRIES_MAX;
}

/* @log replica_failed: A replica cannot continue, and the node exits. Action: If the text names
 * "the shard's only replica", the folder is from before the shard got more replicas: move it away,
 * and restart. */
void group_perform(struct group *g, const struct replica_effects *effects)
{
    for (size_t i = 0; i < effects->n; i++) {
        const struct replica_effect *e = &effects->list[i];
        switch (e->type) {
        case REPLICA_WRITE:
            on_write(g, &e->write);
            break;
        case REPLICA_SEND:
            on_send(g, &e->send);
            break;
        case REPLICA_APPLY:
            on_commit(g, &e->entry);
            break;
        case REPLICA_ROLE:
            on_role(g, &e->role);
            break;
        case REPLICA_READ_READY:
            g->reads_ready = e->token;
            break;
        case REPLICA_READ_FAILED:
            g->reads_failed = e->token;
            break;
        case REPLICA_INSTALL:
            on_install(g, &e->install);
            break;
        case REPLICA_LOAD:
            on_load(g, &e->load);
            break;
        case REPLICA_FATAL:
            turn_fatal(g->turn, g->shard, "replica_failed", e->error, false);
            break;
        }
    }
}

/* --- quiet groups --- */

/* The time up to which all beats have come. */
static msec_t beaten_ms(const struct group *g)
{
    msec_t ms = g->turn->now;
    for (size_t i = 0; i < g->n_peers; i++) {
        if (g->peers[i].is_beating && g->peers[i].heard_ms < ms)
            ms = g->peers[i].heard_ms;
    }
    return ms;
}

/* The replica's clock stands still from its last event to the last beat. So its time-outs count
 * from that beat, as they would from a heartbeat. */
static msec_t pause_ms(const struct group *g)
{
    msec_t more = g->is_quiet ? beaten_ms(g) - g->stepped_ms : 0;
    return g->paused_ms + (more > 0 ? more : 0);
}

msec_t group_wake(struct group *g)
{
    if (g->is_quiet) {
        g->paused_ms = pause_ms(g);
        g->active_ms = g->turn->now;
        g->is_quiet = false;
    }
    g->stepped_ms = g->turn->now;
    replica_set_clock_lag(g->replica, g->paused_ms + g->turn->asleep_ms);
    return g->turn->now - g->paused_ms;
}

bool group_age(const struct group *g, msec_t *out)
{
    return replica_age(g->replica, g->turn->now - pause_ms(g), out);
}

/* False: the replica has work left. Else sets the token. */
static bool is_idle(struct group *g, struct replica_status *st)
{
    replica_get_status(g->replica, st);
    g->token = hash_u64(hash_u64(hash_u64(st->leader_id) + st->term) + st->commit);
    return st->commit == st->last && st->applied == st->last && st->writes_pending == 0 &&
           !g->state_from;
}

static uint64_t token_for(const struct group *g, const struct group_peer *p)
{
    return hash_u64(g->token + (g->role.leader ? p->replica : g->id)) | 1;
}

static void send_beat(struct group *g, node_id to, uint64_t token)
{
    struct bundle_item item = {.shard = g->shard, .type = BUNDLE_BEAT, .token = token};
    bundles_put(&g->turn->bundles, to, &item);
}

static void send_beats(struct group *g)
{
    for (const struct group_peer *p = g->peers; p < g->peers + g->n_peers; p++) {
        if (p->is_beating)
            send_beat(g, node_of_replica(p->replica), token_for(g, p));
    }
}

static bool quiet_leader(struct group *g)
{
    struct replica_member list[GROUP_MEMBERS_MAX];
    struct replica_status st;
    if (!g->is_at_rest || g->turn->now - g->active_ms < IDLE_BEATS * g->turn->heartbeat_ms ||
        !is_idle(g, &st))
        return false;
    for (size_t i = 0; i < g->n_peers; i++)
        g->peers[i].is_beating = false;
    size_t n = replica_members(g->replica, list, GROUP_MEMBERS_MAX);
    for (size_t i = 0; i < n; i++) {
        if (list[i].id == g->id)
            continue;
        if (list[i].match != st.last || list[i].is_lagging || !is_answering(g, list[i].id))
            return false;
        g->peers[find_peer(g, list[i].id)].is_beating = true;
    }
    g->is_quiet = true;
    send_beats(g);
    return true;
}

/* Only right after a message of the leader: other events do not restart the election timer. */
static bool quiet_follower(struct group *g, uint64_t token)
{
    struct replica_status st;
    size_t leader = find_peer(g, g->role.leader_id);
    if (leader == g->n_peers || g->peers[leader].heard_ms != g->stepped_ms || !is_idle(g, &st) ||
        token != token_for(g, &g->peers[leader]))
        return false;
    for (size_t i = 0; i < g->n_peers; i++)
        g->peers[i].is_beating = i == leader;
    g->peers[leader].heard_ms = g->turn->now;
    g->is_quiet = true;
    send_beats(g);
    return true;
}

bool group_beat(struct group *g)
{
    if (!g->is_quiet)
        return false;
    if (g->turn->now - beaten_ms(g) < SILENT_BEATS * g->turn->heartbeat_ms)
        send_beats(g);
    else
        (void)group_wake(g);
    return !g->is_quiet;
}

static bool take_beat(struct group *g, node_id from, uint64_t token)
{
    for (struct group_peer *p = g->peers; p < g->peers + g->n_peers; p++) {
        if (p->is_beating && node_of_replica(p->replica) == from && token == token_for(g, p)) {
            p->heard_ms = g->turn->now;
            return true;
        }
    }
    return false;
}

bool group_hear_beat(struct group *g, node_id from, uint64_t token)
{
    if (g->is_quiet && take_beat(g, from, token))
        return false;
    if (g->is_quiet)
        (void)group_wake(g);
    else if (g->role.leader || token == WAKE_TOKEN)
        return false;
    else if (from != group_leader(g) || !quiet_follower(g, token))
        send_beat(g, from, WAKE_TOKEN);
    return true;
}

void group_shed(struct group *g, uint64_t durable)
{
    struct replica_effects effects;
    struct replica_status st;
    if (!g->is_quiet)
        return;
    replica_drop_cache(g->replica);
    replica_get_status(g->replica, &st);
    if (st.snapshot == g->shed_index || st.snapshot > durable)
        return;
    uint64_t upto = replica_trailing_start(g->replica, g->turn->limits.log_rest);
    if (group_keeps(g, upto))
        return;
    g->shed_index = st.snapshot;
    if (upto < st.first)
        return;
    (void)replica_trim(g->replica, group_wake(g), upto, &effects);
    group_perform(g, &effects);
}

/* --- events --- */

/* All shards share the disk, and the only witness of this one may be down. */
static void heed_losses(struct group *g)
{
    uint64_t losses = g->turn->board->losses;
    if (group_board(g)->heeded_losses != losses)
        replica_assume_loss(g->replica);
    group_board(g)->heeded_losses = losses;
}

/* @log replica_went_back: The folder is [older than the node's acknowledged
 * writes](docs/reference/faults.md). `witness`, `had_term` and `had_index` are 0 if only another
 * shard proves the loss. Action: If it does not catch up, start the other nodes.
 * @log replica_caught_up: A replica that went back is current again. */
static void tell_loss(struct group *g)
{
    const struct replica_loss *loss = replica_get_loss(g->replica);
    struct log *log = g->turn->board->log;
    if (loss->count > g->losses) {
        g->turn->board->losses += loss->witness != 0;
        metric_bump(&group_board(g)->metrics.rollbacks, loss->count - g->losses);
        log_event(log, LOG_LEVEL_WARN, "replica_went_back",
                  "shard=%u term=%llu index=%llu had_term=%llu had_index=%llu witness=%u "
                  "text=\"the folder is older than what this node has acknowledged, as after a "
                  "disk snapshot; the replica withholds its vote and catches up\"",
                  g->shard, (unsigned long long)loss->term, (unsigned long long)loss->index,
                  (unsigned long long)loss->had_term, (unsigned long long)loss->had_index,
                  node_of_replica(loss->witness));
    }
    if (!loss->is_open && (g->has_open_loss || loss->count > g->losses))
        log_event(log, LOG_LEVEL_INFO, "replica_caught_up", "shard=%u", g->shard);
    g->losses = loss->count;
    g->has_open_loss = loss->is_open;
}

void group_start(struct group *g, struct replica *replica)
{
    struct replica_effects effects;
    struct replica_status st;
    g->replica = replica;
    replica_use_witnesses(replica, g->turn->now - g->paused_ms);
    (void)replica_start(replica, group_wake(g), &effects);
    replica_get_status(replica, &st);
    g->replay_bytes = st.cached_bytes;
    group_perform(g, &effects);
}

void group_close(struct group *g)
{
    replica_close(g->replica);
    mails_free(&g->held);
    committed_free(g->committed);
    buf_free(&g->snapshot_conf);
}

void group_receive(struct group *g, const struct bundle_item *item)
{
    struct replica_effects effects;
    if (item->to != g->id)
        return; /* to a replica that this node had earlier */
    msec_t now = group_wake(g);
    note_heard(g, item->from);
    if (replica_receive(g->replica, now, item->from, item->message, &effects) == ERR_MALFORMED)
        g->turn->board->refused++;
    group_perform(g, &effects);
}

static void send_held(struct group *g)
{
    while (g->held.first && g->held.first->number <= g->durable_seq) {
        struct mail *m = mails_pop(&g->held);
        struct reader r = reader_of(buf_bytes(&m->bytes));
        struct bundle_item item;
        if (bundle_next_item(&r, &item))
            send_item(g, &item);
        mail_free(m);
    }
}

/* Requests wait for a follower's writes, unless these are a task's own. */
static void count_write(struct group *g)
{
    struct turn *t = g->turn;
    if (!g->role.leader && !g->is_catching_up && !g->is_pruning)
        yield_count(&t->waits, &g->usual_write, (t->now - g->progress_ms) * 1000, 1, t->now);
}

void group_written(struct group *g, uint64_t seq)
{
    struct replica_effects effects;
    count_write(g);
    g->durable_seq = seq;
    g->progress_ms = g->turn->now;
    send_held(g);
    (void)replica_persisted(g->replica, group_wake(g), seq, &effects);
    group_perform(g, &effects);
}

void group_loaded(struct group *g, const struct mail *load)
{
    struct replica_effects effects;
    g->is_loading = false;
    (void)replica_loaded(g->replica, group_wake(g), load->entries, load->n, &effects);
    group_perform(g, &effects);
}

void group_node_lost(struct group *g, node_id node)
{
    struct replica_effects effects;
    if (group_leader(g) != node)
        return;
    (void)replica_peer_lost(g->replica, group_wake(g), g->role.leader_id, &effects);
    group_perform(g, &effects);
}

static msec_t timeout_ms(const struct group *g)
{
    return replica_next_timeout(g->replica) + g->paused_ms;
}

/* Heartbeats wait for a tick. Elections do not: their random times must stay apart. */
void group_tick(struct group *g)
{
    struct replica_effects effects;
    heed_losses(g);
    tell_loss(g);
    if (g->turn->board->config->has_leases)
        replica_use_leases(g->replica);
    if (g->is_quiet || g->turn->now + 1 < timeout_ms(g))
        return; /* + 1: after an event in this turn, the replica names the next millisecond */
    if (g->role.leader && (!g->turn->is_tick || quiet_leader(g)))
        return;
    (void)replica_tick(g->replica, group_wake(g), &effects);
    group_perform(g, &effects);
}

void group_plan(struct group *g)
{
    if (g->committed)
        turn_due(g->turn, g->turn->now);
    if (g->is_quiet)
        return;
    if (g->role.leader)
        turn_due_at_tick(g->turn, timeout_ms(g));
    else
        turn_due(g->turn, timeout_ms(g));
}

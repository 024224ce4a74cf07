#include "shard.h"

#include "ahead.h"
#include "archives.h"
#include "background.h"
#include "check.h"
#include "child.h"
#include "duties.h"
#include "founding.h"
#include "parent.h"
#include "prune.h"
#include "pulls.h"
#include "reads.h"
#include "relay.h"
#include "report.h"
#include "scans.h"
#include "tables.h"

#include <base/alloc.h>
#include <base/hash.h>

#include <assert.h>
#include <stdlib.h>

enum {
    OPEN_AGAIN_MS = 1000,
    STOP_PATIENCE_MS = 5000 /* for entries that no majority takes while the node stops */
};
/* An answer that is long, or has taken much work, takes only small profiles and no further page. So
 * one message cannot occupy the loop for seconds. The router asks for the rest again. */
enum { LONG_ANSWER_BYTES = 4 << 20, SMALL_PROFILE_BYTES = 16 << 10 };

struct shard {
    struct turn *turn;
    shard_id id;
    enum shard_phase phase;
    bool is_drained;
    struct group group;
    struct lead lead;
    struct applier applier;
    struct ahead ahead;
    struct writes writes;
    struct reads reads;
    struct scans scans;
    struct pulls pulls;
    struct archives archives;
    struct duties duties;
    struct shard_tables tables;
    struct checkpoint checkpoint;
    struct fold fold;
    struct install install;
    struct parent parent;
    struct child child;
    struct prune prune;
    struct scrub scrub;
    struct background background;
    struct report report;
    struct check check;
    bool keeps_files;      /* DROPPING: only the replica in memory goes */
    bool may_have_files;   /* also while it is absent */
    bool is_unfounded;     /* the sole replica of a new cluster was opened without a first entry */
    uint32_t since;        /* as in the map that it was opened by */
    uint64_t held_bytes;   /* as the node's budget knows them */
    msec_t open_again_ms;  /* monotonic; after a full disk */
    uint64_t lacks_tables; /* it opens once the node's copy has this version; 0: any time */
};

static void init(struct shard *s, struct turn *t, shard_id id)
{
    struct group *g = &s->group;
    struct applier *a = &s->applier;
    struct checkpoint *c = &s->checkpoint;
    struct writes *w = &s->writes;
    *s = (struct shard){
        .turn = t,
        .id = id,
        .held_bytes = s->held_bytes,
        .group = {.turn = t, .shard = id},
        .lead = {.group = g},
        .applier = {.group = g, .is_published = true},
        .ahead = {.group = g},
        .writes = {.group = g, .lead = &s->lead, .applier = a},
        .reads = {.group = g},
        .scans = {.turn = t},
        .pulls = {.writes = w, .checkpoint = c},
        .archives = {.group = g},
        .duties = {.writes = w},
        .tables = {.writes = w, .checkpoint = c},
        .checkpoint = {.applier = a},
        .fold = {.checkpoint = c},
        .install = {.group = g},
        .parent = {.writes = w, .checkpoint = c, .background = &s->background},
        .child = {.writes = w, .install = &s->install},
        .prune = {.writes = w, .checkpoint = c},
        .scrub = {.group = g, .applier = a, .checkpoint = c, .fold = &s->fold, .writes = w},
        .background = {.applier = a, .scrub = &s->scrub},
        .report = {.group = g,
                   .applier = a,
                   .writes = w,
                   .checkpoint = c,
                   .scrub = &s->scrub,
                   .parent = &s->parent,
                   .tables = &s->tables,
                   .check = &s->check},
        /* An earlier replica's walk may still come back. */
        .check = {.checkpoint = c, .fold = &s->fold, .peers.group = g, .walk = s->check.walk}};
}

static void close_parts(struct shard *s)
{
    mails_free(&s->ahead.back);
    writes_close(&s->writes);
    reads_close(&s->reads);
    scans_close(&s->scans);
    mails_free(&s->pulls.waiting);
    check_close(&s->check);
    prune_close(&s->prune);
    committed_free(s->applier.backlog);
    group_close(&s->group);
}

/* 0: no restore made the folder. */
static uint64_t restored_at(const struct board *b)
{
    return generation_start(generation_of_epoch(b->slots->epoch));
}

struct shard *shard_open(struct turn *t, shard_id id)
{
    struct shard *s = zalloc_or_abort(sizeof *s);
    init(s, t, id);
    s->may_have_files = (t->map && cluster_map_holder(t->map, id, t->board->node)) ||
                        (!t->map && restored_at(t->board) &&
                         cluster_map_holder(t->board->slots, id, t->board->node));
    return s;
}

void shard_close(struct shard *s)
{
    close_parts(s);
    free(s);
}

static void move(struct shard *s, enum shard_phase to)
{
    static const unsigned MOVES[] = {[SHARD_ABSENT] = 1U << SHARD_OPENING | 1U << SHARD_DROPPING,
                                     [SHARD_OPENING] = 1U << SHARD_RUNNING | 1U << SHARD_LOST |
                                                       1U << SHARD_ABSENT | 1U << SHARD_SEEDING,
                                     [SHARD_SEEDING] = 1U << SHARD_OPENING | 1U << SHARD_DROPPING,
                                     [SHARD_RUNNING] = 1U << SHARD_DROPPING,
                                     [SHARD_LOST] = 1U << SHARD_OPENING | 1U << SHARD_DROPPING,
                                     [SHARD_DROPPING] = 1U << SHARD_REMOVING | 1U << SHARD_ABSENT,
                                     [SHARD_REMOVING] = 1U << SHARD_ABSENT};
    assert(MOVES[s->phase] & 1U << to);
    s->phase = to;
    group_board(&s->group)->phase = (int)to;
    if (to == SHARD_DROPPING || to == SHARD_ABSENT)
        board_put_report(s->turn->board, s->id, 0, NULL);
}

static bool is_running(const struct shard *s)
{
    return s->phase == SHARD_RUNNING && !s->is_drained;
}

/* --- coming --- */

static size_t entry_cache_bytes(const struct turn *t)
{
    size_t share = t->limits.entry_caches / t->map->n_shards;
    return share && share < t->limits.entry_cache ? share : t->limits.entry_cache;
}

static void begin_open(struct shard *s)
{
    struct turn *t = s->turn;
    struct opening *o = zalloc_or_abort(sizeof *o);
    s->group.id = replica_id_of(t->board->folder, t->board->node, s->since);
    o->since = s->since;
    o->restored_at = restored_at(t->board);
    o->is_joiner = !board_founder_of(t->board, t->board->node);
    o->origin = child_to_found(&s->group);
    o->is_alone = group_is_alone(&s->group);
    o->options = (struct replica_options){
        .id = s->group.id,
        .seed = (uint32_t)hash_u64(hash_u64(s->group.id) + s->id),
        .election_timeout_ms = t->election_ms,
        .heartbeat_ms = t->heartbeat_ms - t->tick_ms / 2, /* heartbeats then wait for a tick */
        .trailing_bytes = t->limits.log_keep,
        .joining_bytes = t->limits.log_join,
        .lag_bytes = t->limits.turn / 2,
        .cache_bytes = entry_cache_bytes(t),
        .may_have_promised = true};
    founding_put_first_entry(&s->group, s->since, &o->first_entry);
    s->is_unfounded =
        founding_is_sole_first_replica(&s->group, s->since) && o->first_entry.len == 0;
    turn_job(t, MAIL_OPEN, s->id)->opening = o;
    s->lacks_tables = 0;
    move(s, SHARD_OPENING);
}

/* Vote and log stay as they are: for its group the replica is only away (docs/internals/raft.md).
 */
static void lose_state(struct shard *s, const struct opening *o)
{
    memcpy(s->check.damage, o->damage, sizeof s->check.damage);
    s->check.damaged_ms = s->turn->now;
    install_begin(&s->install, o->at_least);
    move(s, SHARD_LOST);
    if (o->is_alone)
        log_event(s->turn->board->log, LOG_LEVEL_ERROR, "state_lost",
                  "shard=%u action=\"restore all nodes from the same backup\" text=\"no other node "
                  "has the shard: it answers nothing\"",
                  s->id);
}

static void on_opened(struct shard *s, struct mail *job)
{
    struct opening *o = job->opening;
    s->install.phase = INSTALL_NONE;
    s->install.parent_node = 0;
    if (job->code == ERR_CORRUPT) {
        lose_state(s, o);
    } else if (job->code == ERR_NOT_FOUND) {
        s->child.ask_ms = s->child.source ? s->turn->now + OPEN_AGAIN_MS : 0;
        move(s, SHARD_SEEDING);
    } else if (job->code == ERR_UNAVAILABLE) {
        s->lacks_tables = o->lacks_tables;
        board_hear_of_tables(s->turn->board, 0, s->lacks_tables);
        move(s, SHARD_ABSENT);
    } else if (job->code != ERR_OK) {
        s->open_again_ms = s->turn->now + OPEN_AGAIN_MS;
        move(s, SHARD_ABSENT);
    } else {
        log_event(s->turn->board->log, LOG_LEVEL_INFO, "shard_added", "shard=%u since=%u", s->id,
                  s->since);
        s->scrub.scrubbed = o->scrubbed;
        s->report.reported_ms = 0;
        applier_set_state(&s->applier, job->state);
        shard_tables_begin(&s->tables, job->state);
        move(s, SHARD_RUNNING);
        group_start(&s->group, o->replica);
        o->replica = NULL;
    }
}

/* A map that is not yet durable may have ended the attempt; the shard is dropped then. */
static void step_seeding(struct shard *s)
{
    struct turn *t = s->turn;
    if (group_place(&s->group)->origin.split == 0 || t->epoch > t->board->saved_epoch)
        return;
    if (!child_seed(&s->child) || t->stopping_ms)
        return;
    if (t->board->is_map_confirmed) /* else this folder may have founded the child before */
        begin_open(s);
    else
        turn_due_at_tick(t, t->now);
}

static void step_lost(struct shard *s)
{
    install_step(&s->install);
    report_lost(&s->report, s->check.damage);
    if (s->install.phase == INSTALL_FETCHED && !s->turn->stopping_ms)
        begin_open(s);
}

/* --- going --- */

/* The replica gets no more events: its writes would stay in the log. */
static void begin_drop(struct shard *s)
{
    group_board(&s->group)->is_leader = false;
    writes_abandon(&s->writes);
    reads_abandon(&s->reads);
    scans_abandon(&s->scans);
    pulls_abandon(&s->pulls);
    applier_abandon(&s->applier);
    check_cancel(&s->check);
    if (s->install.phase == INSTALL_FETCHING)
        (void)turn_emit(s->turn, MAIL_CANCEL_FETCH, s->id);
    move(s, SHARD_DROPPING);
}

static void become_absent(struct shard *s)
{
    bool has_files = s->keeps_files;
    move(s, SHARD_ABSENT);
    close_parts(s);
    init(s, s->turn, s->id);
    s->may_have_files = has_files;
}

static void step_dropping(struct shard *s)
{
    applier_publish(&s->applier); /* queries may wait for that */
    applier_plan(&s->applier);
    if (s->turn->jobs[s->id] > 0 || !s->applier.is_published)
        return;
    scrub_abandon(&s->scrub);
    fold_pause(&s->fold);
    applier_set_state(&s->applier, NULL);
    if (s->keeps_files) {
        become_absent(s);
        turn_due(s->turn, s->turn->now);
        return;
    }
    (void)turn_job(s->turn, MAIL_REMOVE, s->id);
    move(s, SHARD_REMOVING);
}

static void on_removed(struct shard *s)
{
    log_event(s->turn->board->log, LOG_LEVEL_INFO, "shard_removed", "shard=%u", s->id);
    become_absent(s);
}

/* Acts only on a durable map. After a restart, a node must never reuse the id of a replica that it
 * has wiped, because that id has voted. */
static void follow_map(struct shard *s)
{
    struct turn *t = s->turn;
    if (!t->map || t->epoch > t->board->saved_epoch || t->stopping_ms)
        return;
    const struct map_replica *here = cluster_map_holder(t->map, s->id, t->board->node);
    if (s->phase == SHARD_RUNNING || s->phase == SHARD_LOST || s->phase == SHARD_SEEDING) {
        if (!here || here->since != s->since)
            begin_drop(s);
    } else if (s->phase == SHARD_ABSENT && !here && s->may_have_files) {
        begin_drop(s);
    } else if (s->phase == SHARD_ABSENT && here) {
        s->may_have_files = true;
        s->since = here->since;
        if (t->now < s->open_again_ms)
            turn_due(t, s->open_again_ms);
        else if (table_copy_ask(t->board->tables, s->lacks_tables) != COPY_AWAITS)
            begin_open(s);
    }
}

/* --- another replica's state --- */

static bool can_replace_state(const struct shard *s)
{
    return applier_state(&s->applier) && !s->applier.backlog && s->applier.is_published &&
           s->checkpoint.phase == CHECKPOINT_IDLE && !s->turn->stopping_ms && !s->fold.is_out &&
           s->fold.phase == FOLD_IDLE &&
           (s->scrub.phase == SCRUB_IDLE || s->scrub.phase == SCRUB_LOG);
}

static void step_install(struct shard *s)
{
    const struct group *g = &s->group;
    if (s->install.phase == INSTALL_NONE) {
        log_event(s->turn->board->log, LOG_LEVEL_INFO, "state_needed",
                  "shard=%u from=%u index=%llu", s->id, g->state_from,
                  (unsigned long long)g->snapshot.index);
        install_begin(&s->install, g->snapshot.index);
    }
    install_step(&s->install);
    if (s->install.phase != INSTALL_FETCHED || !can_replace_state(s))
        return;
    check_cancel(&s->check);
    applier_set_state(&s->applier, NULL);
    struct mail *m = turn_job(s->turn, MAIL_INSTALL, s->id);
    m->write.snapshot = g->snapshot;
    m->number = s->install.applied;
}

/* Opens the replica again from its files. */
static void reopen(struct shard *s)
{
    s->keeps_files = true;
    begin_drop(s);
}

/* A replica that waits for a state neither votes nor stores entries. Its files are still untouched,
 * so it starts again from them. */
static void give_up_install(struct shard *s)
{
    log_event(s->turn->board->log, LOG_LEVEL_WARN, "state_fetch_abandoned",
              "shard=%u text=\"its leader is gone; the replica goes on with its own log\"", s->id);
    reopen(s);
}

static void on_installed(struct shard *s, struct state *state)
{
    struct group *g = &s->group;
    struct replica_effects effects;
    s->install.phase = INSTALL_NONE;
    if (!state) { /* it is in place, but must wait for its version of the tables */
        reopen(s);
        return;
    }
    applier_set_state(&s->applier, state);
    shard_tables_begin(&s->tables, state);
    g->state_from = 0;
    (void)replica_installed(g->replica, group_wake(g), state->applied, &effects);
    group_perform(g, &effects);
}

/* --- requests --- */

static void on_lead(struct shard *s, const struct command *c, struct arena *arena,
                    struct reply *out)
{
    (void)arena;
    lead_transfer(&s->lead, (node_id)c->other, out);
}

static void on_resync(struct shard *s, const struct command *c, struct arena *arena,
                      struct reply *out)
{
    (void)arena;
    check_peers_resync(&s->lead, c, out);
}

static void on_check(struct shard *s, const struct command *c, struct arena *arena,
                     struct reply *out)
{
    check_answer(&s->check, c, arena, out);
}

static void (*const HANDLERS[COMMAND_TYPE_END])(struct shard *, const struct command *,
                                                struct arena *,
                                                struct reply *) = {COMMAND_HANDLERS(SHELL)};

/* Appends the reply to `q`, and returns its work. */
static uint64_t read_command(struct shard *s, const struct command *c, struct batch_request *q)
{
    struct turn *t = s->turn;
    struct reply r = {0};
    uint64_t nanos = 0;
    if (HANDLERS[c->type])
        HANDLERS[c->type](s, c, &t->scratch, &r);
    else
        nanos = state_read(s->applier.state, board_time_ms(t->board, t->now), c, &t->scratch, &r);
    batch_put_reply(q, &r);
    return nanos;
}

/* Takes the request. */
static void answer_read(struct shard *s, struct mail *request)
{
    struct turn *t = s->turn;
    struct batch *b = batch_take(&t->spare);
    struct error err;
    if (batch_add(b, &request->peer, &request->envelope, &err) != ERR_OK) {
        batch_give(&t->spare, b);
        turn_refuse(t, request, err.code, err.msg);
        return;
    }
    if (scans_defer(&s->scans, request, b->first)) {
        batch_give(&t->spare, b);
        return;
    }
    uint64_t nanos = 0; /* as the reads estimate them */
    for (size_t i = 0; i < b->n_commands; i++) {
        struct command *c = &b->first->commands[i];
        bool is_long = b->first->answer.len > LONG_ANSWER_BYTES || nanos > SCANS_LONG_NANOS;
        if (c->type == COMMAND_GET && is_long)
            c->limit = SMALL_PROFILE_BYTES;
        arena_reset(&t->scratch);
        if (!scans_is_page(c))
            nanos += read_command(s, c, b->first);
        else if (is_long)
            batch_put_reply(b->first, &(struct reply){.status = REPLY_ERROR, .error = ERR_BUSY});
        else
            nanos += scans_answer(&s->scans, s->applier.state, c, request->number, b->first);
    }
    if (state_error(s->applier.state, &err) != ERR_OK)
        turn_fatal(t, s->id, "store_failed", &err, err.code == ERR_CORRUPT);
    metric_bump(&group_board(&s->group)->metrics.reads, b->n_commands);
    if (b->n_commands > 0 &&
        b->first->commands[0].type == COMMAND_GET) /* an idle cluster has other reads too */
        yield_count(&t->waits, &s->group.usual_read, (t->now - request->received_ms) * 1000,
                    b->n_commands, t->now);
    turn_answer_batch(t, b, request->age_ms);
    mail_free(request);
}

/* Queries see all that was applied: the index lets none in before it is published. */
static void answer_reads(struct shard *s)
{
    for (struct mail *m; (m = scans_next(&s->scans));)
        answer_read(s, m);
    for (struct mail *m; (m = reads_next(&s->reads, s->applier.state->applied));) {
        if (m->envelope.type == MESSAGE_SHARD_QUERY)
            turn_forward(s->turn, MAIL_QUERY, m);
        else
            answer_read(s, m);
    }
    scans_plan(&s->scans, s->applier.state->applied);
}

/* False: it is no CHECK of this very replica. */
static bool answer_check_of_lost(struct shard *s, const struct mail *request)
{
    const struct envelope *e = &request->envelope;
    struct reply reply;
    struct error err;
    if (e->type != MESSAGE_SHARD_READ || e->items != 1 ||
        !(group_is_alone(&s->group) || e->flags & ENVELOPE_STALE_OK))
        return false;
    struct batch *b = batch_take(&s->turn->spare);
    if (batch_add(b, &request->peer, e, &err) != ERR_OK ||
        b->first->commands[0].type != COMMAND_CHECK) {
        batch_give(&s->turn->spare, b);
        return false;
    }
    check_answer_lost(&s->check, &b->arena, &reply);
    batch_put_reply(b->first, &reply);
    turn_answer_batch(s->turn, b, 0);
    return true;
}

static void refuse(struct shard *s, struct mail *m)
{
    struct turn *t = s->turn;
    if (t->stopping_ms)
        turn_refuse(t, m, ERR_SHUTDOWN, CODED(node_stopping, "the node is shutting down"));
    else if (s->phase == SHARD_LOST && answer_check_of_lost(s, m))
        mail_free(m);
    else if (s->phase == SHARD_LOST && group_is_alone(&s->group))
        turn_refuse(t, m, ERR_UNAVAILABLE, "the shard's state is damaged, see oneidctl check");
    else if (s->phase == SHARD_LOST || s->phase == SHARD_OPENING ||
             (s->phase == SHARD_ABSENT && s->lacks_tables))
        turn_redirect(t, m, 0);
    else if (m->envelope.epoch != t->epoch)
        turn_refuse(t, m, ERR_STALE_EPOCH, "the map has changed: the shard is not on this node");
    else
        turn_refuse(t, m, ERR_WRONG_SHARD, "the shard is not on this node");
}

/* A replica that lags would say that nothing is waiting. A read index is not worth its price here:
 * watchers ask all the time, so no shard would fall quiet. */
static void take_watch(struct shard *s, struct mail *m)
{
    m->number = (uint64_t)writes_undated_until_ms(&s->writes);
    if (!s->group.role.leader)
        turn_redirect(s->turn, m, group_leader(&s->group));
    else if (s->applier.mirror.is_on)
        turn_refuse(s->turn, m, ERR_BUSY, "the shard has not forked yet");
    else if (s->applier.applied < s->group.inherited)
        turn_refuse(s->turn, m, ERR_BUSY, "the shard's leader is replaying its log");
    else
        turn_forward(s->turn, MAIL_WATCH, m);
}

static void take_request(struct shard *s, struct mail *m)
{
    s->pulls.n_writes += m->envelope.type == MESSAGE_SHARD_WRITE && s->group.role.leader;
    if (s->phase != SHARD_RUNNING || s->turn->stopping_ms)
        refuse(s, m);
    else if (m->envelope.type == MESSAGE_SHARD_WRITE)
        writes_add(&s->writes, m);
    else if (m->envelope.type == MESSAGE_SHARD_WATCH)
        take_watch(s, m);
    else if (m->envelope.type == MESSAGE_FETCH && background_holds_fetch(&s->background, m))
        turn_refuse(s->turn, m, ERR_BUSY, "a further copy waits until the load falls");
    else if (m->envelope.type == MESSAGE_FETCH)
        turn_forward(s->turn, MAIL_SERVE_COPY, m);
    else if (m->envelope.type == MESSAGE_PULL)
        pulls_add(&s->pulls, m);
    else if (m->envelope.type == MESSAGE_SHARD_QUERY && !lead_admit_query(&s->lead, &m->envelope))
        turn_refuse(s->turn, m, ERR_BUSY, "the shard's leader is changing");
    else
        reads_add(&s->reads, m);
}

static void take_read_ahead(struct shard *s, struct mail *job)
{
    ahead_done(&s->ahead, job);
    for (struct mail *m; (m = ahead_next(&s->ahead));)
        take_request(s, m);
}

/* --- events --- */

static void finish_replica_job(struct shard *s, const struct mail *job)
{
    if (!is_running(s))
        return;
    if (job->kind == MAIL_WRITE)
        group_written(&s->group, job->write.seq);
    else if (job->kind == MAIL_LOAD && job->envelope.type == MESSAGE_PULL)
        pulls_loaded(&s->pulls, job);
    else if (job->kind == MAIL_LOAD && job->envelope.type == MESSAGE_RELAY)
        parent_loaded(&s->parent, job);
    else if (job->kind == MAIL_LOAD)
        group_loaded(&s->group, job);
    else
        on_installed(s, job->state);
}

static void finish_job(struct shard *s, struct mail *job)
{
    assert(s->turn->jobs[s->id] > 0);
    s->turn->jobs[s->id]--;
    if (job->kind == MAIL_WRITE || job->kind == MAIL_LOAD || job->kind == MAIL_INSTALL)
        finish_replica_job(s, job);
    else if (job->kind == MAIL_APPLY)
        applier_applied(&s->applier, job);
    else if (job->kind == MAIL_CHECKPOINT)
        checkpoint_written(&s->checkpoint, job);
    else if (job->kind == MAIL_FOLD || job->kind == MAIL_RETIRE)
        fold_job_done(&s->fold, job);
    else if (job->kind == MAIL_FETCH)
        install_fetched(&s->install, job);
    else if (job->kind == MAIL_FIND_FOREIGN)
        prune_found(&s->prune, job);
    else if (job->kind == MAIL_OPEN)
        on_opened(s, job);
    else if (job->kind == MAIL_REMOVE)
        on_removed(s);
    else
        scrub_job_done(&s->scrub, job);
}

static void take_relay(struct shard *s, const struct mail *m)
{
    const struct map_step *split = relay_split(&s->group);
    if (split && split->parent == s->id && is_running(s))
        parent_hear(&s->parent, m);
    else if (split && split->shard == s->id && (is_running(s) || s->phase == SHARD_SEEDING))
        child_hear(&s->child, m, s->phase == SHARD_SEEDING);
}

void shard_take(struct shard *s, struct mail *m)
{
    if (m->kind == MAIL_SHARD_REQUEST) {
        if (s->phase != SHARD_RUNNING || s->turn->stopping_ms || !ahead_takes(&s->ahead, m))
            take_request(s, m);
        return;
    }
    if (m->kind == MAIL_READ_AHEAD) {
        take_read_ahead(s, m);
        return;
    }
    if (m->kind == MAIL_SHARD_REPLY)
        check_peers_answered(&s->check.peers, m);
    else if (m->kind == MAIL_RELAY)
        take_relay(s, m);
    else if (m->kind == MAIL_CHECK)
        check_walked(&s->check, m);
    else if (!s->is_drained)
        finish_job(s, m);
    mail_free(m);
}

bool shard_hear(struct shard *s, node_id from, const struct bundle_item *item)
{
    if (!is_running(s) || applier_is_behind(&s->applier))
        return false;
    if (!s->group.role.leader && !queues_admit(s->turn->board->queues, QUEUE_LOG, s->id))
        return false;
    if (item->type == BUNDLE_BEAT)
        return group_hear_beat(&s->group, from, item->token);
    group_receive(&s->group, item);
    return true;
}

void shard_cancel(struct shard *s, const struct mail *cancel)
{
    (void)mails_cancel(&s->reads.waiting, cancel);
    (void)mails_cancel(&s->reads.confirmed, cancel);
}

void shard_node_lost(struct shard *s, node_id node)
{
    if (is_running(s)) {
        group_node_lost(&s->group, node);
        checkpoint_node_lost(&s->checkpoint);
    }
    install_node_lost(&s->install, node);
}

bool shard_beat(struct shard *s)
{
    return is_running(s) && group_beat(&s->group);
}

/* --- steps --- */

static void tell_budget(struct shard *s)
{
    memory_hold(&s->turn->board->budget, &s->held_bytes,
                s->applier.memtable_bytes + s->checkpoint.frozen_bytes);
}

static void step_with_state(struct shard *s)
{
    bool is_installing = s->group.state_from != 0;
    archives_step(&s->archives, s->applier.state);
    parent_step(&s->parent, s->applier.state);
    checkpoint_step(&s->checkpoint);
    tell_budget(s);
    check_step(&s->check);
    if (!s->applier.mirror.is_on) /* reads wait for the fork */
        answer_reads(s);
    prune_advance(&s->prune);
    pulls_step(&s->pulls, s->applier.state);
    duties_step(&s->duties, s->applier.state);
    shard_tables_step(&s->tables, s->applier.state);
    scrub_step(&s->scrub, is_installing || s->turn->stopping_ms);
    fold_advance(&s->fold, is_installing || s->turn->stopping_ms);
    if (!is_installing && !lead_is_transferring(&s->lead))
        checkpoint_begin(&s->checkpoint);
    group_shed(&s->group, store_durable_index(s->applier.state->store));
}

static void step_running(struct shard *s)
{
    reads_step(&s->reads); /* before the tick, at which an idle group falls quiet */
    group_tick(&s->group);
    s->group.is_pruning = prune_is_owed(&s->applier);
    s->lead.is_of_past_split =
        s->applier.mirror.is_on && s->applier.mirror.split != s->group.turn->map->splits.id;
    s->lead.holds_joiners = checkpoint_holds_joiners(&s->checkpoint);
    lead_step(&s->lead);
    reads_step(&s->reads);
    writes_step(&s->writes);
    parent_feed(&s->parent);
    applier_step(&s->applier, s->reads.confirmed.first != NULL);
    if (applier_state(&s->applier))
        step_with_state(s);
    child_step(&s->child);
    if (s->group.state_from)
        step_install(s);
    report_step(&s->report);
    applier_plan(&s->applier);
    group_plan(&s->group);
}

/* A follower's log and state are never done: entries keep coming. */
static bool has_work_left(const struct shard *s)
{
    const struct group *g = &s->group;
    if (s->writes.flying || s->writes.waiting.first || s->reads.waiting.first || s->ahead.n > 0 ||
        s->fold.is_out || s->checkpoint.phase == CHECKPOINT_WRITING ||
        lead_is_transferring(&s->lead))
        return true;
    if (g->role.leader && g->written_seq > g->durable_seq)
        return true;
    return !g->state_from && !checkpoint_is_drained(&s->checkpoint);
}

static void step_stopping(struct shard *s)
{
    struct turn *t = s->turn;
    if (t->now - t->stopping_ms >= STOP_PATIENCE_MS)
        writes_abandon(&s->writes);
    /* Queries and checkpoints wait for changes that are not published. */
    s->is_drained = !s->applier.is_lent && s->applier.is_published &&
                    (s->phase != SHARD_RUNNING || !has_work_left(s));
    turn_due_at_tick(t, t->now);
}

msec_t shard_step(struct shard *s)
{
    struct turn *t = s->turn;
    if (s->is_drained)
        return TURN_NEVER;
    t->due = TURN_NEVER;
    follow_map(s);
    background_step(&s->background);
    if (s->phase == SHARD_RUNNING && !t->stopping_ms && install_is_orphaned(&s->install))
        give_up_install(s);
    if (s->phase == SHARD_RUNNING && !t->stopping_ms && s->is_unfounded &&
        board_founder_of(t->board, t->board->node))
        reopen(s);
    if (s->phase == SHARD_RUNNING)
        step_running(s);
    else if (s->phase == SHARD_LOST)
        step_lost(s);
    else if (s->phase == SHARD_SEEDING)
        step_seeding(s);
    else if (s->phase == SHARD_DROPPING)
        step_dropping(s);
    if (t->stopping_ms)
        step_stopping(s);
    tell_budget(s);
    return t->due;
}

const struct state *shard_state(const struct shard *s)
{
    return is_running(s) ? applier_state(&s->applier) : NULL;
}

bool shard_is_drained(const struct shard *s)
{
    return s->is_drained;
}

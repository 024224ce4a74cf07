#include "applier.h"

#include <base/alloc.h>
#include <base/order.h>
#include <segment_index/watch.h>
#include <segment/catalogue.h>

enum {
    GATHER_BYTES = 8 << 10,
    YIELDING_SHARE = 4, /* of a turn, in a job that yields */
    JOB_US = 100,       /* the least work of a job */
    PIECE_TURNS = 2,    /* of a follower's job, which may become a leader's */
    REPLAY_TURNS = 4,   /* a backlog that should not be applied twice */
    BEHIND_TURNS = 256,
    BEHIND_MEMTABLES = 8 /* twice the size at which a leader refuses writes */
};

static void raise_clock(struct applier *a, msec_t time_ms)
{
    struct board_shard *b = group_board(a->group);
    if (time_ms > b->clock_ms)
        b->clock_ms = time_ms;
}

static void note_state(struct applier *a)
{
    const struct state *s = a->state;
    a->applied = s->applied;
    a->time_ms = machine_clock(s->machine);
    raise_clock(a, a->time_ms > 0 ? a->time_ms : 1);
    a->today = machine_today(s->machine);
    a->split = *machine_split(s->machine);
    a->mirror = *machine_mirror(s->machine);
    a->has_schema = s->catalogue->schema != NULL;
    a->memtable_bytes = store_active_bytes(s->store);
}

void applier_set_state(struct applier *a, struct state *s)
{
    *a = (struct applier){.group = a->group, .state = s, .is_published = true};
    a->has_new_index = s && s->is_index_rebuilt;
    if (s)
        note_state(a);
}

static size_t long_replay_bytes(const struct applier *a)
{
    return REPLAY_TURNS * a->group->turn->limits.turn;
}

bool applier_has_long_log(const struct applier *a)
{
    return a->log_bytes + a->backlog_bytes > long_replay_bytes(a);
}

/* The clock rises before an entry is applied: a worker shows it to queries before the loop knows.
 */
static void take_committed(struct applier *a)
{
    struct group *g = a->group;
    struct entry_reader r;
    if (!g->committed)
        return;
    for (const struct committed *e = g->committed; e; e = e->next) {
        bool has_header = entry_open(bytes_of(e->data, e->len), &r);
        if (has_header && group_board(g)->clock_ms > 0)
            raise_clock(a, r.time_ms);
        a->backlog_bytes += e->len;
        a->is_slow = a->is_slow || (has_header && r.is_slow) ||
                     (g->turn->board->is_cold && !committed_was_read_ahead(e));
    }
    if (a->backlog)
        a->newest->next = g->committed;
    else
        a->backlog = g->committed;
    a->newest = g->newest;
    a->has_replayed = a->has_replayed || a->backlog_bytes > long_replay_bytes(a);
    g->committed = NULL;
}

static struct committed *take_backlog(struct applier *a)
{
    struct committed *list = a->backlog;
    a->backlog = NULL;
    a->backlog_bytes = 0;
    a->is_slow = false;
    a->lacks_tables = 0;
    return list;
}

/* The oldest entries, up to the one that reaches `bytes`. */
static struct committed *take_piece(struct applier *a, size_t bytes)
{
    struct committed *list = a->backlog, *last = list;
    size_t taken = last->len;
    for (; last->next && taken < bytes; taken += last->len)
        last = last->next;
    if (!last->next)
        return take_backlog(a);
    a->backlog = last->next;
    a->backlog_bytes -= taken;
    last->next = NULL;
    return list;
}

static void count_wait(struct applier *a, const struct batch *b)
{
    struct turn *t = a->group->turn;
    uint64_t n = 0;
    for (const struct batch_request *q = b->first; q; q = q->next)
        n += q->is_own ? 0 : q->n;
    if (n == 0)
        return;
    a->commit_us = t->now_us - b->submitted_us;
    yield_count(&t->waits, &a->group->usual_commit, a->commit_us, n, t->now);
}

static void finish_entry(struct applier *a, struct committed *e)
{
    struct turn *t = a->group->turn;
    struct shard_metrics *metrics = &group_board(a->group)->metrics;
    if (e->len == 0)
        return;
    metric_bump(&metrics->entries, 1);
    a->log_bytes += e->len;
    a->group->replay_bytes -= min_u64(a->group->replay_bytes, e->len);
    if (a->dirty_since == 0)
        a->dirty_since = t->now;
    if (!e->batch)
        return;
    metric_bump(&metrics->commands, e->batch->n_commands);
    latency_add(&metrics->commit, t->now_us - e->batch->submitted_us);
    count_wait(a, e->batch);
    turn_answer_batch(t, e->batch, 0);
    e->batch = NULL;
}

/* @log log_damaged: The Raft log is damaged, and the node exits. Action: With replicas, delete the
 * node's folder and restart. Otherwise restore a backup.
 * @log store_failed: A shard's state could not be used. With `code=CORRUPT`, the node restarts
 * without it. Otherwise the node exits. Action: Check the disk (`dmesg`), and restart. */
static void finish(struct applier *a, struct committed *list, enum error_code code,
                   const struct error *err)
{
    if (code != ERR_OK) {
        turn_fatal(a->group->turn, a->group->shard,
                   code == ERR_MALFORMED ? "log_damaged" : "store_failed", err,
                   code == ERR_CORRUPT);
        a->state = NULL;
        return;
    }
    note_state(a); /* the answers have its clock */
    for (struct committed *e = list; e; e = e->next)
        finish_entry(a, e);
    a->is_published = false;
}

static unsigned pace_of(const struct applier *a)
{
    return board_pace_of(a->group->turn->board, a->group->shard);
}

/* True: all entries go to a worker, a few at a time. */
static bool is_yielding(const struct applier *a)
{
    return a->group->is_catching_up && pace_of(a) < YIELD_FULL;
}

static bool is_resting(const struct applier *a)
{
    return a->group->turn->now_us < a->rested_us && pace_of(a) < YIELD_FULL;
}

/* The replica goes on storing entries and voting. A step follows whenever the copy changes. */
static bool awaits_tables(struct applier *a)
{
    if (a->lacks_tables &&
        table_copy_ask(a->group->turn->board->tables, a->lacks_tables) != COPY_AWAITS)
        a->lacks_tables = 0;
    return a->lacks_tables != 0;
}

static bool is_heavy(const struct applier *a)
{
    const struct state *s = a->backlog ? applier_state(a) : NULL;
    return a->is_slow || a->backlog_bytes > a->group->turn->apply_left ||
           (s && index_is_refilling(s->index)); /* an entry may have to wait for queries */
}

/* Publishing would take longer than a turn may. */
static bool is_piled(const struct applier *a)
{
    return a->piled_bytes > a->group->turn->limits.turn;
}

bool applier_is_behind(const struct applier *a)
{
    const struct node_limits *limits = &a->group->turn->limits;
    size_t most_bytes = BEHIND_TURNS * limits->turn + a->group->replay_bytes;
    return !a->group->role.leader && (a->backlog_bytes > most_bytes ||
                                      a->memtable_bytes > BEHIND_MEMTABLES * limits->memtable ||
                                      applier_pressure(a) >= MEMORY_STOP_FOLLOWER);
}

static void apply_backlog(struct applier *a)
{
    struct turn *t = a->group->turn;
    struct error err;
    enum error_code rc = ERR_OK;
    t->apply_left -= a->backlog_bytes;
    if (!a->is_published && !is_piled(a))
        a->piled_bytes += a->backlog_bytes;
    struct committed *list = take_backlog(a);
    for (struct committed *e = list; e && rc == ERR_OK; e = e->next)
        rc = state_apply(a->state, e, &t->scratch, &err);
    finish(a, list, rc, &err);
    committed_free(list);
}

/* False once a whole backlog was applied, and a longer one has come meanwhile. */
static bool is_gaining(struct applier *a)
{
    if (a->applied < a->lap.end)
        return true;
    bool has_gained = a->lap.end == 0 || a->backlog_bytes < a->lap.bytes;
    a->lap.end = a->group->commit;
    a->lap.bytes = a->backlog_bytes;
    return has_gained;
}

/* A new leader's first commit index may be far below the end of the log that it inherited. Under a
 * full load, the backlog may never be short. */
static bool is_current(struct applier *a)
{
    const struct group *g = a->group;
    struct replica_status st;
    msec_t age_ms;
    replica_get_status(g->replica, &st);
    return applier_state(a) && a->applied >= min_u64(g->inherited, st.last) &&
           (g->role.leader || group_age(g, &age_ms)) &&
           (a->backlog_bytes <= g->turn->limits.turn || !is_gaining(a));
}

void applier_step(struct applier *a, bool is_awaited)
{
    const struct turn *t = a->group->turn;
    take_committed(a);
    bool is_due = is_awaited || a->group->role.leader || t->is_tick || t->stopping_ms ||
                  a->backlog_bytes >= GATHER_BYTES;
    if (a->backlog && applier_state(a) && !is_heavy(a) && !is_yielding(a) &&
        (is_due || a->backlog->batch))
        apply_backlog(a);
    replica_set_applied(a->group->replica, a->applied);
    a->has_caught_up = a->has_caught_up || is_current(a);
    applier_publish(a);
}

void applier_publish(struct applier *a)
{
    struct turn *t = a->group->turn;
    if (a->is_published || !applier_state(a) || is_piled(a))
        return;
    a->is_published = index_publish(a->state->index);
    a->publish_ms = t->now + 1;
    if (a->is_published)
        a->piled_bytes = 0;
    uint64_t news = index_watch_pushed(a->state->index);
    if (news != a->news)
        (void)turn_emit(t, MAIL_NEWS, a->group->shard);
    a->news = news;
    a->reads_minute = index_watches_read_minute(a->state->index);
}

/* Starts a job that has the state to itself, until the caller clears `is_lent`. */
static struct mail *applier_lend(struct applier *a, enum mail_kind kind)
{
    struct mail *m = turn_job(a->group->turn, kind, a->group->shard);
    m->state = a->state;
    a->is_lent = true;
    return m;
}

static struct mail *start_job(struct applier *a, struct committed *list)
{
    struct mail *m = applier_lend(a, MAIL_APPLY);
    m->committed = list;
    a->state->options.is_alone = group_is_alone(a->group);
    a->state->is_refill_resting = is_resting(a);
    m->yields = state_is_refilling(a->state) && !is_resting(a);
    m->error = zalloc_or_abort(sizeof *m->error);
    return m;
}

/* No client waits for a follower that catches up, so it gives way to the node's leaders. */
static void start_applying(struct applier *a)
{
    size_t turn = a->group->turn->limits.turn;
    if (a->group->role.leader || a->backlog_bytes <= turn)
        start_job(a, take_backlog(a));
    else
        start_job(a, take_piece(a, PIECE_TURNS * turn))->flag = true;
}

static void await_rest(struct applier *a)
{
    turn_due(a->group->turn, (a->rested_us + 999) / 1000);
}

static void start_yielding(struct applier *a)
{
    struct turn *t = a->group->turn;
    size_t bytes = t->limits.turn / YIELDING_SHARE;
    if (is_resting(a)) {
        await_rest(a);
    } else if (a->backlog_bytes < bytes && !t->is_tick && !a->backlog->batch) {
        turn_due_at_tick(t, t->now);
    } else {
        struct mail *m = start_job(a, take_piece(a, bytes));
        m->flag = m->yields = true;
    }
}

/* Only a checkpoint after the last step saves the index. */
static void start_refill(struct applier *a)
{
    if (is_resting(a)) {
        await_rest(a);
        return;
    }
    if (a->dirty_since == 0)
        a->dirty_since = a->group->turn->now;
    start_job(a, NULL);
}

/* A follower that stops leaves a heavy backlog to its next start: more entries keep coming. */
void applier_plan(struct applier *a)
{
    struct turn *t = a->group->turn;
    if (!applier_state(a))
        return;
    bool has_work = a->backlog && !awaits_tables(a);
    if (has_work && is_yielding(a))
        start_yielding(a);
    else if (!a->lacks_tables && is_heavy(a) && (!t->stopping_ms || a->group->role.leader))
        start_applying(a);
    else if (is_piled(a) && t->now >= a->publish_ms)
        start_job(a, NULL);
    else if (!a->is_published)
        turn_due(t, a->publish_ms);
    else if (state_is_refilling(a->state) && !t->stopping_ms && !a->is_abandoned)
        start_refill(a);
    else if (has_work)
        turn_due_at_tick(t, t->now);
}

/* Moves the entries that the job has not applied to the front of the backlog. */
static void take_back(struct applier *a, struct committed **list)
{
    while (*list && (*list)->index <= a->state->applied)
        list = &(*list)->next;
    struct committed *first = *list, *last = first;
    assert(first); /* the entry that names the missing version */
    *list = NULL;
    a->lacks_tables = a->state->lacks_tables;
    a->state->lacks_tables = 0;
    for (struct committed *e = first; e; e = e->next) {
        a->backlog_bytes += e->len;
        last = e;
    }
    last->next = a->backlog;
    if (!a->backlog)
        a->newest = last;
    a->backlog = first;
    a->is_slow = true;
    board_hear_of_tables(a->group->turn->board, 0, a->lacks_tables);
    if (a->is_abandoned)
        applier_abandon(a);
}

void applier_applied(struct applier *a, struct mail *apply)
{
    usec_t work_us = apply->work_us > JOB_US ? apply->work_us : JOB_US;
    if (apply->yields)
        a->rested_us = a->group->turn->now_us + yield_rest_us(pace_of(a), work_us);
    a->is_lent = false;
    a->piled_bytes = a->state->is_published ? 0 : SIZE_MAX;
    a->publish_ms = a->group->turn->now + 1;
    if (apply->code == ERR_OK && a->state->lacks_tables)
        take_back(a, &apply->committed);
    finish(a, apply->committed, apply->code, apply->error);
}

void applier_abandon(struct applier *a)
{
    struct committed *list = take_backlog(a);
    a->is_abandoned = true;
    for (struct committed *e = list; e; e = e->next) {
        if (e->batch)
            turn_redirect_batch(a->group->turn, e->batch, 0);
        e->batch = NULL;
    }
    committed_free(list);
}

#include "follower.h"

#include <base/alloc.h>
#include <base/order.h>
#include <core/node.h>
#include <state/tables.h>

enum {
    PAUSE_MS = 200, /* after a whole version: each one costs a sync and hellos */
    AGAIN_MS = 1000,
    PATIENCE_MS = 2000,
    SILENT_MS = 3000, /* three hellos */
    TIDY_MS = 5000,
    COMPLAIN_MS = 60000,
    FORGET_MS = 3600 * 1000
};

/* mail.n of a TABLES job. */
enum job { JOB_TAKE, JOB_SERVE, JOB_TIDY };

/* --- the jobs, on a worker --- */

static void serve(struct table_copy *copy, struct mail *m)
{
    buf_reset(&m->bytes);
    (void)envelope_begin(&m->bytes);
    (void)table_copy_serve(copy, m->number, &m->bytes);
}

void node_run_tables_job(struct board *b, struct mail *m)
{
    if (m->n == JOB_SERVE) {
        serve(b->tables, m);
    } else if (m->n == JOB_TAKE) {
        m->code = table_copy_take(b->tables, b->folder, m->envelope.body, m->error);
    } else {
        table_copy_tidy(b->tables, (const uint64_t *)(const void *)m->bytes.data,
                        m->bytes.len / sizeof(uint64_t));
        m->code = m->number ? table_copy_forget(b->tables, m->number, m->error) : ERR_OK;
    }
}

static void start_job(struct follower *f, enum job job, struct mail *m)
{
    m->n = job;
    m->error = zalloc_or_abort(sizeof *m->error);
    f->is_working = f->is_working || job != JOB_SERVE;
    turn_forward(&f->loop->turn, MAIL_TABLES, m);
}

/* --- what the node knows --- */

static struct member *self_of(const struct follower *f)
{
    return &f->peers->members.list[0];
}

/* Hellos go out at once, because leaders wait for a majority. */
static void announce(struct follower *f)
{
    struct board *b = f->loop->turn.board;
    struct copy_range range = table_copy_range(b->tables);
    struct member *self = self_of(f);
    if (self->tables_newest == range.newest && self->tables_oldest == range.oldest)
        return;
    if (range.newest > self->tables_newest)
        f->again_ms = f->loop->turn.now + PAUSE_MS;
    self->tables_newest = range.newest;
    self->tables_oldest = range.oldest;
    board_put_members(b, &f->peers->members);
    board_hear_of_tables(b, range.oldest, range.newest);
    f->peers->hello_ms = 0;
}

/* @log tables_copy_failed: The node cannot write its copy of the look-up tables, and tries again.
 * Its shards go on with an older version. Action: Free space, or check the disk. */
static void fail(struct follower *f, const struct mail *job)
{
    struct turn *t = &f->loop->turn;
    f->again_ms = t->now + AGAIN_MS;
    f->shunned = job->node;
    if (job->code == ERR_CONFLICT || t->now < f->complain_ms)
        return;
    f->complain_ms = t->now + COMPLAIN_MS;
    log_event(t->board->log, LOG_LEVEL_ERROR, "tables_copy_failed", "text=\"%s\"", job->error->msg);
}

void follower_done(struct follower *f, struct mail *job)
{
    struct turn *t = &f->loop->turn;
    if (job->n == JOB_SERVE) {
        struct envelope e = {.type = MESSAGE_TABLES_REPLY,
                             .epoch = t->epoch,
                             .request_id = job->envelope.request_id};
        turn_forward(t, MAIL_ANSWER, mail_answer(&job->peer, &e, &job->bytes));
    } else {
        f->is_working = false;
        t->board->tables_news += job->n == JOB_TAKE;
    }
    if (job->code != ERR_OK)
        fail(f, job);
    announce(f);
    mail_free(job);
}

/* --- between nodes --- */

void follower_serve(struct follower *f, struct mail *request)
{
    struct reader r = reader_of(request->envelope.body);
    request->number = reader_u64(&r);
    if (r.ok && f->loop->turn.board->tables)
        start_job(f, JOB_SERVE, request);
    else
        turn_refuse(&f->loop->turn, request, ERR_MALFORMED, "expected the number of a change");
}

/* A late page is as good as any: a busy node may always need longer than the patience. */
void follower_hear(struct follower *f, struct mail *reply)
{
    struct turn *t = &f->loop->turn;
    if (reply->node == f->asked)
        f->asked = 0;
    if (reply->envelope.body.len == 0) { /* it has lost what it announced */
        f->shunned = reply->node;
        f->again_ms = t->now + PAUSE_MS;
    }
    if (reply->envelope.body.len == 0 || f->is_working || !t->board->tables || !t->map) {
        mail_free(reply);
        return;
    }
    f->asked = 0;
    start_job(f, JOB_TAKE, reply);
}

static void ask(struct follower *f, const struct member *source, const struct copy_range *own)
{
    struct turn *t = &f->loop->turn;
    struct envelope e = {.type = MESSAGE_TABLES, .epoch = t->epoch};
    struct buf message = {0};
    (void)envelope_begin(&message);
    buf_put_u64(&message, copy_range_ask(own, source->tables_oldest));
    turn_forward(t, MAIL_SEND, mail_to_node(source->node, &e, &message));
    f->asked = source->node;
    f->asked_ms = t->now;
}

/* --- fetching --- */

/* The number of versions that the copy would never have, if it took its changes from there. */
static uint64_t loss_by(const struct copy_range *own, uint64_t oldest)
{
    return excess_u64(oldest, max_u64(own->after, own->oldest));
}

static bool is_better(const struct follower *f, const struct copy_range *own,
                      const struct member *a, const struct member *b)
{
    if ((a->node == f->shunned) != (b->node == f->shunned))
        return b->node == f->shunned;
    if (loss_by(own, a->tables_oldest) != loss_by(own, b->tables_oldest))
        return loss_by(own, a->tables_oldest) < loss_by(own, b->tables_oldest);
    return a->tables_newest > b->tables_newest;
}

/* Each node begins its search at another place, so that they spread their requests. */
static const struct member *best_peer(const struct follower *f, const struct copy_range *own)
{
    const struct members *all = &f->peers->members;
    const struct member *best = NULL;
    for (size_t i = 0; i < all->n; i++) {
        const struct member *m = &all->list[(i + all->self) % all->n];
        if (m->node != all->self && m->tables_newest > own->after &&
            f->loop->turn.now - m->heard_ms < SILENT_MS && (!best || is_better(f, own, m, best)))
            best = m;
    }
    return best;
}

static void fetch(struct follower *f)
{
    struct turn *t = &f->loop->turn;
    struct copy_range own = table_copy_range(t->board->tables);
    const struct member *peer = best_peer(f, &own);
    const struct state *s = loop_state_of_shard_0(f->loop);
    bool has_rows = s && s->table_rows.newest > own.after;
    if (peer &&
        (!has_rows || (peer->node != f->shunned &&
                       loss_by(&own, peer->tables_oldest) < loss_by(&own, s->table_rows.oldest)))) {
        ask(f, peer, &own);
        return;
    }
    struct buf page = {0};
    if (!has_rows || !state_tables_page(s->machine, &own, &page))
        return;
    struct mail *m = mail_new(MAIL_TABLES);
    m->bytes = page;
    m->envelope.body = buf_bytes(&m->bytes);
    start_job(f, JOB_TAKE, m);
}

/* --- tidying --- */

/* The copy keeps what shard 0 keeps, and all that this node's shards may replay. */
static uint64_t oldest_needed(const struct turn *t)
{
    uint64_t oldest = t->board->tables_oldest;
    for (shard_id i = 0; i < cluster_map_groups(t->map); i++) {
        const struct board_shard *shard = &t->board->shards[i];
        if (cluster_map_holder(t->map, i, t->board->node))
            oldest = min_u64(oldest, shard->phase == SHARD_RUNNING ? shard->tables_durable : 0);
    }
    return oldest;
}

static void tidy(struct follower *f)
{
    struct turn *t = &f->loop->turn;
    struct mail *m = mail_new(MAIL_TABLES);
    for (shard_id i = 0; i < t->board->n_groups; i++) {
        uint64_t used = t->board->shards[i].tables;
        if (used && t->board->shards[i].phase == SHARD_RUNNING)
            buf_put(&m->bytes, &used, sizeof used);
    }
    uint64_t oldest = oldest_needed(t);
    if (t->now >= f->forget_ms && oldest >= table_copy_forgets_from(t->board->tables)) {
        m->number = oldest;
        f->forget_ms = t->now + FORGET_MS;
    }
    f->tidy_ms = t->now + TIDY_MS;
    start_job(f, JOB_TIDY, m);
}

void follower_step(struct follower *f)
{
    struct turn *t = &f->loop->turn;
    if (t->board->tables_newest == 0 || !t->board->tables || f->is_working || !t->map ||
        t->stopping_ms || !peers_are_formed(f->peers))
        return;
    announce(f); /* a shard may have found the file damaged */
    if (f->asked && t->now >= f->asked_ms + PATIENCE_MS) {
        f->shunned = f->asked;
        f->asked = 0;
    }
    if (!f->asked && t->now >= f->tidy_ms)
        tidy(f);
    else if (!f->asked && t->now >= f->again_ms &&
             t->board->tables_newest > self_of(f)->tables_newest)
        fetch(f);
    if (f->asked)
        turn_due_at_tick(t, f->asked_ms + PATIENCE_MS);
    else if (t->board->tables_newest > self_of(f)->tables_newest)
        turn_due_at_tick(t, f->again_ms);
}

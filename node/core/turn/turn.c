#include <core/turn/turn.h>

#include <proto/lost_copy.h>
#include <base/alloc.h>
#include <base/hash.h>
#include <proto/batch_clock.h>

#include <stdlib.h>

enum { HEARTBEATS = 7 /* in an election timeout */, SCRATCH_KEPT = 8 << 20 };

void turn_init(struct turn *t, struct board *board, uint16_t loop, struct node_limits limits)
{
    *t = (struct turn){.board = board, .limits = limits, .loop = loop, .bundles.self = board->node};
    t->election_ms = (msec_t)board->config->election_ms;
    t->tick_ms = t->election_ms / HEARTBEATS / 2;
    t->heartbeat_ms = 2 * t->tick_ms;
    /* Nodes on one machine should not all wake at once. */
    t->next_tick = (msec_t)(hash_u64(board->node) % (uint64_t)t->tick_ms);
    t->jobs = zalloc_or_abort(CLUSTER_SHARDS_MAX * sizeof *t->jobs);
    arena_init(&t->scratch, 0);
    turn_follow_map(t);
}

void turn_close(struct turn *t)
{
    board_release_map(t->map);
    bundles_close(&t->bundles);
    batch_free(t->spare);
    arena_close(&t->scratch);
    free(t->jobs);
}

void turn_follow_map(struct turn *t)
{
    if (t->epoch == t->board->epoch)
        return;
    board_release_map(t->map);
    t->map = board_hold_map(t->board);
    t->epoch = t->bundles.epoch = t->map ? t->map->epoch : 0;
}

void turn_start(struct turn *t, usec_t now_us, struct effects *out)
{
    t->now_us = now_us;
    t->now = now_us / 1000;
    t->out = out;
    t->apply_left = t->limits.turn;
    t->page_nanos = 0;
    t->is_tick = t->now >= t->next_tick;
    t->next_tick = turn_tick_at(t, t->now + 1);
    turn_follow_map(t);
}

msec_t turn_end(struct turn *t)
{
    if (t->is_tick) {
        board_hear_waits(t->board, t->waits, t->now);
        t->waits = (struct yield_count){0};
        bundles_release(&t->bundles);
        arena_reset(&t->scratch);
        arena_shrink(&t->scratch, SCRATCH_KEPT);
    }
    bundles_send(&t->bundles, &t->out->network);
    return t->bundles.deferred_bytes > 0 ? t->next_tick : TURN_NEVER;
}

msec_t turn_tick_at(const struct turn *t, msec_t at)
{
    if (at <= t->next_tick)
        return t->next_tick;
    return t->next_tick + (at - t->next_tick + t->tick_ms - 1) / t->tick_ms * t->tick_ms;
}

void turn_due(struct turn *t, msec_t at)
{
    if (at < t->due)
        t->due = at;
}

void turn_due_at_tick(struct turn *t, msec_t at)
{
    if (at < t->due)
        turn_due(t, turn_tick_at(t, at));
}

/* --- effects --- */

static struct mails *queue_of(struct effects *out, enum mail_kind kind)
{
    if (kind < MAIL_ANSWER)
        return &out->loops;
    if (kind < MAIL_WRITE)
        return &out->network;
    return kind < MAIL_APPLY ? &out->log : &out->work;
}

void turn_forward(struct turn *t, enum mail_kind kind, struct mail *m)
{
    m->kind = kind;
    m->loop = t->loop;
    mails_push(queue_of(t->out, kind), m);
}

struct mail *turn_emit(struct turn *t, enum mail_kind kind, shard_id shard)
{
    struct mail *m = mail_new(kind);
    m->shard = shard;
    turn_forward(t, kind, m);
    return m;
}

struct mail *turn_job(struct turn *t, enum mail_kind kind, shard_id shard)
{
    t->jobs[shard]++;
    return turn_emit(t, kind, shard);
}

void turn_fatal(struct turn *t, shard_id shard, const char *event, const struct error *err,
                bool is_damage)
{
    if (t->out->fatal)
        return;
    struct mail *m = t->out->fatal = mail_new(MAIL_FATAL);
    m->shard = shard;
    m->event = event;
    m->flag = is_damage;
    m->error = alloc_or_abort(sizeof *m->error);
    *m->error = *err;
}

/* --- answers --- */

static enum refused_for reason_of(enum error_code code)
{
    return code == ERR_NOT_LEADER  ? REFUSED_NOT_LEADER
           : code == ERR_DISK_FULL ? REFUSED_DISK_FULL
           : code == ERR_BUSY      ? REFUSED_BUSY
           : code == ERR_SHUTDOWN  ? REFUSED_SHUTDOWN
           : code == ERR_MALFORMED ? REFUSED_MALFORMED
                                   : REFUSED_KINDS;
}

/* @log refused: The node has refused or redirected a message. */
static void refuse(struct turn *t, struct mail *m, enum error_code code, const char *text,
                   node_id leader)
{
    if (m->kind == MAIL_SHARD_REQUEST && reason_of(code) != REFUSED_KINDS)
        metric_bump(&t->board->shards[m->shard].metrics.refused[reason_of(code)], 1);
    log_event(t->board->log, LOG_LEVEL_DEBUG, "refused", "type=%u shard=%u code=%s leader=%u",
              (unsigned)m->envelope.type, m->envelope.shard, error_name(code), leader);
    struct mail *error = mail_error(&m->peer, &m->envelope, t->epoch, code, text, leader);
    if (board_lacks_room(t->board, t->now))
        envelope_set_flags(&error->bytes, ENVELOPE_DISK_FULL);
    mails_push(&t->out->network, error);
    mail_free(m);
}

void turn_refuse(struct turn *t, struct mail *request, enum error_code code, const char *text)
{
    if (code == ERR_MALFORMED || code == ERR_MISMATCH || code == ERR_TOO_LARGE)
        t->board->refused++;
    refuse(t, request, code, text, 0);
}

void turn_redirect(struct turn *t, struct mail *request, node_id leader)
{
    refuse(t, request, ERR_NOT_LEADER, error_text(ERR_NOT_LEADER), leader);
}

void turn_answer_batch(struct turn *t, struct batch *b, uint16_t age_ms)
{
    for (struct batch_request *q = b->first; q; q = q->next) {
        struct envelope e = {.type = MESSAGE_SHARD_REPLY,
                             .shard = q->envelope.shard,
                             .flags = age_ms,
                             .epoch = t->epoch,
                             .request_id = q->envelope.request_id,
                             .items = (uint32_t)q->n};
        if (q->is_own)
            continue;
        batch_clock_put(&q->answer, t->board->shards[e.shard].clock_ms);
        mails_push(&t->out->network, mail_answer(&q->peer, &e, &q->answer));
    }
    batch_give(&t->spare, b);
}

void turn_redirect_batch(struct turn *t, struct batch *b, node_id leader)
{
    for (const struct batch_request *q = b->first; q; q = q->next) {
        if (!q->is_own)
            mails_push(&t->out->network, mail_error(&q->peer, &q->envelope, t->epoch,
                                                    ERR_NOT_LEADER, LOST_COPY_TEXT, leader));
    }
    batch_give(&t->spare, b);
}

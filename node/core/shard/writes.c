#include "writes.h"

#include <proto/batch_clock.h>

enum {
    FLYING_MAX = 4,
    MINUTE_MS = 60000,
    TIME_WAIT_MS = 1000,
    ENTRY_BYTES = 2 << 20,   /* the request that reaches this ends its entry */
    BACKLOG_BYTES = 8 << 20, /* committed and not applied: no more is submitted */
    MEMTABLE_OVERFLOW = 4    /* times the limit: writes are refused until a checkpoint ends */
};

/* A router that has not heard a clock yet learns it from this answer, and asks again. */
static void refuse_without_clock(struct writes *w, struct mail *request)
{
    struct turn *t = w->group->turn;
    struct reply again = {.status = REPLY_ERROR,
                          .error = ERR_BUSY,
                          .text = bytes_of_str("the router has sent no clock: retry")};
    struct batch *b = batch_take(&t->spare);
    struct error err;
    batch_begin_entry(b, 0);
    if (batch_add(b, &request->peer, &request->envelope, &err) != ERR_OK) {
        batch_give(&t->spare, b);
        turn_refuse(t, request, err.code, err.msg);
        return;
    }
    for (size_t i = 0; i < b->n_commands; i++)
        batch_put_reply(b->first, &again);
    metric_bump(&group_board(w->group)->metrics.refused[REFUSED_BUSY], 1);
    turn_answer_batch(t, b, 0);
    mail_free(request);
}

/* The clock stays out of the log: the entry's time stands for it. */
static void admit(struct writes *w, struct mail *request)
{
    msec_t clock_ms = batch_clock_take(&request->envelope.body);
    if (clock_ms < 0) {
        turn_refuse(w->group->turn, request, ERR_MALFORMED, "command batch: the clock is no time");
    } else if (clock_ms == 0 && group_board(w->group)->clock_ms > 0) {
        refuse_without_clock(w, request);
    } else {
        w->cause_ms = clock_ms > w->cause_ms ? clock_ms : w->cause_ms;
        mails_push(&w->waiting, request);
    }
}

bool writes_await_checkpoint(const struct writes *w)
{
    return w->applier->memtable_bytes > MEMTABLE_OVERFLOW * w->group->turn->limits.memtable ||
           applier_pressure(w->applier) >= MEMORY_STOP_LEADER;
}

void writes_add(struct writes *w, struct mail *request)
{
    struct turn *t = w->group->turn;
    if (!w->group->role.leader)
        turn_redirect(t, request, group_leader(w->group));
    else if (t->board->disk_full)
        turn_refuse(t, request, ERR_DISK_FULL, "the node's disk is full");
    else if (t->board->disk_hang_ms)
        turn_refuse(t, request, ERR_BUSY,
                    CODED(node_disk_silent, "the node's disk does not answer"));
    else if (writes_await_checkpoint(w))
        turn_refuse(t, request, ERR_BUSY, "a checkpoint is behind");
    else
        admit(w, request);
}

msec_t writes_time_ms(const struct writes *w)
{
    msec_t now = board_time_ms(w->group->turn->board, w->group->turn->now);
    msec_t least = w->cause_ms > w->applier->time_ms ? w->cause_ms : w->applier->time_ms;
    return now > least ? now : least;
}

msec_t writes_undated_until_ms(const struct writes *w)
{
    if (w->undated_ms == 0)
        return 0;
    msec_t time_ms = board_time_ms(w->group->turn->board, w->undated_ms);
    return time_ms ? time_ms : INT64_MAX;
}

msec_t writes_next_minute_ms(const struct writes *w)
{
    const struct applier *a = w->applier;
    return a->reads_minute ? (a->time_ms / MINUTE_MS + 1) * MINUTE_MS : INT64_MAX;
}

/* A new minute is logged as a DAY too. The entry's time moves the clock, and the command makes the
 * entry a slow one, in which watches may compare all members. */
static bool needs_day(const struct writes *w, msec_t time_ms)
{
    const struct applier *a = w->applier;
    return a->has_schema &&
           (clock_day_of_ms(time_ms) > a->today || time_ms >= writes_next_minute_ms(w));
}

bool writes_need_day(const struct writes *w)
{
    return needs_day(w, writes_time_ms(w));
}

static struct batch *begin_entry(struct writes *w)
{
    struct batch *b = batch_take(&w->group->turn->spare);
    msec_t time_ms = writes_time_ms(w);
    batch_begin_entry(b, time_ms);
    if (needs_day(w, time_ms)) /* no spend of a new day may find the lots of the old one */
        batch_add_own(b, &(struct command){.type = COMMAND_DAY, .today = clock_day_of_ms(time_ms)});
    return b;
}

bool writes_have_room(const struct writes *w)
{
    return w->group->role.leader && w->n_flying < FLYING_MAX && !lead_is_transferring(w->lead) &&
           w->applier->backlog_bytes < BACKLOG_BYTES &&
           queues_have_room(w->group->turn->board->queues, QUEUE_LOG, w->group->shard);
}

/* A mirror's log has only its parent's entries. Requests wait for the fork. */
static bool can_submit_own(const struct writes *w)
{
    return writes_have_room(w) && !w->applier->mirror.is_on;
}

static void push_flying(struct writes *w, struct batch *b)
{
    struct batch **at = &w->flying;
    while (*at)
        at = &(*at)->next;
    *at = b;
    w->n_flying++;
}

static struct batch *pop_flying(struct writes *w)
{
    struct batch *b = w->flying;
    w->flying = b->next;
    w->n_flying--;
    b->next = NULL;
    return b;
}

/* Takes the batch. */
static bool submit(struct writes *w, struct batch *b)
{
    struct group *g = w->group;
    struct replica_effects effects = {0};
    struct bytes entry = buf_bytes(&b->entry);
    b->term = g->role.term;
    b->submitted_us = g->turn->now_us;
    bool is_taken = b->first && replica_submit(g->replica, group_wake(g), &entry, 1, &b->index,
                                               &effects) == ERR_OK;
    if (is_taken)
        push_flying(w, b);
    else
        turn_redirect_batch(g->turn, b, 0);
    group_perform(g, &effects);
    return is_taken;
}

bool writes_propose(struct writes *w, const struct command *commands, size_t n)
{
    if (!can_submit_own(w))
        return false;
    struct batch *b = begin_entry(w);
    for (size_t i = 0; i < n; i++)
        batch_add_own(b, &commands[i]);
    return submit(w, b);
}

bool writes_mirror(struct writes *w, uint64_t first, struct bytes entries)
{
    if (!writes_have_room(w))
        return false;
    struct batch *b = batch_take(&w->group->turn->spare);
    batch_begin_mirror(b, w->applier->time_ms, first, entries);
    return submit(w, b);
}

/* A node that has just started learns the time within moments, and requests wait for that. Without
 * a majority of the nodes it cannot, and they go on. */
static bool awaits_time(struct writes *w)
{
    struct turn *t = w->group->turn;
    if (board_time_ms(t->board, t->now) != 0)
        return false;
    if (w->wait_until_ms == 0)
        w->wait_until_ms = t->now + TIME_WAIT_MS;
    if (t->now < w->wait_until_ms)
        return true;
    w->undated_ms = t->now;
    return false;
}

static void submit_waiting(struct writes *w)
{
    struct batch *b = begin_entry(w);
    struct error err;
    for (struct mail *m; b->entry.len < ENTRY_BYTES && (m = mails_pop(&w->waiting));) {
        enum error_code rc = batch_add(b, &m->peer, &m->envelope, &err);
        if (rc == ERR_OK)
            mail_free(m);
        else
            turn_refuse(w->group->turn, m, rc, err.msg);
    }
    (void)submit(w, b);
}

static node_id other_leader(const struct group *g)
{
    return g->role.leader ? 0 : group_leader(g);
}

static void abandon_flying(struct writes *w)
{
    while (w->flying)
        turn_redirect_batch(w->group->turn, pop_flying(w), other_leader(w->group));
}

void writes_abandon(struct writes *w)
{
    abandon_flying(w);
    for (struct mail *m; (m = mails_pop(&w->waiting));)
        turn_redirect(w->group->turn, m, other_leader(w->group));
}

void writes_step(struct writes *w)
{
    struct group *g = w->group;
    for (struct committed *e = g->committed; e && w->flying; e = e->next) {
        if (e->index == w->flying->index && e->term == w->flying->term)
            e->batch = pop_flying(w);
    }
    if (!g->role.leader)
        writes_abandon(w);
    else if (w->flying && w->flying->term != g->role.term)
        abandon_flying(w);
    while (w->waiting.first && can_submit_own(w) && !awaits_time(w))
        submit_waiting(w);
    if (w->flying && g->durable_seq == g->written_seq) /* only the followers are missing */
        group_hedge(g, g->progress_ms);
    else if (!w->flying && w->waiting.first)
        turn_due_at_tick(g->turn, g->turn->now);
}

void writes_close(struct writes *w)
{
    mails_free(&w->waiting);
    batch_free(w->flying);
}

#include "listing.h"

#include <cluster/accounts.h>
#include <prepare/prepare.h>

#include <inttypes.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

enum { KEEPER = 0, RESEND_MS = 1000, RETRY_MS = 100, LOOK_MS = 5 };

void listing_close(struct listing *l)
{
    ignored_outbox_free(&l->outbox);
    ignored_free(&l->reported);
    activity_ledger_free(&l->activity);
    buf_free(&l->reported_days);
}

/* --- counting --- */

/* An account is listed as in the audit log, and as its gateway lists it. */
static struct bytes restored(struct bytes source, char name[SOURCE_NAME_MAX + 1])
{
    if (source.len == 0 || source.len > SOURCE_NAME_MAX || memchr(source.data, 0, source.len))
        return source;
    memcpy(name, source.data, source.len);
    name[source.len] = '\0';
    account_name_restore(name);
    return bytes_of_str(name);
}

void listing_note(struct listing *l, struct bytes source, struct bytes what, uint64_t count)
{
    char room[IGNORED_WHAT_MAX + 1], name[SOURCE_NAME_MAX + 1];
    ignored_note(&l->outbox.open, restored(source, name),
                 prepare_without_values(what, room, sizeof room), count,
                 turn_cluster_ms(l->gathers->turn));
}

void listing_note_refusal(struct listing *l, struct bytes source, enum error_code code,
                          struct bytes text)
{
    char room[IGNORED_WHAT_MAX + 1], name[SOURCE_NAME_MAX + 1];
    if (!error_is_retryable(code))
        ignored_note_refusal(&l->outbox.open, restored(source, name),
                             prepare_without_values(text, room, sizeof room),
                             turn_cluster_ms(l->gathers->turn));
}

/* @log event_doubt: An event has a doubtful result. Action: See [its
 * kind](docs/reference/doubts.md). */
void listing_note_doubts(struct listing *l, struct bytes source, uint32_t doubts, one_id person)
{
    const struct turn *turn = l->gathers->turn;
    uint32_t logged = doubt_pace_take(&l->pace, doubts, turn_cluster_ms(turn));
    for (enum doubt d = 0; d < DOUBTS; d++) {
        char what[IGNORED_WHAT_MAX + 1];
        if (!(doubts & DOUBTS_OF_SHARDS & doubt_bit(d)))
            continue;
        (void)snprintf(what, sizeof what, DOUBT_LISTED "%s: %s", DOUBT_WORDS[d].name,
                       DOUBT_WORDS[d].text);
        listing_note(l, source, bytes_of_str(what), 1);
        if (logged & doubt_bit(d))
            log_event(turn->o.log, LOG_LEVEL_WARN, "event_doubt", "kind=%s one_id=%016" PRIx64,
                      DOUBT_WORDS[d].name, person);
    }
}

void listing_note_activity(struct listing *l, int32_t day, struct bytes channel, uint32_t import,
                           struct activity_figures f)
{
    const struct turn *turn = l->gathers->turn;
    if (l->today == 0 || l->today_ms != turn->now) {
        l->today = clock_day_of_ms(turn_cluster_ms(turn));
        l->today_ms = turn->now;
    }
    activity_note_import(&l->activity, l->today, day, channel, import, f);
}

void listing_own(const struct listing *l, struct ignored *out)
{
    ignored_merge(out, &l->reported);
    ignored_merge(out, &l->outbox.open);
}

/* --- reports: one task sends each until shard 0 has it --- */

static void send_report(void *owner, struct task *t)
{
    struct listing *l = owner;
    struct gathers *g = l->gathers;
    struct command c = {.type = COMMAND_IGNORED_ADD,
                        .content = buf_bytes(&l->outbox.report),
                        .activity = buf_bytes(&l->reported_days)};
    shards_send(g->shards, KEEPER, LANE_WRITE, &c, task_ref(t, 0));
    tasks_wake_at(g->tasks, t, g->turn->now + RESEND_MS);
}

static void on_reported(void *owner, struct task *t, shard_id shard, uint32_t call,
                        const struct reply *reply)
{
    struct listing *l = owner;
    (void)shard;
    (void)call;
    if (reply->status == REPLY_OK) {
        ignored_confirm(&l->outbox);
        buf_free(&l->reported_days);
        tasks_release(l->gathers->tasks, t);
    } else if (error_is_retryable(reply->error)) {
        tasks_wake_at(l->gathers->tasks, t, l->gathers->turn->now + RETRY_MS);
    }
}

msec_t listing_wake_ms(const struct listing *l)
{
    bool has_counts = !ignored_is_empty(&l->outbox.open) || l->activity.n_days > 0;
    bool can_report = has_counts && l->outbox.report.len == 0 &&
                      l->gathers->turn->o.limits.report_ms > 0 &&
                      schemas_are_served(l->gathers->schemas);
    return can_report ? l->report_ms : TIMERS_NEVER;
}

bool listing_hasten(struct listing *l)
{
    l->report_ms = l->gathers->turn->now;
    return l->outbox.report.len > 0 || listing_wake_ms(l) != TIMERS_NEVER;
}

void listing_tick(struct listing *l)
{
    static const struct task_kind KIND = {.reply = on_reported, .tick = send_report};
    struct turn *turn = l->gathers->turn;
    if (listing_wake_ms(l) > turn->now)
        return;
    struct task *t = tasks_take(l->gathers->tasks, &KIND, l, RESEND_MS);
    l->report_ms = turn->now + (t ? turn->o.limits.report_ms : RETRY_MS);
    if (!t)
        return;
    if (l->outbox.number == 0)
        l->outbox.sender = turn_random(turn);
    ignored_merge(&l->reported, &l->outbox.open);
    ignored_seal(&l->outbox);
    activity_seal(&l->activity, &l->reported_days);
    if (l->activity.n_days > 0) /* an import has more days than one report takes */
        l->report_ms = turn->now + RETRY_MS;
    send_report(l, t);
}

/* --- requests --- */

/* The state of a task. */
struct awaiting {
    uint64_t report; /* the one with the last count before the request */
    size_t len;
    char source[SOURCE_MAX_LEN];
};

static void on_tick(void *owner, struct task *t)
{
    struct listing *l = owner;
    struct gathers *g = l->gathers;
    const struct awaiting a = *(struct awaiting *)t->state;
    uint64_t confirmed = l->outbox.number - (l->outbox.report.len > 0);
    if (confirmed >= a.report) {
        tasks_hand_over(t, &GATHERS_KIND, g,
                        &(struct request){.type = t->type, .name = bytes_of(a.source, a.len)});
    } else if (g->turn->now >= t->deadline_ms) {
        tasks_fail(g->tasks, t, ERR_TIMEOUT,
                   CODED(list_unavailable, "shard 0, which keeps the list, does not answer"));
    } else {
        if (l->outbox.number < a.report)
            l->report_ms = g->turn->now;
        tasks_wake_at(g->tasks, t, g->turn->now + LOOK_MS);
    }
}

static void await_report(struct listing *l, struct task *t, struct bytes source)
{
    struct awaiting *a = calloc(1, sizeof *a);
    t->state = a;
    if (!a) {
        tasks_fail(l->gathers->tasks, t, ERR_NOMEM, NULL);
        return;
    }
    a->report = l->outbox.number + !ignored_is_empty(&l->outbox.open);
    a->len = source.len;
    if (source.len > 0)
        memcpy(a->source, source.data, source.len);
    on_tick(l, t);
}

static void on_start(void *owner, struct task *t, const struct request *q)
{
    struct listing *l = owner;
    if (q->type == REQUEST_IGNORED_ADD)
        tasks_hand_over(t, &GATHERS_KIND, l->gathers, q);
    else
        await_report(l, t, q->name);
}

static void on_cancel(void *owner, struct task *t)
{
    struct listing *l = owner;
    tasks_end_cancelled(l->gathers->tasks, t);
}

const struct task_kind LISTING_KIND = {
    .start = on_start, .tick = on_tick, .cancel = on_cancel, .free = free};

#include "tasks.h"

#include <assert.h>
#include <stdlib.h>

bool tasks_init(struct tasks *ts, struct turn *turn, struct gate *gate, struct answers *answers)
{
    uint32_t n = turn->o.limits.tasks;
    *ts = (struct tasks){.turn = turn, .gate = gate, .answers = answers, .n_spare = n};
    LIST_INIT(&ts->cancellable);
    ts->all = calloc(n, sizeof *ts->all);
    ts->spare = malloc(n * sizeof *ts->spare);
    if (!ts->all || !ts->spare || !timers_init(&ts->timers, n))
        return false;
    for (uint32_t i = 0; i < n; i++)
        ts->spare[i] = n - 1 - i;
    return true;
}

void tasks_close(struct tasks *ts)
{
    for (struct task *t = ts->all; ts->n_used > 0; t++) {
        free(t->subject); /* the outcome is unknown: the audit log must not name one */
        t->subject = NULL;
        if (t->kind)
            tasks_fail(ts, t, ERR_SHUTDOWN, NULL);
    }
    timers_close(&ts->timers);
    free(ts->all);
    free(ts->spare);
}

struct task *tasks_take(struct tasks *ts, const struct task_kind *kind, void *owner, msec_t time_ms)
{
    if (ts->n_spare == 0)
        return NULL;
    uint32_t number = ts->spare[--ts->n_spare];
    struct task *t = &ts->all[number];
    *t = (struct task){.number = number,
                       .generation = t->generation % UINT32_MAX + 1, /* never 0 */
                       .kind = kind,
                       .owner = owner,
                       .type = REQUEST_TYPE_END,
                       .began_us = ts->turn->now_us,
                       .deadline_ms = ts->turn->now + time_ms};
    if (kind->cancel)
        LIST_INSERT_HEAD(&ts->cancellable, t, cancellable);
    ts->n_used++;
    return t;
}

void tasks_hand_over(struct task *t, const struct task_kind *kind, void *owner,
                     const struct request *q)
{
    assert(!t->kind->cancel == !kind->cancel);
    if (t->kind->free)
        t->kind->free(t->state);
    t->state = NULL;
    t->kind = kind;
    t->owner = owner;
    kind->start(owner, t, q);
}

struct task *tasks_find(const struct tasks *ts, struct ref ref)
{
    if (ref.task >= ts->turn->o.limits.tasks)
        return NULL;
    struct task *t = &ts->all[ref.task];
    return t->kind && t->generation == ref.generation ? t : NULL;
}

void tasks_wake_at(struct tasks *ts, const struct task *t, msec_t wake_ms)
{
    timers_set(&ts->timers, t->number, wake_ms);
}

/* The text of an error may quote the request, so only its code is logged.
 * @log answer: The router has answered a client's request. */
static void log_answer(const struct turn *turn, const struct task *t, const struct response *resp)
{
    struct router_key_name key = {.name = "-"};
    turn->o.ports->name_key(turn->o.ctx, &t->client->from, &key);
    log_event(turn->o.log, LOG_LEVEL_DEBUG, "answer", "request=%s name=%s code=%s us=%lld",
              request_name(t->type), key.name, error_name(resp->code),
              (long long)(turn->now_us - t->began_us));
}

void tasks_answer(struct tasks *ts, struct task *t, struct response *resp)
{
    if (!t->client)
        return;
    uint32_t people =
        gate_answer(ts->gate, t->caller, t->type, t->subject, t->job, t->began_us, resp);
    if (people > 1)
        share_take_tokens(t->share, people - 1);
    if (t->subject) {
        free(t->subject);
        t->subject = NULL;
    }
    if (t->job) {
        audit_job_close(t->job);
        t->job = NULL;
    }
    latency_add(&ts->turn->figures.latency[t->type], ts->turn->now_us - t->began_us);
    if (log_wants(ts->turn->o.log, LOG_LEVEL_DEBUG))
        log_answer(ts->turn, t, resp);
    resp->item = t->item;
    if (ts->nodes)
        disks_explain(ts->nodes, t->type, resp, &ts->words);
    size_t size = answers_add(ts->answers, t->client, t->type, resp);
    share_note_answer(t->share, t->demand, size, ts->turn->now);
    t->client = NULL;
}

void tasks_release(struct tasks *ts, struct task *t)
{
    assert(t->kind && !t->client);
    if (t->kind->free)
        t->kind->free(t->state);
    if (t->kind->cancel)
        LIST_REMOVE(t, cancellable);
    if (t->share)
        share_end(t->share, t->demand);
    t->kind = NULL;
    timers_set(&ts->timers, t->number, TIMERS_NEVER);
    ts->spare[ts->n_spare++] = t->number;
    ts->n_used--;
}

void tasks_end(struct tasks *ts, struct task *t, const struct response *resp)
{
    struct response own = *resp;
    tasks_answer(ts, t, &own);
    tasks_release(ts, t);
}

void tasks_fail(struct tasks *ts, struct task *t, enum error_code code, const char *text)
{
    struct response resp = {.code = code, .text = bytes_of_str(text ? text : error_text(code))};
    tasks_end(ts, t, &resp);
}

void tasks_end_cancelled(struct tasks *ts, struct task *t)
{
    tasks_fail(ts, t, ERR_CANCELLED, "the call was cancelled");
}

size_t tasks_cancel(struct tasks *ts, const struct cancellation *c)
{
    size_t scanned = 0;
    for (struct task *t = LIST_FIRST(&ts->cancellable), *next; t; t = next, scanned++) {
        next = LIST_NEXT(t, cancellable);
        if (t->client && cancellation_is_of(c, t->client) && cancellation_names(c, t->item) &&
            gate_is_read(t->type))
            t->kind->cancel(t->owner, t);
    }
    return scanned;
}

void tasks_abandon(struct tasks *ts, uint64_t connection)
{
    for (struct task *t = LIST_FIRST(&ts->cancellable), *next; t; t = next) {
        next = LIST_NEXT(t, cancellable);
        if (!t->client || t->client->from.connection != connection)
            continue;
        answers_abandon(ts->answers, t->client, 0);
        if (gate_is_read(t->type))
            t->kind->cancel(t->owner, t);
    }
}

void tasks_follow_layout(struct tasks *ts)
{
    for (struct task *t = ts->all; t < ts->all + ts->turn->o.limits.tasks; t++) {
        if (t->kind && t->kind->follow_layout)
            t->kind->follow_layout(t->owner, t);
    }
}

void tasks_tick(struct tasks *ts)
{
    size_t due;
    while (timers_find_due(&ts->timers, ts->turn->now, &due)) {
        ts->all[due].kind->tick(ts->all[due].owner, &ts->all[due]);
        timers_postpone(&ts->timers, due, ts->turn->now + 1); /* one tick a turn */
    }
}

msec_t tasks_wake_ms(const struct tasks *ts)
{
    return timers_next_ms(&ts->timers);
}

#include "waiters.h"

#include <base/alloc.h>

#include <stdlib.h>

struct waiter {
    TAILQ_ENTRY(waiter) entry;
    struct waiters *list;
    struct task *task;
    const struct task_kind *kind; /* and `owner`: as they were */
    void *owner;
    struct buf request;
    uint64_t round;
};

void waiters_init(struct waiters *w, struct tasks *tasks, const char *timeout,
                  void (*on_start)(struct task *t))
{
    *w = (struct waiters){.tasks = tasks, .timeout = timeout, .on_start = on_start};
    TAILQ_INIT(&w->all);
}

static void on_wait(void *owner, struct task *t, const struct request *q)
{
    struct waiter *w = t->state = owner;
    (void)q;
    TAILQ_INSERT_TAIL(&w->list->all, w, entry);
    tasks_wake_at(w->list->tasks, t, t->deadline_ms);
}

/* It belongs to a command that the task has sent before it began to wait. */
static void on_late_reply(void *owner, struct task *t, shard_id shard, uint32_t call,
                          const struct reply *reply)
{
    (void)owner, (void)t, (void)shard, (void)call, (void)reply;
}

static void on_deadline(void *owner, struct task *t)
{
    const struct waiter *w = owner;
    tasks_fail(w->list->tasks, t, ERR_TIMEOUT, w->list->timeout);
}

static void on_cancel(void *owner, struct task *t)
{
    const struct waiter *w = owner;
    tasks_end_cancelled(w->list->tasks, t);
}

static void on_free(void *state)
{
    struct waiter *w = state;
    TAILQ_REMOVE(&w->list->all, w, entry);
    buf_free(&w->request);
    free(w);
}

void waiters_add(struct waiters *list, struct task *t, const struct request *q, uint64_t round)
{
    static const struct task_kind WAITING = {
        .start = on_wait, .reply = on_late_reply, .tick = on_deadline, .free = on_free};
    static const struct task_kind CANCELLABLE = {.start = on_wait,
                                                 .reply = on_late_reply,
                                                 .tick = on_deadline,
                                                 .cancel = on_cancel,
                                                 .free = on_free};
    struct waiter *w = alloc_or_abort(sizeof *w);
    *w = (struct waiter){
        .list = list, .task = t, .kind = t->kind, .owner = t->owner, .round = round};
    request_encode(q, &w->request);
    tasks_hand_over(t, t->kind->cancel ? &CANCELLABLE : &WAITING, w, NULL);
}

void waiters_start(struct waiters *list, uint64_t round)
{
    struct arena arena = {0};
    struct waiter *w;
    while ((w = TAILQ_FIRST(&list->all)) && w->round <= round) {
        struct buf request = w->request;
        struct request *q;
        struct error err;
        size_t n;
        w->request = (struct buf){0};
        list->on_start(w->task);
        tasks_wake_at(list->tasks, w->task, TIMERS_NEVER);
        if (request_decode(buf_bytes(&request), 1, &arena, &q, &n, &err) == ERR_OK)
            tasks_hand_over(w->task, w->kind, w->owner, q);
        else
            tasks_fail(list->tasks, w->task, err.code, err.msg);
        buf_free(&request);
        arena_reset(&arena);
    }
    arena_close(&arena);
}

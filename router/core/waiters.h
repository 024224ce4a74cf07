/* Requests that wait until the router has fetched something from shard 0, and then start again.
 * Their owner fetches in numbered rounds. */
#ifndef ROUTE_WAITERS_H
#define ROUTE_WAITERS_H

#include "tasks.h"

struct waiters {
    struct tasks *tasks;
    const char *timeout;              /* the answer to a request whose deadline passes */
    void (*on_start)(struct task *t); /* marks a task that has waited */
    TAILQ_HEAD(, waiter) all;         /* by the round that they need */
};

void waiters_init(struct waiters *w, struct tasks *tasks, const char *timeout,
                  void (*on_start)(struct task *t));
static inline bool waiters_any(const struct waiters *w)
{
    return !TAILQ_EMPTY(&w->all);
}
/* Frees the task's state. Its kind's `start` gets a copy of the request later. */
void waiters_add(struct waiters *list, struct task *t, const struct request *q, uint64_t round);
/* Starts those that need no later round. One that waits again must ask for a later one. */
void waiters_start(struct waiters *list, uint64_t round);

#endif

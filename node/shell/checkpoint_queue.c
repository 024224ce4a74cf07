#include "checkpoint_queue.h"

#include <assert.h>
#include <string.h>

static struct store **list_of(const struct checkpoint_queue *q)
{
    return (struct store **)(void *)q->stores.data;
}

static size_t count(const struct checkpoint_queue *q)
{
    return q->stores.len / sizeof(struct store *);
}

void checkpoint_queue_close(struct checkpoint_queue *q)
{
    buf_free(&q->stores);
}

void checkpoint_queue_add(struct checkpoint_queue *q, struct store *store)
{
    (void)pthread_mutex_lock(&q->lock);
    buf_put(&q->stores, &store, sizeof(struct store *));
    (void)pthread_mutex_unlock(&q->lock);
}

void checkpoint_queue_remove(struct checkpoint_queue *q, const struct store *store)
{
    (void)pthread_mutex_lock(&q->lock);
    struct store **list = list_of(q);
    size_t i = 0, n = count(q);
    while (i < n && list[i] != store)
        i++;
    assert(i < n);
    memmove(list + i, list + i + 1, (n - i - 1) * sizeof(struct store *));
    q->stores.len -= sizeof(struct store *);
    (void)pthread_mutex_unlock(&q->lock);
}

void checkpoint_queue_hurry(struct checkpoint_queue *q)
{
    (void)pthread_mutex_lock(&q->lock);
    struct store **list = list_of(q);
    for (size_t i = count(q); i > 1; i--) {
        if (*store_urgency(list[i - 1]) && !*store_urgency(list[i - 2]))
            *store_urgency(list[i - 2]) = true;
    }
    (void)pthread_mutex_unlock(&q->lock);
}

#include "spool.h"

#include <pthread.h>
#include <stdint.h>
#include <stdlib.h>
#include <string.h>
#include <time.h>
#include <unistd.h>

enum { SPOOL_BYTES = 64 * 1024, PATIENCE_NS = 100 * 1000 * 1000, SECOND_NS = 1000 * 1000 * 1000 };

struct spool {
    pthread_t thread;
    pthread_mutex_t lock; /* of the rest */
    pthread_cond_t changed;
    int fd;
    bool is_closing;
    uint64_t taken, written; /* bytes since the start */
    char data[SPOOL_BYTES];  /* those between the two; the thread reads its part without the lock */
};

static size_t waiting_bytes(const struct spool *s)
{
    return (size_t)(s->taken - s->written);
}

static void write_waiting(struct spool *s)
{
    int fd = s->fd;
    size_t len = waiting_bytes(s);
    (void)pthread_mutex_unlock(&s->lock);
    ssize_t wrote = write(fd, s->data, len);
    (void)pthread_mutex_lock(&s->lock);
    len = wrote > 0 ? (size_t)wrote : len; /* after an error the bytes are lost */
    s->written += len;
    memmove(s->data, s->data + len, waiting_bytes(s));
    (void)pthread_cond_broadcast(&s->changed);
}

static void *run(void *spool)
{
    struct spool *s = spool;
    (void)pthread_mutex_lock(&s->lock);
    while (!s->is_closing || waiting_bytes(s) > 0) {
        if (waiting_bytes(s) > 0)
            write_waiting(s);
        else
            (void)pthread_cond_wait(&s->changed, &s->lock);
    }
    (void)pthread_mutex_unlock(&s->lock);
    return NULL;
}

static void destroy(struct spool *s)
{
    (void)pthread_cond_destroy(&s->changed);
    (void)pthread_mutex_destroy(&s->lock);
    free(s);
}

struct spool *spool_open(void)
{
    pthread_condattr_t monotonic;
    struct spool *s = calloc(1, sizeof *s);
    if (!s)
        return NULL;
    (void)pthread_mutex_init(&s->lock, NULL);
    (void)pthread_condattr_init(&monotonic);
    (void)pthread_condattr_setclock(&monotonic, CLOCK_MONOTONIC);
    (void)pthread_cond_init(&s->changed, &monotonic);
    (void)pthread_condattr_destroy(&monotonic);
    if (pthread_create(&s->thread, NULL, run, s) == 0)
        return s;
    destroy(s);
    return NULL;
}

void spool_close(struct spool *s)
{
    if (!s)
        return;
    (void)pthread_mutex_lock(&s->lock);
    s->is_closing = true;
    (void)pthread_cond_broadcast(&s->changed);
    (void)pthread_mutex_unlock(&s->lock);
    (void)pthread_join(s->thread, NULL);
    destroy(s);
}

static void wait_briefly(struct spool *s)
{
    struct timespec until;
    (void)clock_gettime(CLOCK_MONOTONIC, &until);
    until.tv_sec += (until.tv_nsec + PATIENCE_NS) / SECOND_NS;
    until.tv_nsec = (until.tv_nsec + PATIENCE_NS) % SECOND_NS;
    for (int sys = 0; sys == 0 && waiting_bytes(s) > 0;)
        sys = pthread_cond_timedwait(&s->changed, &s->lock, &until);
}

bool spool_put(struct spool *s, int fd, const char *data, size_t len)
{
    (void)pthread_mutex_lock(&s->lock);
    size_t overdue = waiting_bytes(s);
    bool fits = len <= sizeof s->data - overdue;
    s->fd = fd;
    if (fits) {
        memcpy(s->data + overdue, data, len);
        s->taken += len;
        (void)pthread_cond_broadcast(&s->changed);
    }
    if (overdue == 0)
        wait_briefly(s);
    (void)pthread_mutex_unlock(&s->lock);
    return fits;
}

void spool_drain(struct spool *s)
{
    if (!s)
        return;
    (void)pthread_mutex_lock(&s->lock);
    for (uint64_t taken = s->taken; s->written < taken;)
        (void)pthread_cond_wait(&s->changed, &s->lock);
    (void)pthread_mutex_unlock(&s->lock);
}

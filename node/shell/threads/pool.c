#include "pool.h"

#include "thread.h"

#include <stdlib.h>

struct pool {
    struct pool_options options;
    struct thread threads[POOL_THREADS_MAX];
    pthread_mutex_t lock; /* of the rest */
    pthread_cond_t more;
    struct mails jobs;
    bool is_closing;
};

/* NULL: the pool closes. */
static struct mail *wait_for_job(struct pool *p)
{
    (void)pthread_mutex_lock(&p->lock);
    while (!p->jobs.first && !p->is_closing)
        (void)pthread_cond_wait(&p->more, &p->lock);
    struct mail *job = p->is_closing ? NULL : mails_pop(&p->jobs);
    (void)pthread_mutex_unlock(&p->lock);
    return job;
}

static void *run(void *pool)
{
    struct pool *p = pool;
    thread_be_nice(p->options.nice);
    for (struct mail *job; (job = wait_for_job(p));)
        p->options.run(p->options.ctx, job);
    return NULL;
}

enum error_code pool_open(const struct pool_options *o, struct pool **out, struct error *err)
{
    struct pool *p = malloc(sizeof *p);
    if (!p)
        return error_set(err, ERR_NOMEM, "%s threads", o->name);
    *p = (struct pool){
        .options = *o, .lock = PTHREAD_MUTEX_INITIALIZER, .more = PTHREAD_COND_INITIALIZER};
    enum error_code rc = ERR_OK;
    for (size_t i = 0; i < o->n_threads && i < POOL_THREADS_MAX && rc == ERR_OK; i++)
        rc = thread_start(&p->threads[i], o->name, run, p, err);
    if (rc == ERR_OK)
        *out = p;
    else
        pool_close(p);
    return rc;
}

void pool_close(struct pool *p)
{
    if (!p)
        return;
    (void)pthread_mutex_lock(&p->lock);
    p->is_closing = true;
    (void)pthread_mutex_unlock(&p->lock);
    (void)pthread_cond_broadcast(&p->more);
    for (size_t i = 0; i < POOL_THREADS_MAX; i++)
        thread_join(&p->threads[i]);
    mails_free(&p->jobs);
    (void)pthread_cond_destroy(&p->more);
    (void)pthread_mutex_destroy(&p->lock);
    free(p);
}

void pool_put(struct pool *p, struct mail *job)
{
    (void)pthread_mutex_lock(&p->lock);
    mails_push(&p->jobs, job);
    (void)pthread_mutex_unlock(&p->lock);
    (void)pthread_cond_signal(&p->more);
}

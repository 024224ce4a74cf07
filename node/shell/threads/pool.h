/* A fixed number of threads that run jobs, first come, first served. */
#ifndef PROCESS_POOL_H
#define PROCESS_POOL_H

#include <core/turn/mail.h>

enum { POOL_THREADS_MAX = 16 };

struct pool;

struct pool_options {
    const char *name;                         /* of the threads */
    size_t n_threads;                         /* more than POOL_THREADS_MAX count as that many */
    int nice;                                 /* added to the threads' nice value */
    void (*run)(void *ctx, struct mail *job); /* takes the job */
    void *ctx;
};

/* ERR_NOMEM. */
enum error_code pool_open(const struct pool_options *o, struct pool **out, struct error *err);
/* Waits for the running jobs and frees the waiting ones. Accepts NULL. */
void pool_close(struct pool *p);
/* Any thread. Takes the job. */
void pool_put(struct pool *p, struct mail *job);

#endif

/* The process of one feed: its loop, client, signals and metrics port, and the jobs that run on
 * them. One thread. */
#ifndef FEED_PROCESS_H
#define FEED_PROCESS_H

#include <base/bytes.h>
#include <base/logger.h>
#include <cluster/config.h>
#include <loop/loop.h>
#include <oneid/oneid.h>

struct process {
    const struct cluster_config *config;
    const struct cluster_feed *feed;
    const char *name;     /* of the feed */
    const char *key_file; /* NULL: feed.key among the cluster's keys */
    const char *metrics;  /* the port's address; "": none */
    struct log *log;
    struct loop *loop;
    struct oneid_client *client;
    struct error failure; /* a job sets it to end the process */
};

/* All but `start` may be NULL. */
struct job {
    /* If it sets `state`, `stop` and `close` follow, also after an error. If not, nothing does. */
    enum error_code (*start)(struct process *p, void **state, struct error *err);
    bool (*work)(void *state);  /* each turn, at least every 100 ms. True: do not sleep */
    bool (*drain)(void *state); /* each turn after SIGTERM. True: it is done */
    void (*stop)(void *state);  /* before the client closes, which runs its callbacks */
    void (*close)(void *state);
    void (*metrics)(void *state, struct buf *out);
    const char *(*trouble)(void *state); /* for /healthz; NULL: none */
    /* In place of `metrics`: the port's thread calls it for each request. */
    void (*live_metrics)(void *state, struct buf *out);
};

enum { PROCESS_JOBS_MAX = 2 };

/* Sets `client`. ERR_CONFIG. */
enum error_code process_open_client(struct process *p, struct error *err);
/* Opens loop and client, and runs until a signal or a failure. If a job does not drain in time,
 * it ends the process itself. */
enum error_code process_run(struct process *p, const struct job *const *jobs, size_t n_jobs,
                            struct error *err);

#endif

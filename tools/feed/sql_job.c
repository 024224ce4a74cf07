#include "sql_job.h"

#include "worker.h"

#include <base/alloc.h>

#include <poll.h>
#include <stdlib.h>

enum {
    START_MS = 3000, /* so long the start waits to hear of a mistake in the set-up */
    POLL_MS = 10,
    FINISH_MS = 2000 /* after SIGTERM, for the messages in flight */
};

struct sql_job {
    struct process *process;
    struct oneid_client *client; /* the worker's */
    struct worker *worker;
    struct worker_state state;
    msec_t stopped_ms;
};

static enum error_code start(struct process *p, void **state, struct error *err)
{
    struct process own = *p;
    if (process_open_client(&own, err))
        return err->code;
    struct sql_job *j = *state = zalloc_or_abort(sizeof *j);
    j->process = p;
    j->client = own.client;
    if (worker_start(p->config, p->feed, j->client, p->log, &j->worker, err))
        return err->code;
    for (msec_t until_ms = clock_mono_ms() + START_MS;
         !j->state.has_bound && !j->state.has_tried && clock_mono_ms() < until_ms;) {
        (void)poll(NULL, 0, POLL_MS);
        j->state = worker_state(j->worker);
    }
    *err = j->state.failure;
    return err->code;
}

static bool work(void *state)
{
    struct sql_job *j = state;
    worker_keep_lease(j->worker);
    j->state = worker_state(j->worker);
    j->process->failure = j->state.failure;
    return false;
}

static void stop(void *state)
{
    struct sql_job *j = state;
    if (j->stopped_ms)
        return;
    j->stopped_ms = clock_mono_ms();
    worker_stop(j->worker);
}

/* Rows whose messages are cut off stay unfinished in the list, so the next start sends them. */
static bool drain(void *state)
{
    struct sql_job *j = state;
    stop(j);
    if (clock_mono_ms() - j->stopped_ms > FINISH_MS)
        oneid_interrupt(j->client);
    return j->state.has_ended;
}

static void close_job(void *state)
{
    struct sql_job *j = state;
    worker_close(j->worker);
    (void)oneid_close(j->client);
    free(j);
}

static void metrics(void *state, struct buf *out)
{
    worker_metrics(((struct sql_job *)state)->worker, out);
}

static const char *trouble(void *state)
{
    const struct sql_job *j = state;
    return j->state.trouble.code ? j->state.trouble.msg : NULL;
}

const struct job SQL_JOB = {.start = start,
                            .work = work,
                            .drain = drain,
                            .stop = stop,
                            .close = close_job,
                            .trouble = trouble,
                            .live_metrics = metrics};

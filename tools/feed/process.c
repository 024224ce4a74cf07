#include "process.h"

#include <base/notify.h>
#include <importer/window.h>
#include <metrics/http.h>

#include <assert.h>
#include <errno.h>
#include <limits.h>
#include <pthread.h>
#include <signal.h>
#include <stdio.h>
#include <sys/signalfd.h>
#include <unistd.h>

enum { TURN_MS = 100, PAGE_EVERY_MS = 250, DRAIN_MS = 6000 };
enum { OTHER_CALLS = 3072 }; /* in flight beside the rows */

struct running {
    const struct job *job;
    void *state;
};

struct run {
    struct process *process;
    struct running jobs[PROCESS_JOBS_MAX], *end;
    int signals;
    msec_t stop_by; /* 0: it runs */
    bool is_late;   /* a job has not drained by then */
    msec_t page_ms;
    struct http_server *port;
    pthread_mutex_t mutex; /* of these two, which the port's thread reads */
    struct buf page, trouble;
};

static void write_pages(struct run *r)
{
    r->page_ms = loop_now(r->process->loop);
    (void)pthread_mutex_lock(&r->mutex);
    buf_reset(&r->page);
    buf_reset(&r->trouble);
    for (const struct running *j = r->jobs; j < r->end; j++) {
        const char *trouble = j->job->trouble ? j->job->trouble(j->state) : NULL;
        if (trouble && r->trouble.len == 0)
            buf_put(&r->trouble, trouble, strlen(trouble));
        if (j->job->metrics)
            j->job->metrics(j->state, &r->page);
    }
    (void)pthread_mutex_unlock(&r->mutex);
}

static size_t copy_page(struct run *r, const struct buf *page, struct buf *out)
{
    (void)pthread_mutex_lock(&r->mutex);
    size_t len = page->len;
    buf_put(out, page->data, len);
    (void)pthread_mutex_unlock(&r->mutex);
    return len;
}

static void on_metrics(void *ctx, struct buf *out)
{
    struct run *r = ctx;
    (void)copy_page(r, &r->page, out);
    for (const struct running *j = r->jobs; j < r->end; j++) {
        if (j->job->live_metrics)
            j->job->live_metrics(j->state, out);
    }
}

static bool is_serving(void *ctx, struct buf *out)
{
    struct run *r = ctx;
    return copy_page(r, &r->trouble, out) == 0;
}

static void reopen_log(struct log *log)
{
    struct error err;
    if (log_reopen(log, &err) == ERR_OK)
        log_event(log, LOG_LEVEL_INFO, "log_reopened", "signal=%d", SIGHUP);
    else
        log_event(log, LOG_LEVEL_ERROR, "log_reopen_failed", "text=\"%s\"", err.msg);
}

static void on_ready(void *ctx, int fd, unsigned events)
{
    struct run *r = ctx;
    struct signalfd_siginfo info;
    (void)events;
    if (fd != r->signals || read(fd, &info, sizeof info) != (ssize_t)sizeof info)
        return; /* each turn polls the client */
    if (info.ssi_signo == SIGHUP) {
        reopen_log(r->process->log);
    } else if (!r->stop_by) {
        r->stop_by = clock_mono_ms() + DRAIN_MS;
        log_event(r->process->log, LOG_LEVEL_INFO, "stopping", "signal=%u", info.ssi_signo);
    }
}

static bool is_over(struct run *r)
{
    bool is_drained = true;
    for (const struct running *j = r->jobs; r->stop_by && j < r->end; j++)
        is_drained &= !j->job->drain || j->job->drain(j->state);
    r->is_late = !is_drained && clock_mono_ms() > r->stop_by;
    return r->process->failure.code || r->is_late || (r->stop_by && is_drained);
}

static void turn(struct run *r)
{
    struct process *p = r->process;
    bool has_work = false;
    (void)oneid_poll(p->client, 0);
    for (const struct running *j = r->jobs; j < r->end; j++)
        has_work |= j->job->work && j->job->work(j->state);
    if (r->port && loop_now(p->loop) - r->page_ms >= PAGE_EVERY_MS)
        write_pages(r);
    int wait_ms = has_work ? 0 : oneid_next_timeout_ms(p->client);
    loop_turn(p->loop, wait_ms < 0 || wait_ms > TURN_MS ? TURN_MS : wait_ms);
}

static void on_client_log(void *log, enum oneid_log_level level, const char *line)
{
    log_event(log, level == ONEID_LOG_INFO ? LOG_LEVEL_INFO : LOG_LEVEL_WARN, "client", "%s", line);
}

enum error_code process_open_client(struct process *p, struct error *err)
{
    const struct cluster_config *c = p->config;
    const char *routers[CLUSTER_ROUTERS_MAX], *keys[CLUSTER_ROUTERS_MAX];
    char names[CLUSTER_ROUTERS_MAX][16], own_key[PATH_MAX];
    struct oneid_options o = {.size = sizeof o,
                              .routers = routers,
                              .n_routers = c->n_routers,
                              .deadline_ms = c->deadline_ms,
                              .max_in_flight = WINDOW_MOST + OTHER_CALLS,
                              .log = on_client_log,
                              .log_ctx = p->log};
    for (size_t i = 0; i < c->n_routers; i++) {
        size_t place = (i + (size_t)getpid()) % c->n_routers; /* copies spread over the routers */
        (void)snprintf(names[i], sizeof names[i], "router-%u", c->routers[i].id);
        routers[place] = c->routers[i].listen;
        keys[place] = names[i];
    }
    if (!c->security.plain) {
        (void)snprintf(own_key, sizeof own_key, "%s/feed.key", c->security.keys);
        o.key_file = p->key_file ? p->key_file : own_key;
        o.server_keys = keys;
        o.trust_file = c->security.allowed;
    }
    return oneid_open(&o, &p->client) ? error_set(err, ERR_CONFIG, "%s", oneid_error_text())
                                      : ERR_OK;
}

/* Before any thread starts, so that all inherit the mask. */
static int open_signals(void)
{
    static const int TAKEN[] = {SIGTERM, SIGINT, SIGHUP};
    sigset_t set;
    (void)sigemptyset(&set);
    for (size_t i = 0; i < sizeof TAKEN / sizeof *TAKEN; i++)
        (void)sigaddset(&set, TAKEN[i]);
    (void)pthread_sigmask(SIG_BLOCK, &set, NULL);
    return signalfd(-1, &set, SFD_NONBLOCK | SFD_CLOEXEC);
}

static enum error_code start(struct run *r, const struct job *const *jobs, size_t n_jobs,
                             struct error *err)
{
    struct process *p = r->process;
    if (loop_open(&p->loop, err) || process_open_client(p, err))
        return err->code;
    if (!loop_watch(p->loop, r->signals, LOOP_READ, on_ready, r) ||
        !loop_watch(p->loop, oneid_fd(p->client), LOOP_READ, on_ready, r))
        return error_set_sys(err, ERR_IO, errno, "epoll");
    for (size_t i = 0; i < n_jobs; i++) {
        void *state = NULL;
        enum error_code rc = jobs[i]->start(p, &state, err);
        if (state)
            *r->end++ = (struct running){jobs[i], state};
        if (rc != ERR_OK)
            return rc;
    }
    if (!p->metrics[0])
        return ERR_OK;
    write_pages(r);
    return http_start(p->metrics, &(struct http_pages){on_metrics, is_serving, r, NULL}, &r->port,
                      err);
}

/* Without a broker, librdkafka would hold a closing consumer for its whole session. The next start
 * reads the uncommitted messages again. */
static void end_unclosed(struct log *log)
{
    log_event(log, LOG_LEVEL_WARN, "stopped", "pid=%ld left_group=0", (long)getpid());
    log_flush(log);
    _exit(0);
}

static void stop(struct run *r)
{
    http_stop(r->port);
    for (const struct running *j = r->jobs; j < r->end; j++) {
        if (j->job->stop)
            j->job->stop(j->state);
    }
    (void)oneid_close(r->process->client);
    if (r->is_late)
        end_unclosed(r->process->log);
    for (const struct running *j = r->jobs; j < r->end; j++) {
        if (j->job->close)
            j->job->close(j->state);
    }
    loop_free(r->process->loop);
    if (r->signals >= 0)
        (void)close(r->signals);
    buf_free(&r->page);
    buf_free(&r->trouble);
}

enum error_code process_run(struct process *p, const struct job *const *jobs, size_t n_jobs,
                            struct error *err)
{
    assert(n_jobs <= PROCESS_JOBS_MAX);
    struct run r = {.process = p, .signals = open_signals(), .mutex = PTHREAD_MUTEX_INITIALIZER};
    r.end = r.jobs;
    enum error_code rc = start(&r, jobs, n_jobs, err);
    if (rc == ERR_OK) {
        log_event(p->log, LOG_LEVEL_INFO, "serving", "pid=%ld", (long)getpid());
        log_set_level(p->log, p->config->log_level);
        notify_send(p->log, true, "running");
        while (!is_over(&r))
            turn(&r);
        *err = p->failure;
        rc = err->code;
    }
    stop(&r);
    return rc;
}

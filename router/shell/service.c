#include <shell/service.h>

#include "serve.h"

#include <base/alloc.h>
#include <base/clock.h>
#include <base/notify.h>

#include <pthread.h>
#include <signal.h>
#include <stdio.h>
#include <stdlib.h>
#include <sys/prctl.h>
#include <unistd.h>

struct service {
    struct server_options o;
    struct inner_link *inner;
    struct log *log;
    struct cluster_config *config;
    pthread_t thread;
    bool has_thread;
    struct error failure; /* ERR_OK: none */
    pthread_mutex_t lock; /* of the rest */
    struct serve *serve;  /* NULL: it has ended, or failed to begin */
    bool is_stopping;
};

static bool fail(struct service *s, const struct error *err)
{
    log_event(s->log, LOG_LEVEL_ERROR, "start_failed", "code=%s text=\"%s\"", error_name(err->code),
              err->msg);
    if (!s->inner && (s->o.log || !s->log))
        (void)fprintf(stderr, "oneid-router: %s\n", err->msg);
    s->failure = *err;
    return false;
}

/* A node has set the time zone of its process. */
static bool read_file(struct service *s)
{
    struct error err;
    if (cluster_config_open(s->o.config, &s->config, &err) != ERR_OK) {
        (void)fprintf(stderr, "%s\n", err.msg);
        s->failure = err;
        return false;
    }
    if (s->o.has_level)
        s->config->log_level = s->o.level;
    if (s->inner || clock_set_timezone(s->config->timezone) == 0)
        return true;
    (void)error_set(&err, ERR_CONFIG, "the system has no time zone %s", s->config->timezone);
    return fail(s, &err);
}

/* Tools wait for "serving pid=" in a log, so a router leaves that line to its node. */
static bool begin(struct service *s, uint32_t generation)
{
    struct error err;
    log_set_level(s->log, log_level_of_start(s->config->log_level));
    if (serve_open(s->config, (uint16_t)s->o.id, generation, s->inner, s->log, &s->serve, &err) !=
        ERR_OK)
        return fail(s, &err);
    if (s->inner)
        log_event(s->log, LOG_LEVEL_INFO, "serving", "node=%u", s->inner->node);
    else
        log_event(s->log, LOG_LEVEL_INFO, "serving", "pid=%ld", (long)getpid());
    log_set_level(s->log, s->config->log_level);
    if (!s->inner)
        notify_send(s->log, true, "listening");
    return true;
}

static void end(struct service *s)
{
    serve_close(s->serve);
    if (s->serve)
        log_event(s->log, LOG_LEVEL_INFO, "stopped", "pid=%ld", (long)getpid());
    cluster_config_close(s->config);
    s->serve = NULL;
    s->config = NULL;
}

bool service_open(const struct server_options *o, struct inner_link *inner, struct service **out)
{
    struct error err;
    char who[32];
    struct service *s = *out = zalloc_or_abort(sizeof *s);
    s->o = *o;
    s->inner = inner;
    (void)pthread_mutex_init(&s->lock, NULL);
    (void)snprintf(who, sizeof who, "router-%ld", o->id);
    if (!read_file(s))
        return false;
    if (log_open(o->log, who, LOG_LEVEL_INFO, &s->log, &err) != ERR_OK)
        return fail(s, &err);
    if (inner && log_never_block(s->log, &err) != ERR_OK) /* as the node, whose file it shares */
        return fail(s, &err);
    return begin(s, 0);
}

/* Reads the cluster file again: a restored cluster may have other nodes. False: the service ends.
 * @log cluster_restored: The router has met a restored cluster. It reads its cluster file again and
 * begins anew. */
static bool begin_anew(struct service *s, uint32_t generation)
{
    log_event(s->log, LOG_LEVEL_WARN, "cluster_restored",
              "generation=%u text=\"the router drops all that it knows, and begins anew\"",
              generation);
    (void)pthread_mutex_lock(&s->lock);
    end(s);
    bool goes_on = !s->is_stopping && read_file(s) && begin(s, generation);
    (void)pthread_mutex_unlock(&s->lock);
    return goes_on;
}

void service_run(struct service *s)
{
    for (uint32_t later; (later = serve_run(s->serve)) && begin_anew(s, later);)
        ;
    if (s->failure.code != ERR_OK)
        (void)kill(getpid(), SIGTERM);
}

static void *run(void *service)
{
    (void)prctl(PR_SET_NAME, "router");
    service_run(service);
    return NULL;
}

bool service_start(struct service *s)
{
    struct error err;
    int sys = pthread_create(&s->thread, NULL, run, s);
    s->has_thread = sys == 0;
    if (s->has_thread)
        return true;
    (void)error_set_sys(&err, ERR_NOMEM, sys, "starting a thread");
    return fail(s, &err);
}

static void stop(struct service *s)
{
    (void)pthread_mutex_lock(&s->lock);
    if (s->serve && !s->is_stopping)
        serve_stop(s->serve);
    s->is_stopping = true;
    (void)pthread_mutex_unlock(&s->lock);
}

void service_stop(struct service *s, int signal_number)
{
    log_event(s->log, LOG_LEVEL_INFO, "stopping", "signal=%d", signal_number);
    stop(s);
}

void service_reopen_log(struct service *s)
{
    struct error err;
    if (log_reopen(s->log, &err) != ERR_OK)
        log_event(s->log, LOG_LEVEL_ERROR, "log_reopen_failed", "text=\"%s\"", err.msg);
    else
        log_event(s->log, LOG_LEVEL_INFO, "log_reopened", "signal=%d", SIGHUP);
}

enum error_code service_close(struct service *s, struct error *err)
{
    if (!s)
        return ERR_OK;
    if (s->has_thread) {
        stop(s);
        (void)pthread_join(s->thread, NULL);
    }
    enum error_code rc = s->failure.code;
    if (rc != ERR_OK && err)
        (void)error_set(err, rc, "router %ld: %s", s->o.id, s->failure.msg);
    end(s);
    log_close(s->log);
    (void)pthread_mutex_destroy(&s->lock);
    free(s);
    return rc;
}

#include "health.h"
#include "reload.h"

#include <base/alloc.h>
#include <base/notify.h>
#include <http/mirror.h>
#include <metrics/http.h>
#include <metrics/metrics.h>
#include <recommend/request.h>

#include <errno.h>
#include <pthread.h>
#include <signal.h>
#include <stdlib.h>
#include <sys/signalfd.h>
#include <unistd.h>

enum {
    TICK_MS = 250,
    TICKS_PER_PAGE = 4,
    DRAIN_MS = 10000,
    CALLS_BESIDE_CONNECTIONS = 32768 /* batches and background modules */
};

struct run {
    struct gateway g;
    const struct service *service;
    void **states;
    size_t n_started;
    struct server *server;
    struct reload reload;
    bool is_list_stale;
    struct loop_timer tick;
    unsigned ticks;
    int signals, client_fd;
    msec_t stop_by; /* 0: it serves */
    struct http_server *metrics;
    pthread_mutex_t page_mutex; /* the metrics port has its own thread */
    struct buf page;
};

/* --- metrics --- */

/* @metric oneid_gateway_sources_stale: This covers the cluster file, sources and accounts. */
static void write_page(struct run *r)
{
    static const char STALE[] = "oneid_gateway_sources_stale";
    struct buf page = {0};
    server_metrics(r->server, &page);
    mirror_metrics(r->g.mirror, &page);
    metrics_family(&page, STALE, METRIC_GAUGE, "1: the file is broken, and the old list applies.");
    metrics_value(&page, STALE, "", r->is_list_stale);
    for (size_t i = 0; i < r->n_started; i++) {
        if (r->service->modules[i]->metrics)
            r->service->modules[i]->metrics(r->states[i], &page);
    }
    (void)pthread_mutex_lock(&r->page_mutex);
    buf_free(&r->page);
    r->page = page;
    (void)pthread_mutex_unlock(&r->page_mutex);
}

static void copy_page(void *ctx, struct buf *out)
{
    struct run *r = ctx;
    (void)pthread_mutex_lock(&r->page_mutex);
    buf_put(out, r->page.data, r->page.len);
    (void)pthread_mutex_unlock(&r->page_mutex);
}

static bool is_serving(void *ctx, struct buf *out)
{
    static const char REASON[] = "no router answers";
    const struct run *r = ctx;
    for (size_t i = 0; i < r->n_started; i++) {
        if (r->service->modules[i] == &HEALTH_MODULE && health_is_good(r->states[i]))
            return true;
    }
    buf_put(out, REASON, sizeof REASON - 1);
    return false;
}

/* --- while it serves --- */

/* @log config_warning: A value of the configuration may not apply as intended. Action: See the
 * text. */
static enum error_code read_files(struct run *r, struct cluster_config **c, struct error *err)
{
    enum error_code rc = reload_read(&r->reload, c, err);
    if (rc == ERR_OK && (*c)->warning)
        log_event(r->g.log, LOG_LEVEL_WARN, "config_warning", "text=\"%s\"", (*c)->warning);
    return rc;
}

/* @log reloaded: The new sources and mapping are in force. */
static void reload(struct run *r)
{
    struct cluster_config *c = NULL;
    struct error err;
    r->is_list_stale = read_files(r, &c, &err) != ERR_OK ||
                       server_set_sources(r->server, c->sources, c->n_sources, &err) != ERR_OK;
    if (r->is_list_stale) {
        log_event(r->g.log, LOG_LEVEL_ERROR, "reload_failed", "text=\"%s\"", err.msg);
        cluster_config_close(c);
        return;
    }
    for (size_t i = 0; i < r->n_started; i++) {
        if (r->service->modules[i]->reload)
            r->service->modules[i]->reload(r->states[i], c);
    }
    log_event(r->g.log, LOG_LEVEL_INFO, "reloaded", "sources=%zu", c->n_sources);
    cluster_config_close(c);
}

/* Call it after read_files. Only a gateway with a console needs that file.
 * @log accounts_read: The gateway has loaded the file of accounts. */
static enum error_code read_accounts(struct run *r, struct error *err)
{
    struct accounts *list = NULL;
    const char *path = r->g.self->has_console ? r->reload.accounts_file : NULL;
    enum error_code rc = path ? accounts_open(path, &list, err) : ERR_OK;
    size_t n = list ? list->n : 0;
    if (rc == ERR_OK)
        rc = server_set_accounts(r->server, list, err);
    if (rc == ERR_OK && path)
        log_event(r->g.log, LOG_LEVEL_INFO, "accounts_read", "accounts=%zu", n);
    return rc;
}

/* A broken file of one kind delays no revocation in the other. */
static void reload_accounts(struct run *r)
{
    struct error err;
    if (read_accounts(r, &err) == ERR_OK)
        return;
    r->is_list_stale = true;
    log_event(r->g.log, LOG_LEVEL_ERROR, "reload_failed", "text=\"%s\"", err.msg);
}

static void on_entries(void *ctx, unsigned kinds)
{
    struct run *r = ctx;
    server_follow_directory(r->server, kinds);
    for (size_t i = 0; i < r->n_started; i++) {
        if (r->service->modules[i]->entries)
            r->service->modules[i]->entries(r->states[i], kinds);
    }
}

static void on_tick(void *ctx)
{
    struct run *r = ctx;
    if (reload_is_due(&r->reload)) {
        reload(r);
        reload_accounts(r);
    }
    server_exposed(r->server, r->g.exposed);
    server_watch_certificate(r->server);
    if (r->metrics && ++r->ticks % TICKS_PER_PAGE == 0)
        write_page(r);
    log_flush(r->g.log);
    loop_timer_start(r->g.loop, &r->tick, TICK_MS);
}

static void on_signal(void *ctx, int fd, unsigned events)
{
    struct run *r = ctx;
    struct signalfd_siginfo info;
    struct error err;
    (void)events;
    if (read(fd, &info, sizeof info) != (ssize_t)sizeof info)
        return;
    if (info.ssi_signo == SIGHUP) {
        if (log_reopen(r->g.log, &err) != ERR_OK)
            log_event(r->g.log, LOG_LEVEL_ERROR, "log_reopen_failed", "text=\"%s\"", err.msg);
        else
            log_event(r->g.log, LOG_LEVEL_INFO, "log_reopened", "signal=%d", SIGHUP);
        server_reload_certificate(r->server);
        server_validity(r->server, &r->g.valid_from_ms, &r->g.valid_until_ms);
    } else if (!r->stop_by) {
        r->stop_by = loop_now(r->g.loop) + DRAIN_MS;
        server_drain(r->server);
        log_event(r->g.log, LOG_LEVEL_INFO, "stopping", "signal=%u", info.ssi_signo);
    }
}

static void on_client_ready(void *ctx, int fd, unsigned events)
{
    (void)fd;
    (void)events;
    (void)oneid_poll(ctx, 0);
}

static bool drain(struct run *r)
{
    bool is_busy = server_connections(r->server) > 0 || server_is_auditing(r->server);
    for (size_t i = 0; i < r->n_started; i++)
        is_busy |= r->service->modules[i]->drain && r->service->modules[i]->drain(r->states[i]);
    return is_busy;
}

static void serve(struct run *r)
{
    while (!r->stop_by || (drain(r) && loop_now(r->g.loop) < r->stop_by)) {
        if (oneid_next_timeout_ms(r->g.client) == 0)
            (void)oneid_poll(r->g.client, 0);
        bool has_work = server_work(r->server);
        loop_turn(r->g.loop, has_work ? 0 : oneid_next_timeout_ms(r->g.client));
    }
    server_cut(r->server);
    loop_turn(r->g.loop, 0);
}

/* --- starting and stopping --- */

/* @log client: The connection to a router has changed. Action: If this is frequent, check the
 * routers. */
static void on_client_log(void *ctx, enum oneid_log_level level, const char *line)
{
    log_event(ctx, level == ONEID_LOG_INFO ? LOG_LEVEL_INFO : LOG_LEVEL_WARN, "client", "%s", line);
}

static enum error_code open_client(struct run *r, struct error *err)
{
    const struct cluster_config *c = r->g.config;
    struct oneid_options o = {.size = sizeof o,
                              .deadline_ms = c->deadline_ms,
                              .max_in_flight = r->g.self->connections + CALLS_BESIDE_CONNECTIONS,
                              .log = on_client_log,
                              .log_ctx = r->g.log,
                              .gateway = r->g.self->id};
    enum error_code rc = gateway_open_client(&r->g, c->routers, c->n_routers, o, &r->g.client, err);
    if (rc != ERR_OK)
        return rc;
    if ((r->client_fd = oneid_fd(r->g.client)) < 0)
        return error_set(err, ERR_CONFIG, "%s", oneid_error_text());
    if (!loop_watch(r->g.loop, r->client_fd, LOOP_READ, on_client_ready, r->g.client))
        return error_set_sys(err, ERR_IO, errno, "epoll");
    return ERR_OK;
}

static enum error_code watch_signals(struct run *r, struct error *err)
{
    sigset_t set;
    (void)sigemptyset(&set);
    (void)sigaddset(&set, SIGTERM);
    (void)sigaddset(&set, SIGINT);
    (void)sigaddset(&set, SIGHUP);
    (void)pthread_sigmask(SIG_BLOCK, &set, NULL);
    (void)signal(SIGPIPE, SIG_IGN);
    r->signals = signalfd(-1, &set, SFD_NONBLOCK | SFD_CLOEXEC);
    if (!loop_watch(r->g.loop, r->signals, LOOP_READ, on_signal, r))
        return error_set_sys(err, ERR_IO, errno, "signals");
    return ERR_OK;
}

static enum error_code start_modules(struct run *r, struct error *err)
{
    for (; r->n_started < r->service->n_modules; r->n_started++) {
        const struct module *m = r->service->modules[r->n_started];
        enum error_code rc = m->start ? m->start(&r->g, &r->states[r->n_started], err) : ERR_OK;
        if (rc != ERR_OK)
            return rc;
    }
    return ERR_OK;
}

static enum error_code open_ports(struct run *r, struct error *err)
{
    const struct http_pages pages = {copy_page, is_serving, r, NULL};
    struct cluster_config *c = NULL;
    enum error_code rc = read_files(r, &c, err);
    if (rc != ERR_OK)
        return rc;
    rc = http_open(&r->g, r->service, r->states, &r->server, err);
    if (rc == ERR_OK) {
        r->g.server = r->server;
        server_validity(r->server, &r->g.valid_from_ms, &r->g.valid_until_ms);
        server_watch_certificate(r->server);
        rc = server_set_sources(r->server, c->sources, c->n_sources, err);
    }
    if (rc == ERR_OK)
        rc = read_accounts(r, err);
    cluster_config_close(c);
    if (rc != ERR_OK || !r->g.self->metrics[0])
        return rc;
    write_page(r);
    return http_start(r->g.self->metrics, &pages, &r->metrics, err);
}

static enum error_code start(struct run *r, struct error *err)
{
    enum error_code rc = loop_open(&r->g.loop, err);
    if (rc == ERR_OK)
        rc = watch_signals(r, err);
    if (rc == ERR_OK)
        rc = open_client(r, err);
    if (rc != ERR_OK)
        return rc;
    r->g.mirror = mirror_open(&r->g, on_entries, r);
    r->g.recommend_cache = recommend_cache_open(r->g.client, RECOMMEND_CACHE_BYTES);
    rc = start_modules(r, err);
    return rc == ERR_OK ? open_ports(r, err) : rc;
}

static void stop(struct run *r)
{
    http_stop(r->metrics);
    mirror_stop(r->g.mirror);
    for (size_t i = r->n_started; i-- > 0;) {
        if (r->service->modules[i]->stop)
            r->service->modules[i]->stop(r->states[i]);
    }
    (void)oneid_close(r->g.client);
    for (size_t i = r->n_started; i-- > 0;) {
        if (r->service->modules[i]->close)
            r->service->modules[i]->close(r->states[i]);
    }
    http_close(r->server);
    mirror_close(r->g.mirror);
    recommend_cache_close(r->g.recommend_cache);
    loop_free(r->g.loop);
    if (r->signals >= 0)
        (void)close(r->signals);
    reload_close(&r->reload);
    buf_free(&r->page);
    free(r->states);
}

enum error_code run_gateway(const struct cluster_config *config, uint16_t id,
                            const struct service *service, struct log *log, struct error *err)
{
    struct run r = {.g = {.config = config, .log = log},
                    .service = service,
                    .reload = {.path = config->path},
                    .tick = {.fire = on_tick, .ctx = &r},
                    .signals = -1,
                    .page_mutex = PTHREAD_MUTEX_INITIALIZER};
    for (size_t i = 0; i < config->n_gateways; i++) {
        if (config->gateways[i].id == id)
            r.g.self = &config->gateways[i];
    }
    if (!r.g.self)
        return error_set(err, ERR_CONFIG, "%s has no gateway %u", config->path, id);
    r.states = zalloc_or_abort(service->n_modules * sizeof(void *));
    enum error_code rc = start(&r, err);
    if (rc == ERR_OK) {
        log_event(log, LOG_LEVEL_INFO, "serving", "pid=%ld listen=%s", (long)getpid(),
                  r.g.self->listen);
        log_set_level(log, config->log_level);
        notify_send(log, true, "listening");
        loop_timer_start(r.g.loop, &r.tick, TICK_MS);
        serve(&r);
    }
    stop(&r);
    return rc;
}

/* oneid-router: one process of a cluster file's `routers`. */
#include <shell/serve.h>

#include <base/clock.h>
#include <base/core_dump.h>
#include <base/descriptors.h>
#include <base/notify.h>
#include <base/heap.h>
#include <base/release.h>
#include <base/server_options.h>

#include <pthread.h>
#include <signal.h>
#include <stdatomic.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <unistd.h>

static const char USAGE[] =
    "usage: oneid-router -c FILE -r ID [-l LOGFILE] [-L LEVEL]\n"
    "       oneid-router --version\n"
    "  -c FILE     the cluster file (cluster.yml)\n"
    "  -r ID       which of its routers this is\n"
    "  -l LOGFILE  append log lines to it (default: standard error); SIGHUP opens it again\n"
    "  -L LEVEL    debug, info, warn or error (default: log_level of the cluster file, else info)\n"
    "SIGTERM and SIGINT end it; clients go on with another router.\n"
    "exit: 0 ended as told, 1 problem, 2 usage\n";

struct watcher {
    sigset_t set;
    struct serve *serve;
    struct log *log;
    uint32_t generation;     /* the latest that the process has heard of */
    atomic_bool is_outdated; /* the cluster was restored: the router begins anew */
    bool is_told_to_stop;
};

/* The thread that takes signals; all others have them blocked. */
static void *watch_signals(void *ctx)
{
    struct watcher *w = ctx;
    for (;;) {
        int sig = 0;
        if (sigwait(&w->set, &sig) != 0)
            continue;
        if (sig != SIGHUP) {
            log_event(w->log, LOG_LEVEL_INFO, "stopping", "signal=%d", sig);
            w->is_told_to_stop = true;
            serve_stop(w->serve);
            return NULL;
        }
        if (atomic_load(&w->is_outdated))
            return NULL;
        struct error err;
        if (log_reopen(w->log, &err) != ERR_OK)
            log_event(w->log, LOG_LEVEL_ERROR, "log_reopen_failed", "text=\"%s\"", err.msg);
        else
            log_event(w->log, LOG_LEVEL_INFO, "log_reopened", "signal=%d", sig);
    }
}

static int run(const struct server_options *o, const struct cluster_config *config,
               struct watcher *w)
{
    struct error err;
    char who[24];
    (void)snprintf(who, sizeof who, "router-%ld", o->id);
    if (log_open(o->log, who, log_level_of_start(config->log_level), &w->log, &err) != ERR_OK) {
        (void)fprintf(stderr, "oneid-router: %s\n", err.msg);
        return 1;
    }
    pthread_t thread;
    w->serve = NULL; /* that of an earlier generation is closed */
    enum error_code rc =
        serve_open(config, (uint16_t)o->id, w->generation, w->log, &w->serve, &err);
    if (rc == ERR_OK && pthread_create(&thread, NULL, watch_signals, w) != 0)
        rc = error_set(&err, ERR_NOMEM, "starting a thread");
    if (rc != ERR_OK) {
        log_event(w->log, LOG_LEVEL_ERROR, "start_failed", "code=%s text=\"%s\"", error_name(rc),
                  err.msg);
        if (o->log)
            (void)fprintf(stderr, "oneid-router: %s\n", err.msg);
        serve_close(w->serve);
        log_close(w->log);
        return 1;
    }
    log_event(w->log, LOG_LEVEL_INFO, "serving", "pid=%ld", (long)getpid());
    log_set_level(w->log, config->log_level);
    notify_send(w->log, true, "listening");
    uint32_t later = serve_run(w->serve);
    if (later) {
        log_event(w->log, LOG_LEVEL_WARN, "cluster_restored",
                  "generation=%u text=\"the router drops all that it knows, and begins anew\"",
                  later);
        w->generation = later;
        atomic_store(&w->is_outdated, true);
        (void)pthread_kill(thread, SIGHUP);
    }
    (void)pthread_join(thread, NULL);
    serve_close(w->serve);
    log_event(w->log, LOG_LEVEL_INFO, "stopped", "pid=%ld", (long)getpid());
    log_close(w->log);
    return 0;
}

/* Reads the cluster file each time: a restored cluster may have other nodes. */
static int run_by_file(const struct server_options *o, struct watcher *w)
{
    struct error err;
    struct cluster_config *config = NULL;
    atomic_store(&w->is_outdated, false);
    if (cluster_config_open(o->config, &config, &err) != ERR_OK) {
        (void)fprintf(stderr, "%s\n", err.msg);
        return 1;
    }
    int rc = 1;
    if (o->has_level)
        config->log_level = o->level;
    if (clock_set_timezone(config->timezone) == 0)
        rc = run(o, config, w);
    else
        (void)fprintf(stderr, "oneid-router: the system has no time zone %s\n", config->timezone);
    cluster_config_close(config);
    return rc;
}

int main(int argc, char **argv)
{
    core_dump_disable();
    if (argc == 2 && strcmp(argv[1], "--version") == 0)
        return puts("oneid-router " RELEASE) < 0;
    struct server_options o;
    if (!server_options_parse(argc, argv, 'r', false, &o)) {
        (void)fputs(USAGE, stderr);
        return 2;
    }
    heap_keep_while_busy();
    descriptors_allow_many();
    struct watcher w = {0};
    (void)sigemptyset(&w.set);
    (void)sigaddset(&w.set, SIGTERM);
    (void)sigaddset(&w.set, SIGINT);
    (void)sigaddset(&w.set, SIGHUP);
    (void)pthread_sigmask(SIG_BLOCK, &w.set, NULL);
    (void)signal(SIGPIPE, SIG_IGN);
    int rc = run_by_file(&o, &w);
    while (atomic_load(&w.is_outdated) && !w.is_told_to_stop)
        rc = run_by_file(&o, &w);
    return rc;
}

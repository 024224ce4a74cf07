/* oneid-gateway: one process of a cluster file's `gateways`. */
#include "routes.h"

#include <base/core_dump.h>
#include <base/descriptors.h>
#include <base/heap.h>
#include <base/release.h>
#include <shell/run.h>

#include <stdlib.h>
#include <string.h>
#include <unistd.h>

static const char USAGE[] =
    "usage: oneid-gateway -c FILE -g ID [-l LOGFILE] [-L LEVEL]\n"
    "       oneid-gateway -R | --version\n"
    "  -c FILE     the cluster file (cluster.yml)\n"
    "  -g ID       which of its gateways this is\n"
    "  -l LOGFILE  append log lines to it (default: standard error); SIGHUP opens it again\n"
    "  -L LEVEL    debug, info, warn or error (default: log_level of the cluster file, else info)\n"
    "  -R          list the routes with their permissions\n"
    "SIGTERM and SIGINT end it, after the requests in progress.\n"
    "exit: 0 ended as told, 1 problem, 2 usage\n";

struct options {
    const char *config, *log;
    bool has_level;
    enum log_level level;
    long gateway;
    bool routes;
};

static bool parse_options(int argc, char **argv, struct options *o)
{
    int c;
    /* NOLINTNEXTLINE(concurrency-mt-unsafe): before the first thread starts */
    while ((c = getopt(argc, argv, "c:g:l:L:Rh")) != -1) {
        if (c == 'c')
            o->config = optarg;
        else if (c == 'g')
            o->gateway = strtol(optarg, NULL, 10);
        else if (c == 'l')
            o->log = optarg;
        else if (c == 'L' && log_level_parse(optarg, &o->level))
            o->has_level = true;
        else if (c == 'R')
            o->routes = true;
        else
            return false;
    }
    return optind == argc &&
           (o->routes || (o->config && o->gateway > 0 && o->gateway <= UINT16_MAX));
}

static int list_routes(void)
{
    for (size_t i = 0; i < SERVICE.n_routes; i++) {
        const struct route *r = &SERVICE.routes[i];
        (void)printf("%s %s %s\n", r->method, r->path,
                     r->needs ? SOURCE_RIGHT_NAMES[__builtin_ctz(r->needs)] : "-");
    }
    return 0;
}

static int run(const struct options *o, const struct cluster_config *config)
{
    struct error err;
    struct log *log = NULL;
    char who[32];
    (void)snprintf(who, sizeof who, "gateway-%ld", o->gateway);
    enum error_code rc = log_open(o->log, who, log_level_of_start(config->log_level), &log, &err);
    if (rc == ERR_OK)
        rc = run_gateway(config, (uint16_t)o->gateway, &SERVICE, log, &err);
    if (rc == ERR_OK)
        log_event(log, LOG_LEVEL_INFO, "stopped", "pid=%ld", (long)getpid());
    else
        log_event(log, LOG_LEVEL_ERROR, "start_failed", "code=%s text=\"%s\"", error_name(rc),
                  err.msg);
    if (rc != ERR_OK && o->log)
        (void)fprintf(stderr, "oneid-gateway: %s\n", err.msg);
    log_close(log);
    return rc != ERR_OK;
}

int main(int argc, char **argv)
{
    core_dump_disable();
    if (argc == 2 && strcmp(argv[1], "--version") == 0)
        return puts("oneid-gateway " RELEASE) < 0;
    struct options o = {0};
    if (!parse_options(argc, argv, &o)) {
        (void)fputs(USAGE, stderr);
        return 2;
    }
    if (o.routes)
        return list_routes();
    heap_keep_while_busy();
    descriptors_allow_many();
    struct error err;
    struct cluster_config *config = NULL;
    if (cluster_config_open(o.config, &config, &err) != ERR_OK) {
        (void)fprintf(stderr, "%s\n", err.msg);
        return 1;
    }
    if (o.has_level)
        config->log_level = o.level;
    int rc = 1;
    if (clock_set_timezone(config->timezone) == 0)
        rc = run(&o, config);
    else
        (void)fprintf(stderr, "oneid-gateway: the system has no time zone %s\n", config->timezone);
    cluster_config_close(config);
    return rc;
}

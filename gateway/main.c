/* oneid-gateway: one process of a cluster file's `gateways`. */
#include "routes.h"

#include <base/core_dump.h>
#include <base/descriptors.h>
#include <base/heap.h>
#include <base/release.h>
#include <base/server_options.h>
#include <shell/run.h>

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

static int list_routes(void)
{
    for (size_t i = 0; i < SERVICE.n_routes; i++) {
        const struct route *r = &SERVICE.routes[i];
        (void)printf("%s %s %s\n", r->method, r->path,
                     r->needs ? SOURCE_RIGHT_NAMES[__builtin_ctz(r->needs)] : "-");
    }
    return 0;
}

static int run(const struct server_options *o, const struct cluster_config *config)
{
    struct error err;
    struct log *log = NULL;
    char who[32];
    (void)snprintf(who, sizeof who, "gateway-%ld", o->id);
    enum error_code rc = log_open(o->log, who, log_level_of_start(config->log_level), &log, &err);
    if (rc == ERR_OK)
        rc = run_gateway(config, (uint16_t)o->id, &SERVICE, log, &err);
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
    struct server_options o;
    if (!server_options_parse(argc, argv, 'g', true, &o)) {
        (void)fputs(USAGE, stderr);
        return 2;
    }
    if (o.lists_routes)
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

/* All that the gateway serves. http/exchange.h explains a route, http/gateway.h a module. */
#include "routes.h"

#include <batch/batch.h>
#include <lines/lines.h>
#include <push/push.h>
#include <run/run.h>

static const struct route ROUTES[] = {
    {"GET", "/healthz", 0, health_get, 0, NULL, NULL},
    {"POST", "/v1/events", SOURCE_WRITE, lines_post, ROUTE_CORS, NULL, NULL},
    {"GET", "/v1/segments/{name}/watch", SOURCE_WATCH, push_watch, ROUTE_CORS, "key", NULL},
    {"POST", "/v1/segments/{name}/watch", SOURCE_WATCH, push_watch, ROUTE_CORS, "key", NULL},
};

static const struct module *const MODULES[] = {
    &HEALTH_MODULE,
    &BATCH_MODULE,
    &STREAMS_MODULE,
    &WEBHOOKS_MODULE,
};

const struct service SERVICE = {ROUTES, sizeof ROUTES / sizeof *ROUTES, MODULES,
                                sizeof MODULES / sizeof(const struct module *)};

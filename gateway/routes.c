/* All that the gateway serves. http/exchange.h explains a route, http/gateway.h a module. */
#include "routes.h"

#include <batch/batch.h>
#include <lines/lines.h>
#include <run/run.h>

static const struct route ROUTES[] = {
    {"GET", "/healthz", 0, health_get, 0, NULL, NULL},
    {"POST", "/v1/events", SOURCE_WRITE, lines_post, ROUTE_CORS, NULL, NULL},
};

static const struct module *const MODULES[] = {
    &HEALTH_MODULE,
    &BATCH_MODULE,
};

const struct service SERVICE = {ROUTES, sizeof ROUTES / sizeof *ROUTES, MODULES,
                                sizeof MODULES / sizeof(const struct module *)};

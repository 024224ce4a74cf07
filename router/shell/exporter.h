/* A router's pages for Prometheus and health checks. They run on the HTTP port's thread. */
#ifndef SERVE_EXPORTER_H
#define SERVE_EXPORTER_H

#include <core/figures.h>
#include <metrics/http.h>
#include <net/endpoint.h>

/* Constant while the port is open. */
struct exporter {
    const struct router_figures *figures;
    const struct net *net;
    uint32_t tasks_max;
    msec_t opened_ms; /* monotonic */
};

/* Keeps `e`. */
struct http_pages exporter_pages(struct exporter *e);

#endif

/* The access log and the metrics. Both name a route by its pattern: paths hold personal data. */
#include "certificate.h"
#include "shell.h"

static const char *const REASONS[CUT_REASONS] = {"reason=\"slow\"",     "reason=\"idle\"",
                                                 "reason=\"crowded\"",  "reason=\"revoked\"",
                                                 "reason=\"stopping\"", "reason=\"left\""};

/* @log connection_cut (reason): The gateway has closed a connection. */
void tally_cut(struct server *s, enum cut_reason reason)
{
    s->cuts[reason]++;
    log_event(s->gateway->log, LOG_LEVEL_DEBUG, "connection_cut", "%s", REASONS[reason]);
}

/* @log request: The access log. Level `debug` writes it even if `access_log` is off. */
void tally_exchange(const struct exchange *x)
{
    const struct server *s = x->server;
    const struct route *r = x->route;
    struct route_tally *t =
        &s->tallies[r ? (size_t)(r - s->service->routes) : s->service->n_routes];
    unsigned status = x->is_queued ? x->status : 0;
    usec_t us = clock_mono_us() - x->began_us;
    t->answers[status / 100 % STATUS_CLASSES]++;
    if (!x->is_stream)
        latency_add(&t->latency, us);
    if (!s->limits->access_log && !log_wants(s->gateway->log, LOG_LEVEL_DEBUG))
        return;
    const char *method = r ? r->method : "-";
    log_event_buffered(s->gateway->log, "request",
                       "method=%s route=%s source=%s status=%u code=%s in=%zu out=%zu us=%lld",
                       x->is_preflight ? "OPTIONS" : method, r ? r->path : "-",
                       x->source ? x->source->config.name : "-", status, x->code ? x->code : "-",
                       x->received, x->sent, (long long)us);
}

static void put_labels(const struct server *s, size_t i, const char *status, char out[256])
{
    const struct route *r = i < s->service->n_routes ? &s->service->routes[i] : NULL;
    (void)snprintf(out, 256, "route=\"%s%s%s\"%s", r ? r->method : "", r ? " " : "",
                   r ? r->path : "none", status);
}

/* @metric oneid_gateway_requests_total (route, status): The route is a pattern, never a request's
 * path. The status is a class such as `2xx`, or `none` without an answer.
 * @metric oneid_gateway_request_seconds (route) */
static void put_routes(const struct server *s, struct buf *out)
{
    static const char REQUESTS[] = "oneid_gateway_requests_total",
                      SECONDS[] = "oneid_gateway_request_seconds";
    static const char *const CLASSES[STATUS_CLASSES] = {",status=\"none\"", ",status=\"1xx\"",
                                                        ",status=\"2xx\"",  ",status=\"3xx\"",
                                                        ",status=\"4xx\"",  ",status=\"5xx\""};
    char labels[256];
    metrics_family(out, REQUESTS, METRIC_COUNTER, "Requests by route and status.");
    for (size_t i = 0; i <= s->service->n_routes; i++) {
        for (size_t k = 0; k < STATUS_CLASSES; k++) {
            if (!s->tallies[i].answers[k])
                continue;
            put_labels(s, i, CLASSES[k], labels);
            metrics_value(out, REQUESTS, labels, s->tallies[i].answers[k]);
        }
    }
    metrics_family(out, SECONDS, METRIC_HISTOGRAM, "From head to answer, without streams.");
    for (size_t i = 0; i <= s->service->n_routes; i++) {
        put_labels(s, i, "", labels);
        if (metric_read(&s->tallies[i].latency.sum_us))
            metrics_latency(out, SECONDS, labels, &s->tallies[i].latency);
    }
}

/* @metric oneid_gateway_connections_cut_total (reason) */
void server_metrics(const struct server *s, struct buf *out)
{
    static const char OPEN[] = "oneid_gateway_connections", HELD[] = "oneid_gateway_buffered_bytes",
                      CUT[] = "oneid_gateway_connections_cut_total";
    put_routes(s, out);
    sources_metrics(&s->sources, out);
    certificate_put_metrics(s, out);
    metrics_family(out, OPEN, METRIC_GAUGE, "Open connections.");
    metrics_value(out, OPEN, "", server_connections(s));
    metrics_family(out, HELD, METRIC_GAUGE, "Bytes of bodies and unsent answers.");
    metrics_value(out, HELD, "", s->held);
    metrics_family(out, CUT, METRIC_COUNTER, "Connections that the gateway has closed.");
    for (size_t i = 0; i < CUT_REASONS; i++)
        metrics_value(out, CUT, REASONS[i], s->cuts[i]);
}

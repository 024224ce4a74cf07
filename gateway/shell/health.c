/* A gateway is healthy while a router answers it. One missing shard must not take all gateways out
 * of a load balancer, so it asks for the router's own copy of the map. Nor must a full disk, with
 * which reads go on: that is a warning. */
#include "health.h"

#include <base/alloc.h>
#include <base/emit.h>
#include <http/mirror.h>
#include <metrics/metrics.h>
#include <oneid/admin.h>
#include <base/coded.h>

#include <stdio.h>
#include <stdlib.h>

enum { GOOD_EVERY_MS = 1000, BAD_EVERY_MS = 100, STARTING_EVERY_MS = 20, DEADLINE_MS = 5000 };

struct health {
    const struct gateway *gateway;
    struct loop_timer timer;
    atomic_bool is_good;
    bool is_known, is_stopped;
    char warning[400]; /* the router's notes on full disks; empty: none */
    bool pings;        /* a restricted key may not read the map */
};

static void keep_notes(struct health *h, const struct oneid_result *r)
{
    const char *first = oneid_result_note(r, 0), *second = first ? oneid_result_note(r, 1) : NULL;
    (void)snprintf(h->warning, sizeof h->warning, "%s%s%s", first ? first : "", second ? "; " : "",
                   second ? second : "");
}

/* @log cluster_reached: A router answers.
 * @log cluster_unreachable: No router serves, and `/healthz` is 503. Action: Start a router, check
 * the gateway's line in `keys/allowed`, or do as `text` says. */
static void on_answer(void *ctx, const struct oneid_result *r)
{
    struct health *h = ctx;
    const char *upgrade = mirror_awaited_upgrade(h->gateway->mirror);
    bool is_good = oneid_result_code(r) == ONEID_OK && !upgrade;
    if (h->is_stopped)
        return;
    /* A balancer should send nothing while the directory's keys are about to arrive. */
    if (is_good && mirror_is_starting(h->gateway->mirror)) {
        loop_timer_start(h->gateway->loop, &h->timer, STARTING_EVERY_MS);
        return;
    }
    keep_notes(h, r);
    if (oneid_result_code(r) == ONEID_ERR_DENIED && !h->pings) {
        h->pings = true;
    } else if (!h->is_known || is_good != h->is_good) {
        log_event(h->gateway->log, is_good ? LOG_LEVEL_INFO : LOG_LEVEL_WARN,
                  is_good ? "cluster_reached" : "cluster_unreachable", "text=\"%s\"",
                  upgrade ? upgrade : oneid_result_text(r));
        h->is_known = true;
        h->is_good = is_good;
    }
    loop_timer_start(h->gateway->loop, &h->timer,
                     is_good || h->pings ? GOOD_EVERY_MS : BAD_EVERY_MS);
}

static void ask(void *ctx)
{
    struct health *h = ctx;
    struct oneid_relay relay = {.size = sizeof relay,
                                .exposed = h->gateway->exposed,
                                .valid_from_ms = h->gateway->valid_from_ms,
                                .valid_until_ms = h->gateway->valid_until_ms};
    struct oneid_client *c = oneid_relay(h->gateway->client, &relay);
    if (oneid_then(h->pings ? oneid_ping(c, DEADLINE_MS) : oneid_nodes(c, true, DEADLINE_MS),
                   on_answer, h) != ONEID_OK)
        loop_timer_start(h->gateway->loop, &h->timer, GOOD_EVERY_MS);
}

bool health_is_good(const void *state)
{
    return ((const struct health *)state)->is_good;
}

void health_get(struct exchange *x)
{
    const struct health *h = exchange_module(x, &HEALTH_MODULE);
    const char *upgrade = mirror_awaited_upgrade(h->gateway->mirror);
    struct buf json = {0};
    if (!health_is_good(h)) {
        exchange_fail(
            x, 503, "unavailable", "%s",
            upgrade ? upgrade
                    : CODED(gateway_without_router, "no router answers; see the gateway's log"));
        return;
    }
    struct emit e = emit_begin_buf(&json);
    emit_string(&e, "status", "ok");
    if (h->warning[0])
        emit_string(&e, "warning", h->warning);
    emit_end(&e);
    exchange_write(x, buf_bytes(&json));
    buf_free(&json);
    exchange_send(x, 200, EXCHANGE_JSON);
}

static enum error_code start(const struct gateway *g, void **state, struct error *err)
{
    struct health *h = zalloc_or_abort(sizeof *h);
    (void)err;
    h->gateway = g;
    h->timer = (struct loop_timer){.fire = ask, .ctx = h};
    loop_timer_start(g->loop, &h->timer, 0);
    *state = h;
    return ERR_OK;
}

static void put_metrics(void *state, struct buf *out)
{
    metrics_family(out, "oneid_gateway_healthy", METRIC_GAUGE, "1: a router answers.");
    metrics_value(out, "oneid_gateway_healthy", "", health_is_good(state));
}

static void stop(void *state)
{
    struct health *h = state;
    h->is_stopped = true;
    loop_timer_stop(h->gateway->loop, &h->timer);
}

const struct module HEALTH_MODULE = {
    .start = start, .metrics = put_metrics, .stop = stop, .close = free};

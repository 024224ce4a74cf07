#include "direct.h"

#include <base/coded.h>

static void run_client(void *ctx)
{
    struct direct *d = ctx;
    (void)oneid_poll(d->client, 0);
    int timeout_ms = oneid_next_timeout_ms(d->client);
    if (timeout_ms >= 0)
        loop_timer_start(d->loop, &d->timer, timeout_ms);
    d->polled(d->ctx);
}

static void on_ready(void *ctx, int fd, unsigned events)
{
    (void)fd;
    (void)events;
    run_client(ctx);
}

enum error_code direct_open(struct direct *d, const struct gateway *g,
                            const struct cluster_router *router, uint32_t max_in_flight,
                            struct error *err)
{
    struct oneid_options o = {.size = sizeof o, .max_in_flight = max_in_flight};
    d->loop = g->loop;
    d->fd = -1;
    d->timer = (struct loop_timer){.fire = run_client, .ctx = d};
    enum error_code rc = gateway_open_client(g, router, 1, o, &d->client, err);
    if (rc != ERR_OK)
        return rc;
    d->fd = oneid_fd(d->client);
    if (!loop_watch(d->loop, d->fd, LOOP_READ, on_ready, d))
        return error_set(err, ERR_IO,
                         CODED(no_descriptor_for_router, "no descriptor is left for router %u"),
                         router->id);
    return ERR_OK;
}

void direct_send(struct direct *d)
{
    loop_timer_start(d->loop, &d->timer, 0);
}

void direct_close(struct direct *d)
{
    loop_timer_stop(d->loop, &d->timer);
    loop_unwatch(d->loop, d->fd);
    (void)oneid_close(d->client);
}

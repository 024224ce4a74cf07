/* The HTTP port of a process: GET /metrics, /healthz and /readyz. Other requests get 404 or 405.
 * The server has its own thread and is meant for a few connections with small requests. */
#ifndef METRICS_HTTP_H
#define METRICS_HTTP_H

#include <base/bytes.h>
#include <base/error.h>

#include <stdint.h>

enum {
    HTTP_CONNECTIONS_MAX = 32, /* one more evicts the oldest of the busiest address */
    HTTP_DEADLINE_MS = 5000    /* for a connection's one request and its answer */
};

struct http_server;

/* All run on the server's thread and append to `out`. */
struct http_pages {
    void (*metrics)(void *ctx, struct buf *out);
    /* Is the process serving? If not, appends the reason to `out`; else perhaps a line that warns.
     */
    bool (*is_serving)(void *ctx, struct buf *out);
    void *ctx;
    /* The same for /readyz: has it also caught up? NULL: there is no such page. */
    bool (*is_ready)(void *ctx, struct buf *out);
};

/* `address` is "a.b.c.d:port" or "[IPv6]:port"; port 0 picks a free one. ERR_CONFIG: invalid
 * address. ERR_IO: cannot bind. */
enum error_code http_start(const char *address, const struct http_pages *pages,
                           struct http_server **out, struct error *err);
/* Joins the thread; no callback runs afterwards. Accepts NULL. */
void http_stop(struct http_server *s);
uint16_t http_port(const struct http_server *s);

#endif

#include <metrics/http.h>

#include <base/clock.h>
#include <base/ip.h>

#include <microhttpd.h>

#include <errno.h>
#include <netinet/in.h>
#include <netinet/tcp.h>
#include <poll.h>
#include <pthread.h>
#include <stdlib.h>
#include <string.h>
#include <strings.h>
#include <sys/eventfd.h>
#include <unistd.h>

enum { CONNECTION_BYTES = 16 * 1024 };

struct connection {
    int fd; /* libmicrohttpd owns it */
    struct ip address;
    msec_t deadline_ms;
};

struct http_server {
    struct MHD_Daemon *daemon;
    struct http_pages pages;
    uint16_t port;
    int epoll_fd; /* the daemon's */
    int stop_fd;  /* an eventfd, or -1 */
    pthread_t thread;
    bool has_thread;
    struct connection connections[HTTP_CONNECTIONS_MAX]; /* open connections, oldest first */
    size_t n_connections;
};

/* --- pages --- */

static enum MHD_Result answer(struct MHD_Connection *c, unsigned status, const char *type,
                              const struct buf *page)
{
    struct MHD_Response *r =
        MHD_create_response_from_buffer(page->len, page->data, MHD_RESPMEM_MUST_COPY);
    if (!r)
        return MHD_NO;
    (void)MHD_add_response_header(r, MHD_HTTP_HEADER_CONTENT_TYPE, type);
    (void)MHD_add_response_header(r, MHD_HTTP_HEADER_CONNECTION, "close");
    enum MHD_Result rc = MHD_queue_response(c, status, r);
    MHD_destroy_response(r);
    return rc;
}

static enum MHD_Result answer_text(struct MHD_Connection *c, unsigned status, const char *text)
{
    struct buf page = {0};
    buf_put(&page, text, strlen(text));
    enum MHD_Result rc = answer(c, status, "text/plain; charset=utf-8", &page);
    buf_free(&page);
    return rc;
}

static enum MHD_Result show_metrics(struct http_server *s, struct MHD_Connection *c)
{
    struct buf page = {0};
    s->pages.metrics(s->pages.ctx, &page);
    enum MHD_Result rc = answer(c, MHD_HTTP_OK, "text/plain; version=0.0.4; charset=utf-8", &page);
    buf_free(&page);
    return rc;
}

static enum MHD_Result show_health(struct http_server *s, struct MHD_Connection *c,
                                   bool (*is_well)(void *ctx, struct buf *out))
{
    struct buf page = {0};
    bool serving = is_well(s->pages.ctx, &page);
    const char *end = serving ? "ok\n" : "\n";
    buf_put(&page, end, strlen(end));
    enum MHD_Result rc = answer(c, serving ? MHD_HTTP_OK : MHD_HTTP_SERVICE_UNAVAILABLE,
                                "text/plain; charset=utf-8", &page);
    buf_free(&page);
    return rc;
}

/* Ignores the request body. */
static enum MHD_Result on_request(void *ctx, struct MHD_Connection *c, const char *url,
                                  const char *method, const char *version, const char *data,
                                  size_t *data_len, void **state)
{
    struct http_server *s = ctx;
    (void)version;
    (void)data;
    (void)state;
    if (strcmp(method, MHD_HTTP_METHOD_GET) != 0 && strcmp(method, MHD_HTTP_METHOD_HEAD) != 0) {
        *data_len = 0;
        return answer_text(c, MHD_HTTP_METHOD_NOT_ALLOWED, "only GET\n");
    }
    if (strncasecmp(url, "http://", 7) == 0) /* the absolute form */
        url += 7 + strcspn(url + 7, "/");
    if (strcmp(url, "/metrics") == 0)
        return show_metrics(s, c);
    if (strcmp(url, "/healthz") == 0)
        return show_health(s, c, s->pages.is_serving);
    if (strcmp(url, "/readyz") == 0 && s->pages.is_ready)
        return show_health(s, c, s->pages.is_ready);
    return answer_text(c, MHD_HTTP_NOT_FOUND, "not found; use /metrics or /healthz\n");
}

/* --- connections --- */

static void forget(struct http_server *s, size_t i)
{
    s->n_connections--;
    memmove(s->connections + i, s->connections + i + 1,
            (s->n_connections - i) * sizeof *s->connections);
}

/* libmicrohttpd sees the hang-up in its next turn and closes the socket. The reset frees unsent
 * bytes in the kernel. */
static void evict(struct http_server *s, size_t i)
{
    const struct linger reset = {.l_onoff = 1};
    (void)setsockopt(s->connections[i].fd, SOL_SOCKET, SO_LINGER, &reset, sizeof reset);
    (void)shutdown(s->connections[i].fd, SHUT_RDWR);
    forget(s, i);
}

static size_t oldest_of_busiest_address(const struct http_server *s)
{
    size_t oldest = 0, most = 0;
    for (size_t i = 0; i < s->n_connections; i++) {
        size_t n = 0;
        for (size_t j = i; j < s->n_connections; j++)
            n += ip_equal(s->connections[j].address, s->connections[i].address);
        if (n > most) {
            most = n;
            oldest = i;
        }
    }
    return oldest;
}

static void admit(struct http_server *s, struct MHD_Connection *c, int fd)
{
    struct ip_port from =
        ip_from_socket(MHD_get_connection_info(c, MHD_CONNECTION_INFO_CLIENT_ADDRESS)->client_addr);
    if (s->n_connections == HTTP_CONNECTIONS_MAX)
        evict(s, oldest_of_busiest_address(s));
    s->connections[s->n_connections++] =
        (struct connection){fd, from.ip, clock_mono_ms() + HTTP_DEADLINE_MS};
}

/* libmicrohttpd reports the end before it closes the socket, so no entry has a stale fd. */
static void on_connection(void *ctx, struct MHD_Connection *c, void **state,
                          enum MHD_ConnectionNotificationCode event)
{
    struct http_server *s = ctx;
    int fd = MHD_get_connection_info(c, MHD_CONNECTION_INFO_CONNECTION_FD)->connect_fd;
    (void)state;
    if (event == MHD_CONNECTION_NOTIFY_STARTED) {
        admit(s, c, fd);
        return;
    }
    for (size_t i = 0; i < s->n_connections; i++) {
        if (s->connections[i].fd == fd)
            forget(s, i);
    }
}

/* Returns the ms until the next deadline, or -1. */
static int evict_overdue(struct http_server *s)
{
    msec_t now = clock_mono_ms();
    while (s->n_connections > 0 && s->connections[0].deadline_ms <= now)
        evict(s, 0);
    return s->n_connections > 0 ? (int)(s->connections[0].deadline_ms - now) : -1;
}

/* The loop is ours because libmicrohttpd only has an idle timeout, which every byte restarts. */
static void *run_loop(void *server)
{
    struct http_server *s = server;
    struct pollfd fds[] = {{.fd = s->stop_fd, .events = POLLIN},
                           {.fd = s->epoll_fd, .events = POLLIN}};
    while (!fds[0].revents) {
        MHD_UNSIGNED_LONG_LONG due_ms;
        (void)MHD_run(s->daemon);
        int wait_ms = evict_overdue(s);
        bool has_work = MHD_get_timeout(s->daemon, &due_ms) == MHD_YES && due_ms == 0;
        (void)poll(fds, 2, has_work ? 0 : wait_ms);
    }
    return NULL;
}

/* --- starting and stopping --- */

static bool parse_address(const char *text, struct ip_port *out)
{
    struct ip_host host;
    char *end;
    if (!ip_split(text, &host) || host.name[0] || !host.port)
        return false;
    long port = strtol(host.port, &end, 10);
    *out = (struct ip_port){host.ip, (uint16_t)port};
    return host.port[0] >= '0' && host.port[0] <= '9' && *end == '\0' && port <= UINT16_MAX;
}

/* Sets errno on failure. The daemon's own limit leaves room for evicted connections. */
static bool start_daemon(struct http_server *s, struct ip_port at)
{
    struct sockaddr_storage bound;
    socklen_t size = sizeof bound;
    int listener = ip_listen(at), seconds = 1;
    if (listener < 0 || getsockname(listener, (struct sockaddr *)&bound, &size) != 0)
        return false;
    s->daemon = MHD_start_daemon(MHD_USE_EPOLL, 0, NULL, NULL, on_request, s,
                                 MHD_OPTION_LISTEN_SOCKET, listener, MHD_OPTION_CONNECTION_LIMIT,
                                 4U * HTTP_CONNECTIONS_MAX, MHD_OPTION_NOTIFY_CONNECTION,
                                 on_connection, s, MHD_OPTION_CONNECTION_MEMORY_LIMIT,
                                 (size_t)CONNECTION_BYTES, MHD_OPTION_END);
    if (!s->daemon)
        return false;
    s->port = ip_from_socket(&bound).port;
    s->epoll_fd = MHD_get_daemon_info(s->daemon, MHD_DAEMON_INFO_EPOLL_FD)->epoll_fd;
    /* Defer the accept until the first bytes arrive. A flood then cannot evict a probe between its
     * connect and its request. */
    (void)setsockopt(listener, IPPROTO_TCP, TCP_DEFER_ACCEPT, &seconds, sizeof seconds);
    return true;
}

/* Sets errno on failure. */
static bool start_thread(struct http_server *s)
{
    errno = pthread_create(&s->thread, NULL, run_loop, s);
    s->has_thread = errno == 0;
    return s->has_thread;
}

enum error_code http_start(const char *address, const struct http_pages *pages,
                           struct http_server **out, struct error *err)
{
    struct ip_port at;
    *out = NULL;
    if (!parse_address(address, &at))
        return error_set(err, ERR_CONFIG, "metrics: expected address:port, as in 127.0.0.1:9101");
    struct http_server *s = calloc(1, sizeof *s);
    if (!s)
        return error_set(err, ERR_NOMEM, "metrics");
    s->pages = *pages;
    s->stop_fd = eventfd(0, EFD_CLOEXEC);
    if (s->stop_fd >= 0 && start_daemon(s, at) && start_thread(s)) {
        *out = s;
        return ERR_OK;
    }
    int sys = errno;
    http_stop(s);
    return error_set_sys(err, ERR_IO, sys, "metrics: cannot listen on %s", address);
}

void http_stop(struct http_server *s)
{
    if (!s)
        return;
    if (s->has_thread) {
        (void)eventfd_write(s->stop_fd, 1);
        (void)pthread_join(s->thread, NULL);
    }
    if (s->daemon)
        MHD_stop_daemon(s->daemon);
    if (s->stop_fd >= 0)
        (void)close(s->stop_fd);
    free(s);
}

uint16_t http_port(const struct http_server *s)
{
    return s->port;
}

/* Starts, drives and stops libmicrohttpd. */
#include "certificate.h"
#include "listener.h"
#include "shell.h"

#include <base/alloc.h>

#include <gnutls/abstract.h>

#include <errno.h>
#include <fcntl.h>
#include <stdlib.h>
#include <sys/random.h>
#include <sys/stat.h>
#include <unistd.h>

enum {
    /* libmicrohttpd keeps a head, a copy of its cookies, and 64 bytes for each header, cookie and
     * parameter. It clears all of this memory for each request. */
    MEMORY_A_HEAD_KB = 2 * 1024 + 8 * 64,
    SPARE_CONNECTIONS = 64, /* for newcomers, until those that they displace are closed */
    PEM_MAX = 256 * 1024
};

enum error_code server_read_file(const char *path, bool is_secret, struct buf *out,
                                 struct error *err)
{
    struct stat st;
    int fd = open(path, O_RDONLY | O_CLOEXEC);
    ssize_t n =
        fd < 0 || fstat(fd, &st) != 0 ? -1 : read(fd, buf_reserve(out, PEM_MAX), PEM_MAX - 1);
    int sys = errno;
    if (fd >= 0)
        (void)close(fd);
    if (n < 0)
        return error_set_sys(err, ERR_IO, sys, "%s", path);
    out->data[n] = '\0';
    out->len = (size_t)n;
    if (is_secret && st.st_mode & S_IRWXO)
        return error_set(err, ERR_CONFIG, "%s: every user may read it; run chmod o= on it", path);
    return ERR_OK;
}

static void on_ready(void *ctx, int fd, unsigned events)
{
    struct server *s = ctx;
    (void)fd;
    (void)events;
    s->has_work = true;
}

/* libmicrohttpd cannot change its certificate, so each connection gets its own (certificate.c). */
static int no_certificate(gnutls_session_t session, const gnutls_datum_t *issuers, int n_issuers,
                          const gnutls_pk_algorithm_t *algorithms, int n_algorithms,
                          gnutls_pcert_st **chain, unsigned *length, gnutls_privkey_t *key)
{
    (void)session;
    (void)issuers;
    (void)n_issuers;
    (void)algorithms;
    (void)n_algorithms;
    *chain = NULL;
    *length = 0;
    *key = NULL;
    return -1;
}

/* libmicrohttpd logs nothing, because its messages quote URLs. */
static enum error_code start_daemon(struct server *s, struct error *err)
{
    static char versions[] = "NORMAL:-VERS-ALL:+VERS-TLS1.3:+VERS-TLS1.2";
    const struct cluster_gateway *g = s->limits;
    int fd = -1;
    enum error_code rc = listener_bind(s->gateway, &fd, &s->claim_fd, err);
    if (rc != ERR_OK)
        return rc;
    unsigned flags = MHD_USE_EPOLL | MHD_ALLOW_SUSPEND_RESUME | (g->certificate ? MHD_USE_TLS : 0U);
    /* clang-format off */
    s->daemon = MHD_start_daemon(flags, 0, NULL, NULL, request_on_data, s,
        MHD_OPTION_LISTEN_SOCKET, fd,
        MHD_OPTION_CONNECTION_LIMIT, (unsigned)(g->connections + SPARE_CONNECTIONS),
        MHD_OPTION_CONNECTION_MEMORY_LIMIT, (size_t)s->limits->head_kb * MEMORY_A_HEAD_KB,
        MHD_OPTION_NOTIFY_CONNECTION, connection_on_change, s,
        MHD_OPTION_URI_LOG_CALLBACK, request_on_target, s,
        MHD_OPTION_NOTIFY_COMPLETED, request_on_end, s,
        MHD_OPTION_SIGPIPE_HANDLED_BY_APP, 1,
        /* Plain HTTP ends the list here. */
        g->certificate ? MHD_OPTION_HTTPS_CERT_CALLBACK : MHD_OPTION_END, no_certificate,
        MHD_OPTION_HTTPS_PRIORITIES, versions,
        MHD_OPTION_END);
    /* clang-format on */
    if (!s->daemon)
        return error_set(err, ERR_IO, "cannot serve HTTP on %s", g->listen);
    s->daemon_fd = MHD_get_daemon_info(s->daemon, MHD_DAEMON_INFO_EPOLL_FD)->epoll_fd;
    if (!loop_watch(s->gateway->loop, s->daemon_fd, LOOP_READ, on_ready, s))
        return error_set_sys(err, ERR_IO, errno, "epoll");
    return ERR_OK;
}

enum error_code http_open(const struct gateway *g, const struct service *service,
                          void *const *states, struct server **out, struct error *err)
{
    struct server *s = zalloc_or_abort(sizeof *s);
    s->gateway = g;
    s->limits = g->self;
    s->service = service;
    s->states = states;
    s->daemon_fd = s->claim_fd = -1;
    s->has_work = true;
    s->tallies = zalloc_or_abort((service->n_routes + 1) * sizeof *s->tallies);
    audit_outbox_start(&s->audit, g);
    enum error_code rc = listing_start(&s->listing, g, err);
    if (rc == ERR_OK && getrandom(&s->seed, sizeof s->seed, 0) < 0)
        rc = error_set_sys(err, ERR_IO, errno, "random numbers");
    if (rc == ERR_OK && g->self->certificate)
        rc = certificate_open(g->self, &s->certificate, err);
    if (rc == ERR_OK)
        rc = start_daemon(s, err);
    if (rc != ERR_OK)
        http_close(s);
    *out = rc == ERR_OK ? s : NULL;
    return rc;
}

void server_exposed(const struct server *s, char out[SOURCES_EXPOSED_MAX + 1])
{
    sources_exposed(&s->sources, loop_now(s->gateway->loop), out);
}

bool server_work(struct server *s)
{
    MHD_UNSIGNED_LONG_LONG due_ms;
    if (!s->has_work)
        return false;
    size_t before = server_connections(s);
    s->has_work = false;
    (void)MHD_run(s->daemon);
    /* After a close, libmicrohttpd needs a turn to listen again if it was at its limit. */
    s->has_work |= server_connections(s) < before ||
                   (MHD_get_timeout(s->daemon, &due_ms) == MHD_YES && due_ms == 0);
    return s->has_work;
}

static bool can_go_at_once(const struct connection *c)
{
    return !c->exchange || (c->exchange->is_stream && c->exchange->stage != STAGE_ENDED);
}

static void release_claim(struct server *s)
{
    if (s->claim_fd >= 0)
        (void)close(s->claim_fd);
    s->claim_fd = -1;
}

void server_drain(struct server *s)
{
    s->is_draining = true;
    MHD_socket fd = MHD_quiesce_daemon(s->daemon);
    if (fd != MHD_INVALID_SOCKET)
        (void)close(fd);
    release_claim(s);
    connections_cut_if(s, can_go_at_once, CUT_STOPPING);
    audit_outbox_hurry(&s->audit);
}

size_t server_connections(const struct server *s)
{
    return s->n_connections + s->n_cut;
}

static bool always(const struct connection *c)
{
    (void)c;
    return true;
}

void server_cut(struct server *s)
{
    connections_cut_if(s, always, CUT_STOPPING);
    (void)server_work(s);
}

void http_close(struct server *s)
{
    if (!s)
        return;
    loop_unwatch(s->gateway->loop, s->daemon_fd);
    if (s->daemon)
        MHD_stop_daemon(s->daemon);
    release_claim(s);
    listing_stop(&s->listing);
    audit_outbox_stop(&s->audit);
    purses_close(&s->purses);
    sources_close(&s->sources);
    sources_close(&s->people);
    accounts_close(s->accounts);
    certificate_release(s->certificate);
    free(s->tallies);
    free(s);
}

/* SO_REUSEPORT admits any process of the same user, also a second copy of a gateway, or one of
 * another cluster. So each gateway on a shared port claims the name of an abstract Unix socket.
 * Like the port, that belongs to the network namespace and ends with the process. */
#include "listener.h"

#include <base/hash.h>
#include <base/ip.h>

#include <errno.h>
#include <inttypes.h>
#include <stdio.h>
#include <stdlib.h>
#include <sys/socket.h>
#include <sys/un.h>
#include <time.h>
#include <unistd.h>

enum { LOCK_TRIES = 1000, LOCK_PAUSE_NS = 10000000 };

static const char *address_of(const struct cluster_gateway *g)
{
    return g->bind ? g->bind : g->listen;
}

static bool is_neighbour(const struct cluster_gateway *a, const struct cluster_gateway *b)
{
    return a->id != b->id && strcmp(address_of(a), address_of(b)) == 0;
}

/* A console keeps sign-outs and failed sign-ins in its process, so it needs all of its port. */
static bool may_share(const struct cluster_gateway *a, const struct cluster_gateway *b)
{
    return is_neighbour(a, b) && !a->has_console && !b->has_console &&
           !a->certificate == !b->certificate && a->identities_in_urls == b->identities_in_urls;
}

static bool has_other(const struct gateway *g, bool (*test)(const struct cluster_gateway *a,
                                                            const struct cluster_gateway *b))
{
    for (size_t i = 0; i < g->config->n_gateways; i++) {
        if (test(g->self, &g->config->gateways[i]))
            return true;
    }
    return false;
}

/* Keeps errno, and returns -1. */
static int drop(int fd)
{
    int sys = errno;
    if (fd >= 0)
        (void)close(fd);
    errno = sys;
    return -1;
}

/* -1 with EADDRINUSE: another process has the name. */
static int claim(uint16_t port, uint64_t cluster, uint16_t id)
{
    struct sockaddr_un name = {.sun_family = AF_UNIX};
    (void)snprintf(name.sun_path + 1, sizeof name.sun_path - 1, "oneid-gateway/%u/%" PRIx64 "/%u",
                   port, cluster, id);
    int fd = socket(AF_UNIX, SOCK_STREAM | SOCK_CLOEXEC, 0);
    return fd >= 0 && bind(fd, (struct sockaddr *)&name, sizeof name) == 0 ? fd : drop(fd);
}

/* One gateway at a time examines and joins a port. */
static int lock_port(uint16_t port)
{
    int fd = claim(port, 0, 0);
    for (int i = 0; fd < 0 && errno == EADDRINUSE && i < LOCK_TRIES; i++) {
        (void)nanosleep(&(struct timespec){.tv_nsec = LOCK_PAUSE_NS}, NULL);
        fd = claim(port, 0, 0);
    }
    return fd;
}

/* Clusters on one machine may have the same name, but not the same router. */
static uint64_t cluster_of(const struct cluster_config *c)
{
    return hash64_seed(bytes_of_str(c->n_routers ? c->routers[0].listen : ""),
                       hash64(bytes_of_str(c->name)));
}

static bool has_running_partner(const struct gateway *g, uint16_t port)
{
    for (size_t i = 0; i < g->config->n_gateways; i++) {
        const struct cluster_gateway *other = &g->config->gateways[i];
        if (!may_share(g->self, other))
            continue;
        int fd = claim(port, cluster_of(g->config), other->id);
        if (fd < 0 && errno == EADDRINUSE)
            return true;
        (void)drop(fd);
    }
    return false;
}

static int bind_port(struct ip_port at, int is_shared)
{
    struct sockaddr_storage address;
    unsigned size = ip_to_socket(at, &address);
    int fd = ip_socket(at.ip);
    bool ok = fd >= 0 &&
              setsockopt(fd, SOL_SOCKET, SO_REUSEPORT, &is_shared, sizeof is_shared) == 0 &&
              bind(fd, (struct sockaddr *)&address, size) == 0;
    return ok ? fd : drop(fd);
}

static bool is_free(struct ip_port at)
{
    int fd = bind_port(at, false);
    (void)drop(fd);
    return fd >= 0;
}

static int listen_shared(const struct gateway *g, struct ip_port at, int *claim_fd)
{
    int lock = lock_port(at.port), fd = -1;
    if (lock < 0)
        return -1;
    *claim_fd = claim(at.port, cluster_of(g->config), g->self->id);
    if (*claim_fd >= 0 && (has_running_partner(g, at.port) || is_free(at)))
        fd = bind_port(at, true);
    if (fd < 0 || listen(fd, SOMAXCONN) != 0) {
        fd = drop(fd);
        *claim_fd = drop(*claim_fd);
    }
    (void)drop(lock);
    return fd;
}

/* Binds the first of the host's addresses that this machine has. */
enum error_code listener_bind(const struct gateway *g, int *fd, int *claim_fd, struct error *err)
{
    const char *url = address_of(g->self);
    bool is_shared = has_other(g, may_share);
    struct ip_host host;
    struct ip found[IP_LOOKUP_MAX];
    size_t n = ip_split_url(url, &host) ? ip_lookup(&host, found) : 0;
    *claim_fd = -1;
    for (size_t i = 0; i < n; i++) {
        struct ip_port at = {found[i], (uint16_t)strtoul(host.port, NULL, 10)};
        *fd = is_shared ? listen_shared(g, at, claim_fd) : ip_listen(at);
        if (*fd >= 0)
            return ERR_OK;
        if (errno == EADDRINUSE && !is_shared && has_other(g, is_neighbour))
            return error_set_sys(err, ERR_IO, errno,
                                 "cannot listen on %s (to share a port, gateways need the same "
                                 "scheme and identities_in_urls, and no console)",
                                 url);
        if (errno != EADDRNOTAVAIL)
            return error_set_sys(err, ERR_IO, errno, "cannot listen on %s", url);
    }
    return error_set(err, ERR_IO,
                     "cannot listen on %s: this machine has no such address; correct it, or give "
                     "one of this machine as `bind`",
                     url);
}

#include <restore/rehearsal.h>

#include <cluster/generation.h>

#include <netdb.h>
#include <stdio.h>
#include <string.h>
#include <sys/socket.h>
#include <sys/time.h>
#include <unistd.h>

enum error_code rehearsal_check_map(const struct cluster_config *c,
                                    const struct cluster_map *archived, struct error *err)
{
    for (size_t i = 0; i < c->n_nodes && !epoch_is_rehearsal(archived->epoch); i++) {
        for (size_t k = 0; k < archived->n_nodes; k++) {
            if (strcmp(c->nodes[i].listen, archived->nodes[k].listen) == 0)
                return error_set(err, ERR_CONFLICT,
                                 "node %u has the address %s of the backed-up cluster; give a "
                                 "rehearsal a cluster file with other addresses or ports",
                                 c->nodes[i].id, c->nodes[i].listen);
        }
    }
    return ERR_OK;
}

static bool accepts(const struct addrinfo *at)
{
    const struct timeval patience = {.tv_sec = 1};
    int fd = socket(at->ai_family, SOCK_STREAM | SOCK_CLOEXEC, 0);
    if (fd < 0)
        return false;
    (void)setsockopt(fd, SOL_SOCKET, SO_SNDTIMEO, &patience, sizeof patience);
    bool is_open = connect(fd, at->ai_addr, at->ai_addrlen) == 0;
    (void)close(fd);
    return is_open;
}

/* `listen` is "scheme://host:port". */
static bool is_served(const char *listen)
{
    const struct addrinfo hints = {.ai_socktype = SOCK_STREAM};
    struct addrinfo *found;
    char host[MAP_ENDPOINT_MAX];
    const char *start = strstr(listen, "://"), *port = strrchr(listen, ':');
    if (!start || port == start)
        return false;
    start += strlen("://");
    int brackets = *start == '[';
    (void)snprintf(host, sizeof host, "%.*s", (int)(port - start) - 2 * brackets, start + brackets);
    if (getaddrinfo(host, port + 1, &hints, &found) != 0)
        return false;
    bool is_open = false;
    for (const struct addrinfo *at = found; at && !is_open; at = at->ai_next)
        is_open = accepts(at);
    freeaddrinfo(found);
    return is_open;
}

static enum error_code check_silent(const char *kind, unsigned id, const char *listen,
                                    struct error *err)
{
    if (!is_served(listen))
        return ERR_OK;
    return error_set(err, ERR_CONFLICT,
                     "a process listens at %s, the address of %s %u. If it is production's, give "
                     "the rehearsal another address; else stop it",
                     listen, kind, id);
}

enum error_code rehearsal_check_silence(const struct cluster_config *c, struct error *err)
{
    enum error_code rc = ERR_OK;
    for (size_t i = 0; i < c->n_routers && rc == ERR_OK; i++)
        rc = check_silent("router", c->routers[i].id, c->routers[i].listen, err);
    for (size_t i = 0; i < c->n_gateways && rc == ERR_OK; i++)
        rc = check_silent("gateway", c->gateways[i].id, c->gateways[i].listen, err);
    for (size_t i = 0; i < c->n_nodes && rc == ERR_OK; i++)
        rc = check_silent("node", c->nodes[i].id, c->nodes[i].listen, err);
    return rc;
}

#include <http/gateway.h>

#include <stdio.h>

enum { PATH_SIZE = 4096 };

enum error_code gateway_open_client(const struct gateway *g, const struct cluster_router *routers,
                                    size_t n, struct oneid_options o, struct oneid_client **out,
                                    struct error *err)
{
    const struct cluster_config *c = g->config;
    const char *endpoints[CLUSTER_ROUTERS_MAX], *server_keys[CLUSTER_ROUTERS_MAX];
    char names[CLUSTER_ROUTERS_MAX][16], key_file[PATH_SIZE];
    for (size_t i = 0; i < n; i++) {
        const struct cluster_router *router = &routers[(i + g->self->id - 1) % n];
        (void)snprintf(names[i], sizeof names[i], "router-%u", router->id);
        endpoints[i] = router->listen;
        server_keys[i] = names[i];
    }
    o.routers = endpoints;
    o.n_routers = n;
    if (!c->security.plain) {
        (void)snprintf(key_file, sizeof key_file, "%s/gateway-%u.key", c->security.keys,
                       g->self->id);
        o.key_file = key_file;
        o.server_keys = server_keys;
        o.trust_file = c->security.allowed;
    }
    if (oneid_open(&o, out) != ONEID_OK)
        return error_set(err, ERR_CONFIG, "%s", oneid_error_text());
    return ERR_OK;
}

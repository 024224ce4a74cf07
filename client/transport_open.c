#include "transport_internal.h"

#include <net/security.h>

#include <stdlib.h>
#include <unistd.h>

enum { MESSAGE_MEMORY_MAX = 512 << 20 };

static enum error_code open_routers(struct transport *c, const struct oneid_options *o,
                                    struct error *err)
{
    c->routers = calloc(o->n_routers, sizeof *c->routers);
    c->waits = calloc(o->n_routers, sizeof *c->waits);
    if (!c->routers || !c->waits || !steering_init(&c->steering, o->n_routers))
        return error_set(err, ERR_NOMEM, "out of memory");
    for (size_t i = 0; i < o->n_routers; i++) {
        struct router_link *r = &c->routers[c->n_routers];
        r->endpoint = strdup(o->routers[i]);
        if (!r->endpoint)
            return error_set(err, ERR_NOMEM, "out of memory");
        c->n_routers++;
        enum error_code rc = link_open(c->net, r->endpoint, &r->link, err);
        if (rc != ERR_OK)
            return rc;
        c->waits[i].link = r->link;
        c->fd = endpoint_fd(c->waits, i + 1);
    }
    return ERR_OK;
}

/* Every link goes to a router whose key is given. */
static enum error_code secure(struct transport *c, const struct oneid_options *o, struct error *err)
{
    struct key_pair own;
    if (!o->key_file)
        return ERR_OK;
    struct known_server *servers = calloc(o->n_routers, sizeof *servers);
    if (!servers)
        return error_set(err, ERR_NOMEM, "out of memory");
    for (size_t i = 0; i < o->n_routers; i++) {
        servers[i].endpoint = o->routers[i];
        if (o->trust_file)
            servers[i].name = o->server_keys[i];
        else
            servers[i].keys = o->server_keys[i];
    }
    struct security_options s = {
        .own = &own, .allowed = o->trust_file, .servers = servers, .n_servers = o->n_routers};
    enum error_code rc = key_pair_load(o->key_file, &own, err);
    if (rc == ERR_OK)
        rc = net_secure(c->net, &s, err);
    key_pair_wipe(&own);
    free(servers);
    return rc == ERR_OK || rc == ERR_NOMEM ? rc : ERR_USAGE;
}

static enum error_code init(struct transport *c, const struct oneid_options *o, struct error *err)
{
    c->rng = rng_of_seed((uint64_t)clock_mono_us() ^ (uint64_t)getpid() << 32);
    arena_init(&c->message, MESSAGE_MEMORY_MAX);
    if (!flight_init(&c->flight, o->max_in_flight))
        return error_set(err, ERR_NOMEM, "out of memory");
    enum error_code rc = net_open(&c->net, err);
    if (rc == ERR_OK)
        rc = secure(c, o, err);
    return rc == ERR_OK ? open_routers(c, o, err) : rc;
}

enum error_code transport_open(const struct oneid_options *o, transport_cb on_answer,
                               struct transport **out, struct error *err)
{
    struct transport *c = malloc(sizeof *c);
    if (!c)
        return error_set(err, ERR_NOMEM, "out of memory");
    *c = (struct transport){.retry_ms = o->retry_ms,
                            .batch_bytes = BATCH_BYTES,
                            .wake_ms = NEVER_MS,
                            .on_answer = on_answer,
                            .log = o->log,
                            .log_ctx = o->log_ctx};
    enum error_code rc = init(c, o, err);
    if (rc == ERR_OK)
        *out = c;
    else
        transport_close(c);
    return rc;
}

void transport_close(struct transport *c)
{
    if (!c)
        return;
    for (size_t i = 0; i < c->n_routers; i++) {
        link_close(c->routers[i].link);
        free(c->routers[i].endpoint);
    }
    net_close(c->net);
    flight_free(&c->flight);
    steering_close(&c->steering);
    arena_close(&c->message);
    free(c->routers);
    free(c->waits);
    free(c);
}

bool transport_is_inherited(const struct transport *c)
{
    return link_is_inherited(c->routers[0].link);
}

/* The parts of a request, for handlers. */
#include "shell.h"

#include <base/arena_must.h>
#include <stdlib.h>
#include <strings.h>

const struct gateway *exchange_gateway(const struct exchange *x)
{
    return x->server->gateway;
}

void *exchange_module(const struct exchange *x, const struct module *m)
{
    for (size_t i = 0; i < x->server->service->n_modules; i++) {
        if (x->server->service->modules[i] == m)
            return x->server->states[i];
    }
    abort(); /* gateway/routes.c lacks the module */
}

bool exchange_has_final_slash(const struct exchange *x)
{
    return x->has_final_slash;
}

const struct route *exchange_route(const struct exchange *x)
{
    return x->route;
}

struct arena *exchange_arena(struct exchange *x)
{
    return &x->arena;
}

void *exchange_alloc(struct exchange *x, size_t size)
{
    return arena_must_zero(&x->arena, size);
}

const char *exchange_keep(struct exchange *x, struct bytes text)
{
    return text.len > 0 ? memcpy(exchange_alloc(x, text.len + 1), text.data, text.len) : "";
}

static const char *find(const struct pairs *p, const char *name,
                        int (*compare)(const char *, const char *))
{
    for (size_t i = 0; i < p->n; i++) {
        if (compare(p->items[i].name, name) == 0)
            return p->items[i].value;
    }
    return NULL;
}

const char *exchange_param(const struct exchange *x, const char *name)
{
    return find(&x->params, name, strcmp);
}

const char *exchange_query(const struct exchange *x, const char *name)
{
    return find(&x->query, name, strcmp);
}

const char *exchange_query_name(const struct exchange *x, size_t i)
{
    return i < x->query.n ? x->query.items[i].name : NULL;
}

const char *exchange_header(const struct exchange *x, const char *name)
{
    return find(&x->headers, name, strcasecmp);
}

const char *exchange_raw_query(const struct exchange *x)
{
    return x->raw_query;
}

struct bytes exchange_body(const struct exchange *x)
{
    return x->body.data ? buf_bytes(&x->body) : bytes_of_str("");
}

const char *exchange_scheme(const struct exchange *x)
{
    return x->server->limits->certificate ? "https" : "http";
}

const struct cluster_source *exchange_source(const struct exchange *x)
{
    return x->source ? &x->source->config : NULL;
}

const struct source_limits *exchange_limits(const struct exchange *x)
{
    return &x->source->terms.limits;
}

const struct oneid_relay *exchange_relay(const struct exchange *x)
{
    return &x->source->relay;
}

struct oneid_client *exchange_client(const struct exchange *x)
{
    return oneid_relay(x->server->gateway->client, &x->source->relay);
}

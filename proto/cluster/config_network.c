/* The keys `transport`, `bind`, `cluster_network`, `client_transport` and `client_network`. */
#include "config_internal.h"

#include <cluster/listen.h>

#include <stdio.h>
#include <string.h>

enum { TEXT_MAX = 64 };

static enum cluster_transport read_transport(struct config_node n, enum cluster_transport fallback)
{
    static const char *const WORDS[] = {
        [TRANSPORT_LIBZMQ] = "libzmq", [TRANSPORT_BUILTIN] = "builtin"};
    return (enum cluster_transport)config_choice(n, WORDS, 2, fallback);
}

void config_read_transport(struct config_node n, struct cluster_config *c)
{
    c->transport = read_transport(n, TRANSPORT_LIBZMQ);
}

const char *config_read_bind(struct config_node n, const char *listen)
{
    char shown[CONFIG_SHOW_MAX];
    struct ip_host own, advertised;
    const char *s = config_exists(n) ? config_text(n, IP_HOST_SIZE) : "";
    if (s[0] == '\0' || !ip_split_url(listen, &advertised) || !advertised.port)
        return NULL;
    /* A resolver would take a number, such as a bare port, for an address. */
    if (!ip_split(s, &own) || (own.port && !listen_is_port(own.port)) ||
        (own.name[0] && own.name[strspn(own.name, "0123456789.")] == '\0')) {
        config_fail(n,
                    "expected \"address\" or \"address:port\", such as \"0.0.0.0\" or "
                    "\"[::]:7101\", found %s",
                    config_show(n, shown));
        return NULL;
    }
    size_t size = strlen(s) + sizeof "tcp://:" + strlen(advertised.port);
    char *endpoint = config_doc_alloc(n.doc, size, 1);
    if (endpoint)
        (void)snprintf(endpoint, size, "tcp://%s%s%s", s, own.port ? "" : ":",
                       own.port ? "" : advertised.port);
    return endpoint;
}

/* A node outside the list would be refused by all others. With `bind`, its connections may come
 * from another address than `listen`. */
static void check_node(struct config_node n, const struct cluster_config *c,
                       const struct cluster_node *node)
{
    char host[IP_TEXT_SIZE];
    struct ip self;
    if (node->bind || !listen_source(node->listen, &self) ||
        subnets_contain(c->subnets, c->n_subnets, self))
        return;
    ip_format(self, host);
    config_fail(n, "expected the subnets of all nodes and routers, but none holds node %u (%s)",
                node->id, host);
}

struct subnet *config_read_subnets(struct config_node n, size_t *n_out)
{
    char shown[CONFIG_SHOW_MAX];
    if (!config_list(n, "subnet", 1, CLUSTER_SUBNETS_MAX))
        return NULL;
    struct subnet *list = config_doc_alloc(n.doc, config_count(n), sizeof *list);
    for (size_t i = 0; list && i < config_count(n); i++) {
        struct config_node item = config_item(n, i);
        if (!subnet_parse(config_text(item, TEXT_MAX), &list[(*n_out)++]))
            config_fail(item,
                        "expected a subnet such as \"10.0.0.0/24\" or \"fd00::/64\", found %s",
                        config_show(item, shown));
    }
    return list;
}

void config_read_cluster_network(struct config_node n, struct cluster_config *c)
{
    c->subnets = config_read_subnets(n, &c->n_subnets);
    for (size_t i = 0; c->subnets && i < c->n_nodes && config_doc_ok(n.doc); i++)
        check_node(n, c, &c->nodes[i]);
}

void config_read_client_port(struct config_node item, struct cluster_router *router)
{
    struct config_node transport = config_get(item, "client_transport");
    struct config_node network = config_get(item, "client_network");
    const char *bound = router->bind ? router->bind : router->listen;
    router->is_on_libzmq = read_transport(transport, TRANSPORT_BUILTIN) == TRANSPORT_LIBZMQ;
    router->subnets = config_read_subnets(network, &router->n_subnets);
    if (!router->is_on_libzmq || !config_doc_ok(item.doc))
        return;
    if (router->node)
        config_fail(transport, "expected builtin inside a node: with libzmq, a client could fill "
                               "the node's memory; or remove the router's key `node`");
    else if (!config_exists(network) && !listen_is_loopback(bound))
        config_fail(transport,
                    "libzmq beyond loopback needs client_network: list the subnets of all "
                    "gateways, feeds, tools and other clients, such as [10.0.0.0/24]");
}

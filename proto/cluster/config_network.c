/* The keys `transport` and `cluster_network`. */
#include "config_internal.h"

#include <cluster/listen.h>

#include <stdio.h>
#include <string.h>

enum { TEXT_MAX = 64 };

void config_read_transport(struct config_node n, struct cluster_config *c)
{
    static const char *const WORDS[] = {
        [TRANSPORT_LIBZMQ] = "libzmq", [TRANSPORT_BUILTIN] = "builtin"};
    c->transport = (enum cluster_transport)config_choice(n, WORDS, 2, TRANSPORT_LIBZMQ);
}

/* A node outside the list would be refused by all others. Host names are not looked up here, and
 * the source address of a loopback connection is not the one that its process listens at. */
static void check_node(struct config_node n, const struct cluster_config *c,
                       const struct cluster_node *node)
{
    char host[TEXT_MAX];
    struct subnet self;
    const char *from = node->listen + strlen("tcp://");
    (void)snprintf(host, sizeof host, "%.*s", (int)strcspn(from, ":"), from);
    if (subnet_parse(listen_is_loopback(node->listen) ? "127.0.0.1" : host, &self) &&
        !subnets_contain(c->subnets, c->n_subnets, self.address))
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
            config_fail(item, "expected an IPv4 subnet such as \"10.0.0.0/24\", found %s",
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

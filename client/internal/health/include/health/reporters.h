/* The routers and nodes that have reported their setup, as one list. */
#ifndef HEALTH_REPORTERS_H
#define HEALTH_REPORTERS_H

#include <health/cluster_status.h>

struct reporter {
    uint16_t node, router; /* one is set; router: index + 1 */
    char name[24];         /* "node 2", "router 1" */
    const char *endpoint;  /* "": not known */
    const struct oneid_setup *setup;
};

/* Borrows from the cluster status. */
struct reporters {
    struct reporter list[CLUSTER_ROUTERS_MAX + CLUSTER_NODES_MAX];
    size_t n;
};

/* Some of them, for a text: "router 1, node 2, node 3, node 4 and 5 more". Zeroed: none. */
struct roll {
    char text[128];
    size_t n, named_len;
};

void reporters_list(const struct cluster_status *v, struct reporters *out);
/* A process prefers the address in its file to that in the map. "": not known. */
const char *reporters_endpoint(const struct cluster_status *v, uint16_t node);
const char *reporters_in_file(const struct cluster_config *c, uint16_t node, const char *otherwise);
void roll_add(struct roll *r, const char *name);
/* The process's trouble with this node. NULL: none. `s` may be NULL. */
const struct oneid_link *setup_link(const struct oneid_setup *s, uint16_t node);
/* Why a node of `status` gave none, as words after its name. NULL: it just does not answer. */
const char *reporters_why_silent(const struct oneid_reports *status, const struct oneid_node *n);

#endif

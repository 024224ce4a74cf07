/* A few nodes, to be named in a text. */
#ifndef HEALTH_NODE_SET_H
#define HEALTH_NODE_SET_H

#include <cluster/config.h>

/* Zeroed: empty. */
struct node_set {
    uint16_t nodes[CLUSTER_NODES_MAX];
    size_t n;
};

struct node_names {
    char text[80];
};

void node_set_add(struct node_set *s, uint16_t node);
bool node_set_has(const struct node_set *s, uint16_t node);
/* "node 2", "nodes 2, 3", or "nodes 1, 2, 3, 4, 5, 6 and 2 more" */
struct node_names node_set_names(const struct node_set *s);

#endif

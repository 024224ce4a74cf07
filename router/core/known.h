/* Looks up nodes and replicas in the cluster file and the map. Pure functions. */
#ifndef ROUTE_KNOWN_H
#define ROUTE_KNOWN_H

#include <cluster/map.h>

/* A node that there is a link to. */
struct known_node {
    node_id id;
    /* Borrowed from the file, where that names the node (so that an address can be changed there),
     * else from the map. */
    const char *listen;
};
struct known_nodes {
    struct known_node nodes[CLUSTER_NODES_MAX];
    size_t n;
    size_t n_left_out; /* nodes of the file alone that did not fit */
};

/* Lists the map's nodes (NULL: no map yet), then those that only the file has: not added yet, or
 * removed. */
void known_nodes_list(const struct cluster_config *c, const struct cluster_map *m,
                      struct known_nodes *out);

/* The node's index among the shard's present and future holders; -1: it is none. */
int known_holder(const struct map_shard *s, node_id node);
/* The first guess for the shard's leader: a replica that certainly exists. */
uint8_t known_first(const struct map_shard *s);
/* True: that holder has the shard and keeps it, so it may serve stale reads. */
bool known_may_say(const struct map_shard *s, size_t at);

#endif

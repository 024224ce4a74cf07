/* The nodes that the cluster file and the map name, and the state of the links to them. */
#ifndef ROUTE_NODES_H
#define ROUTE_NODES_H

#include "turn.h"

#include <cluster/map.h>
#include <proto/envelope.h>

enum { AWAY_MS = 500 }; /* a node that owes an answer for this long gets no stale reads */

struct linked_node {
    node_id id;
    char *listen;     /* where the link goes; owned */
    bool is_up;       /* the link has a connection */
    bool is_outdated; /* its last message was from before the cluster's restore */
    msec_t full_ms;   /* when it last said that its disk is full; 0: it has room */
    msec_t silent_ms; /* since when it owes an answer; 0: it owes none */
};

struct nodes {
    struct turn *turn;
    struct linked_node all[CLUSTER_NODES_MAX]; /* by rising id */
    size_t n;
};

/* Opens links to the nodes of the cluster file. */
enum error_code nodes_init(struct nodes *ns, struct turn *turn, struct error *err);
void nodes_close(struct nodes *ns);
/* Opens and closes links, so that they go to the nodes of the file and of this map. */
void nodes_follow(struct nodes *ns, const struct cluster_map *map);
/* NULL: the node is unknown. */
struct linked_node *nodes_find(struct nodes *ns, node_id id);
/* As the port send_node; false for an unknown node, too. */
bool nodes_send(struct nodes *ns, node_id id, struct bytes message);
bool nodes_send_empty(struct nodes *ns, node_id id, const struct envelope *e);
/* True if the node is unknown, has no connection, or has been silent for AWAY_MS. */
bool nodes_is_away(struct nodes *ns, node_id id);

#endif

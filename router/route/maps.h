/* The cluster map: asks nodes for it, checks it, and lets shards and links follow it. */
#ifndef ROUTE_MAPS_H
#define ROUTE_MAPS_H

#include "shards.h"

/* Set the pointers and zero the rest to start. */
struct maps {
    struct turn *turn;
    struct nodes *nodes;
    struct shards *shards;
    bool has_map;         /* false also while nodes disagree; `map` stays usable then */
    bool are_links_old;   /* they follow the map at the next tick */
    msec_t since_ms;      /* when has_map became true */
    msec_t asked_ms;      /* the last request to all nodes; 0: none */
    msec_t refused_until; /* no map is taken before */
    struct buf encoded;   /* `map` on the wire */
    struct cluster_map map;
};

void maps_close(struct maps *m);
/* Asks a node for its map and for all later ones. */
void maps_subscribe(struct maps *m, node_id node);
/* The same for all nodes, at a limited rate. */
void maps_refresh(struct maps *m);
/* An encoded map that a node sent; `node` 0: the leader of shard 0. */
void maps_take(struct maps *m, node_id node, struct bytes body);
void maps_tick(struct maps *m);
msec_t maps_wake_ms(const struct maps *m);

#endif

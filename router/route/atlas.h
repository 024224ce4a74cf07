/* The cluster map: asks nodes for it, checks it, and lets shards and links follow it. */
#ifndef ROUTE_ATLAS_H
#define ROUTE_ATLAS_H

#include "shards.h"

/* Set the pointers and zero the rest to start. */
struct atlas {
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

void atlas_close(struct atlas *a);
/* Asks a node for its map and for all later ones. */
void atlas_subscribe(struct atlas *a, node_id node);
/* The same for all nodes, at a limited rate. */
void atlas_refresh(struct atlas *a);
/* An encoded map that a node sent; `node` 0: the leader of shard 0. */
void atlas_take(struct atlas *a, node_id node, struct bytes body);
void atlas_tick(struct atlas *a);
msec_t atlas_wake_ms(const struct atlas *a);

#endif

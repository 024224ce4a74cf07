/* The cluster map: asks nodes for it, checks it, and updates shards and links.
 *
 * The *layout* is the assignment of slots to shards. It changes only by splits, so `map.n_shards`
 * identifies it. */
#ifndef ROUTE_MAP_CACHE_H
#define ROUTE_MAP_CACHE_H

#include "shards.h"

/* Every node sends each new map to its subscribers, so a large cluster has only so many asked. */
enum { MAP_SOURCES = 16 };

/* Set the pointers and zero the rest to start. */
struct map_cache {
    struct turn *turn;
    struct nodes *nodes;
    struct shards *shards;
    void (*on_layout)(void *ctx); /* it has changed, and `shards` follows it already */
    void *layout_ctx;
    bool has_map;              /* false also while nodes disagree; `map` stays usable then */
    bool are_links_old;        /* they follow the map at the next tick */
    msec_t since_ms;           /* when has_map became true */
    msec_t asked_ms;           /* the last refresh; 0: none */
    size_t first_source;       /* among the nodes, counted from one that the router's seed picks */
    msec_t refused_until;      /* no map is taken before */
    uint32_t later_generation; /* see router_later_generation */
    char refusal[256];         /* of the last refused map, with its node */
    uint64_t forked;           /* the last split whose fork only its parent has told; 0: none */
    struct buf encoded;        /* the map as a node gave it */
    uint64_t digest;           /* of that map */
    struct cluster_map map;    /* that map, with the fork of `forked` */
};

void map_cache_close(struct map_cache *a);
void map_cache_on_link_up(struct map_cache *a, node_id node);
/* Asks nodes for their map and for all later ones, at a limited rate. */
void map_cache_refresh(struct map_cache *a);
/* An encoded map that a node sent; `node` 0: the leader of shard 0. */
void map_cache_take(struct map_cache *a, node_id node, struct bytes body);
/* A shard has refused a slot or a range. `forked` is as in struct shards_hooks. */
void map_cache_doubt(struct map_cache *a, uint64_t forked);
/* Of the map; without one, the earliest that it would take. */
uint32_t map_cache_generation(const struct map_cache *a);
/* Does a restore lie between the router and this epoch? False for 0. */
bool map_cache_is_foreign(const struct map_cache *a, uint64_t epoch);
/* Notes the epoch of a node's message. */
void map_cache_hear(struct map_cache *a, struct linked_node *node, uint64_t epoch);
void map_cache_tick(struct map_cache *a);
msec_t map_cache_wake_ms(const struct map_cache *a);

#endif

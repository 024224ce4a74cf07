/* Each router's status, with the node statuses that it collected. */
#ifndef HEALTH_CLUSTER_STATUS_H
#define HEALTH_CLUSTER_STATUS_H

#include <base/bytes.h>
#include <cluster/config.h>
#include <net/trust.h>
#include <oneid/admin.h>
#include <oneid/automations.h>

/* Of oneid_status, oneid_nodes, oneid_stats, oneid_bookmarks and oneid_automations. */
enum router_result {
    ROUTER_STATUS,
    ROUTER_MAP,
    ROUTER_STATS,
    ROUTER_BOOKMARKS,
    ROUTER_AUTOMATIONS,
    ROUTER_WEBHOOKS,  /* of the directory; only admins and gateways get them */
    ROUTER_SCHEMAS,   /* the history; asked for only if router_state_has_other_schema */
    ROUTER_CAMPAIGNS, /* the last page of the paused ones; see router_state_ask_campaigns */
    ROUTER_RESULTS
};

struct router_state {
    const char *endpoint;
    bool answers;
    bool is_denied;                               /* it does not answer because of keys */
    bool serves;                                  /* `stats` has all shards */
    char text[200];                               /* when it does not answer */
    int64_t asked_ms, heard_ms;                   /* this machine's wall clock */
    const struct oneid_reports *status;           /* NULL: it does not answer */
    const struct oneid_figures *stats;            /* NULL: not asked for, or no answer */
    const struct oneid_map *map;                  /* NULL: no answer */
    const struct oneid_bookmarks *bookmarks;      /* NULL: not asked for, or no answer */
    const struct oneid_automations *automations;  /* likewise */
    struct oneid_result *results[ROUTER_RESULTS]; /* own the five above */
    bool has_asked_campaigns;
    struct buf paused_campaigns; /* by no person, of the earlier pages; a NUL ends each name */
};

struct cluster_status {
    struct cluster_config *config; /* NULL: --router was given */
    struct trust_list *allowed;    /* the list of that file; NULL: none */
    struct router_state routers[CLUSTER_ROUTERS_MAX];
    size_t n_routers, n_answers;
    bool is_of_gateway; /* a gateway has asked, not oneidctl */
    bool skips_feeds;   /* they are meant to be stopped */
};

/* Fills the rest of `r` from its results. Only that of the status must be there. */
void router_state_read(struct router_state *r);
/* Does it serve, with another schema than that of the file? `file` may be NULL. */
bool router_state_has_other_schema(const struct router_state *r, const struct cluster_config *file);
/* Frees the results, the cluster file and the list of keys. */
void cluster_status_close(struct cluster_status *v);

/* The node's latest status from any router; NULL if no router reached it. */
const struct oneid_node *cluster_status_node(const struct cluster_status *v, uint16_t node);
/* The same, or else the report of a node that runs but is still forming. */
const struct oneid_node *cluster_status_heard(const struct cluster_status *v, uint16_t node);
/* The node in the newest map; NULL: there is no map, or it does not have the node. */
const struct oneid_map_node *cluster_status_place(const struct cluster_status *v, uint16_t node);
/* True if the node is drained and empty, so that it may be stopped. */
bool cluster_status_is_idle(const struct cluster_status *v, uint16_t node);
/* The newest task that has removed the node, or is removing it; NULL: the map has none. */
const struct oneid_task *cluster_status_removal(const struct cluster_status *v, uint16_t node);
/* Why a router that answers serves nothing; NULL: it serves, or does not answer. */
const char *router_state_waits(const struct router_state *r);
/* The replica that leads by the newest term, and its node; NULL: none does. */
const struct oneid_replica *cluster_status_leader(const struct cluster_status *v, uint16_t shard,
                                                  uint16_t *node);
/* The newest cluster map of any router; NULL if there is none. */
const struct oneid_map *cluster_status_map(const struct cluster_status *v);
/* One router's list of nodes, if possible that of a map; NULL if no router answers. */
const struct oneid_reports *cluster_status_any(const struct cluster_status *v);
const struct oneid_replica *cluster_status_replica(const struct oneid_node *n, uint16_t shard);
/* The copy that is on its way to the node's replica. `n` may be NULL, as above. */
const struct oneid_fetch *cluster_status_fetch(const struct oneid_node *n, uint16_t shard);
/* The number of shards that have slots: by the map, else by the nodes and the cluster file. */
size_t cluster_status_shards(const struct cluster_status *v);
/* True if the map has not given this group slots: it is the child of a split, or was. */
bool cluster_status_is_child(const struct cluster_status *v, uint16_t shard);

/* The call for the next page of ROUTER_CAMPAIGNS, whose result it takes. NULL: none is left. */
struct oneid_call *router_state_ask_campaigns(struct router_state *r, struct oneid_client *c,
                                              uint32_t deadline_ms);

#endif

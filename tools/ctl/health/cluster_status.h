/* Each router's status, with the node statuses that it collected. */
#ifndef CTL_CLUSTER_STATUS_H
#define CTL_CLUSTER_STATUS_H

#include "options.h"

#include <cluster/config.h>
#include <oneid/admin.h>
#include <oneid/segments.h>

struct router_state {
    const char *endpoint;
    bool answers;
    bool serves;                             /* `stats` has all shards */
    char text[200];                          /* when it does not answer */
    int64_t asked_ms, heard_ms;              /* this machine's wall clock */
    const struct oneid_reports *status;      /* NULL: it does not answer */
    const struct oneid_figures *stats;       /* NULL: not asked for, or no answer */
    const struct oneid_map *map;             /* NULL: no answer */
    const struct oneid_bookmarks *bookmarks; /* NULL: not asked for, or no answer */
    struct oneid_result *results[4];         /* own the four above */
};

struct cluster_status {
    struct cluster_config *config; /* NULL: --router was given */
    struct router_state routers[CLUSTER_ROUTERS_MAX];
    size_t n_routers, n_answers;
};

/* Asks each router in turn; with `stats` also for each shard's stats. EXIT_PROBLEM: the cluster
 * file or the keys are unusable, and that was reported. */
int cluster_status_open(struct cluster_status *v, const struct options *o, bool stats);
void cluster_status_close(struct cluster_status *v);

/* The node's latest status from any router; NULL if no router reached it. */
const struct oneid_node *cluster_status_node(const struct cluster_status *v, uint16_t node);
/* The replica that leads by the newest term, and its node; NULL: none does. */
const struct oneid_replica *cluster_status_leader(const struct cluster_status *v, uint16_t shard,
                                                  uint16_t *node);
/* The newest cluster map of any router; NULL if there is none. */
const struct oneid_map *cluster_status_map(const struct cluster_status *v);
/* One router's list of nodes; NULL if no router answers. */
const struct oneid_reports *cluster_status_any(const struct cluster_status *v);
const struct oneid_replica *cluster_status_replica(const struct oneid_node *n, uint16_t shard);

#endif

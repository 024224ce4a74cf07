/* Asks the cluster for all that a plan depends on. */
#ifndef CTL_SURVEY_H
#define CTL_SURVEY_H

#include "session.h"

#include <health/cluster_status.h>
#include <planner/planner.h>

/* Large. Zero-initialised is ready. */
struct survey {
    struct cluster_status status; /* the caller opens it */
    struct oneid_result *result;  /* owns `map` */
    const struct oneid_map *map;
    struct cluster_map wanted; /* of `map`: the nodes, the slots and the wanted replicas */
    struct planner_cluster cluster;
};

/* Takes a result with a map, and fills the rest. EXIT_PROBLEM: it has failed, which was reported.
 */
int survey_read(struct survey *v, struct oneid_result *map);
/* Adds a node that is about to join. False: the cluster has too many. */
bool survey_add_node(struct survey *v, uint16_t node);
/* Measures the shards' rates, which takes a second. */
void survey_measure(struct survey *v, struct session *s);
/* The report of the shard's leader, or else of any replica; NULL: none answers. */
const struct oneid_replica *survey_replica(const struct survey *v, uint16_t shard);
void survey_close(struct survey *v);

#endif

/* Fills a cluster status by asking the routers. */
#ifndef CTL_PROBE_H
#define CTL_PROBE_H

#include "options.h"

#include <health/cluster_status.h>

/* Asks all routers at once; with `stats` also for each shard's stats. EXIT_PROBLEM: the cluster
 * file or the keys are unusable, and that was reported. */
int cluster_status_open(struct cluster_status *v, const struct options *o, bool stats);
/* The same with stats, and within about this time for all requests. */
int cluster_status_open_within(struct cluster_status *v, const struct options *o,
                               uint32_t limit_ms);

#endif

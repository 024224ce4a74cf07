/* Compares the catalogue versions that shards report with the router's. Fetches a newer catalogue,
 * and sends it to shards that stay behind: a router may have died while it synced a change. */
#ifndef ROUTE_CATALOGUE_SYNC_H
#define ROUTE_CATALOGUE_SYNC_H

#include "gathers.h"

/* Set the pointer and zero the rest to start. */
struct catalogue_sync {
    struct gathers *gathers;
    uint64_t versions[CLUSTER_SHARDS_MAX]; /* 0: unknown */
    unsigned behind[CLUSTER_SHARDS_MAX];   /* reports in a row that were behind */
    struct ref task;                       /* the last fetch or sync; one runs at a time */
};

/* A sweep or a refused event has shown the shard's version. */
void catalogue_sync_note(struct catalogue_sync *c, shard_id shard, uint64_t version);
/* Was the shard behind in its last report? */
bool catalogue_sync_is_behind(const struct catalogue_sync *c, shard_id shard);

#endif

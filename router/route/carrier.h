/* Compares the catalogue versions that shards report with the router's. Fetches a newer catalogue,
 * and carries it to shards that stay behind: a router may have died while it carried a change. */
#ifndef ROUTE_CARRIER_H
#define ROUTE_CARRIER_H

#include "gathers.h"

struct carrier {
    struct gathers *gathers;
    uint64_t *versions; /* by shard; 0: unknown */
    unsigned *behind;   /* by shard: reports in a row that were behind */
    struct ref task;    /* the last one that fetched or carried; one runs at a time */
};

/* False: no memory. */
bool carrier_init(struct carrier *c, struct gathers *gathers);
void carrier_close(struct carrier *c);
/* A sweep or a refused event has shown the shard's version. */
void carrier_note(struct carrier *c, shard_id shard, uint64_t version);
/* Was the shard behind in its last report? */
bool carrier_is_behind(const struct carrier *c, shard_id shard);

#endif

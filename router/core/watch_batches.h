/* Tasks that read the transitions of watches: runs watch/watch_batch.h. */
#ifndef ROUTE_WATCH_BATCHES_H
#define ROUTE_WATCH_BATCHES_H

#include "catalogue_sync.h"
#include "map_cache.h"
#include "tasks.h"

#include <watch/watch_batch.h>

struct watch_batches {
    struct turn *turn;
    struct tasks *tasks;
    struct shards *shards;
    struct map_cache *map_cache;
    const struct schemas *schemas;
    struct catalogue_sync *catalogue_sync;
    struct watch_batch_effects effects; /* of one step */
};

extern const struct task_kind WATCH_BATCHES_KIND;

void watch_batches_close(struct watch_batches *f);

#endif

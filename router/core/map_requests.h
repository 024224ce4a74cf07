/* Tasks that read or change the cluster map: runs admin/map_request.h. */
#ifndef ROUTE_MAP_REQUESTS_H
#define ROUTE_MAP_REQUESTS_H

#include "map_cache.h"
#include "tasks.h"

struct map_requests {
    struct turn *turn;
    struct tasks *tasks;
    struct shards *shards;
    struct map_cache *map_cache;
};

extern const struct task_kind MAP_REQUESTS_KIND;

#endif

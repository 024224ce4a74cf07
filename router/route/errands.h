/* Tasks that read or change the cluster map: runs gather/errand.h. */
#ifndef ROUTE_ERRANDS_H
#define ROUTE_ERRANDS_H

#include "atlas.h"
#include "tasks.h"

struct errands {
    struct turn *turn;
    struct tasks *tasks;
    struct shards *shards;
    struct atlas *atlas;
};

extern const struct task_kind ERRANDS_KIND;

#endif

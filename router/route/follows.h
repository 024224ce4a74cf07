/* Tasks that read the events of watched segments: runs follow/follow.h. */
#ifndef ROUTE_FOLLOWS_H
#define ROUTE_FOLLOWS_H

#include "atlas.h"
#include "tasks.h"

#include <follow/follow.h>

struct follows {
    struct turn *turn;
    struct tasks *tasks;
    struct shards *shards;
    struct atlas *atlas;
    struct follow_effects effects; /* of one step */
};

extern const struct task_kind FOLLOWS_KIND;

void follows_close(struct follows *f);

#endif

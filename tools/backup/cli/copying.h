/* The progress line of a shard's copy, for run and salvage. */
#ifndef BACKUP_COPYING_H
#define BACKUP_COPYING_H

#include "options.h"

#include <follow/copy.h>

#include <stdio.h>

static inline void copying_show(const struct cluster_map *map, shard_id shard,
                                const struct copy_progress *p)
{
    char what[64];
    uint64_t size = p->size, fetched = p->fetched;
    bool is_fetched = size > 0 && fetched >= size;
    (void)snprintf(what, sizeof what, "%s copy %u of %u", is_fetched ? "storing" : "fetching",
                   shard + 1, shard < map->n_shards ? map->n_shards : shard + 1);
    progress_show(what, is_fetched ? p->stored : fetched, size);
}

#endif

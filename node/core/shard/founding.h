/* Who begins a shard's log. `since` is that of this node's replica in the map. */
#ifndef SHARD_FOUNDING_H
#define SHARD_FOUNDING_H

#include "group.h"

/* Nobody else can begin this shard's log, also if a later map has begun to move it. */
bool founding_is_sole_first_replica(const struct group *g, uint32_t since);
/* The first entry of a new cluster's shard names the founders as voters. A split's child has one
 * founder. Any other replica appends nothing. */
void founding_put_first_entry(const struct group *g, uint32_t since, struct buf *out);

#endif

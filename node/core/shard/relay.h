/* The messages between the child of a split and its parent, on any two nodes or on one. They may
 * get lost, so the child repeats its requests. */
#ifndef SHARD_RELAY_H
#define SHARD_RELAY_H

#include "group.h"

#include <oneid/v1/cluster.pb-c.h>

enum {
    RELAY_BYTES = 256 << 10
}; /* of entries in one answer; the one that reaches this is the last */

/* The split under way, if the shard is its parent or its child; else NULL. */
const struct map_step *relay_split(const struct group *g);
/* Sets `r->split`, and sends it to the other side of the split under way. */
void relay_send(struct group *g, node_id to, Oneid__V1__Relay *r);
/* Lives in the turn's scratch. NULL: it is malformed, or not about the split under way. */
const Oneid__V1__Relay *relay_read(struct group *g, const struct mail *m);

#endif

/* What nodes tell each other every second (MESSAGE_HELLO and its answer): who they are, how new
 * their cluster map is, what their clock says, and which shards that move are as the map wants. */
#ifndef MEMBERSHIP_GREETING_H
#define MEMBERSHIP_GREETING_H

#include <base/clock.h>
#include <cluster/map.h>

struct greeting_settled {
    shard_id shard;
    uint64_t changed; /* map_shard.changed of the map that its group is as wanted by */
};
struct greeting {
    uint32_t rules;     /* by which its shards apply their logs: profiles/machine.h */
    struct bytes hello; /* members.h */
    uint64_t epoch;     /* of the map; 0: the node has none yet */
    msec_t wall_ms;     /* its clock */
    size_t n_settled;
    struct greeting_settled settled[CLUSTER_SHARDS_MAX];
};

/* Appended. */
void greeting_encode(const struct greeting *g, struct buf *out);
/* `hello` borrows. ERR_MALFORMED. */
enum error_code greeting_decode(struct bytes b, struct greeting *out, struct error *err);

#endif

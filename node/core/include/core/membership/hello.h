/* The message that nodes exchange every second (MESSAGE_HELLO and its reply): the sender's
 * identity, the epoch of its map, its clock, and the moving shards that now match the map. */
#ifndef MEMBERSHIP_HELLO_H
#define MEMBERSHIP_HELLO_H

#include <base/clock.h>
#include <cluster/split.h>

struct hello_settled {
    shard_id shard;
    uint64_t changed; /* map_shard.changed of the map that its group matches */
};
struct hello {
    uint32_t rules;       /* MACHINE_RULES of the sender (profiles/machine.h) */
    struct bytes members; /* members.h */
    uint64_t epoch;       /* of the map; 0: the node has none yet */
    msec_t wall_ms;       /* its clock */
    size_t n_settled;
    struct hello_settled settled[CLUSTER_SHARDS_MAX];
    struct split_end split;                /* if the sender's map lacks it */
    uint64_t tables_oldest, tables_newest; /* versions in its copy of the look-up tables */
};

/* Appended. */
void hello_encode(const struct hello *g, struct buf *out);
/* `members` borrows. Ignores further bytes. ERR_MALFORMED. */
enum error_code hello_decode(struct bytes b, struct hello *out, struct error *err);

#endif

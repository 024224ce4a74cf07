/* Carries the watches of an index over a rebuild, so that their cursors stay valid.
 *
 * The encoding names members by One-ID and nothing else of the index, so it outlives the index's
 * format. For each watch: `bytes` name, u64 log index up to which the journal is complete, u64 and
 * u64 position that it begins after, varint n with n transitions (u64 log index, One-ID, stamp),
 * then the u64 One-IDs of members, ended by 0. */
#ifndef SEGMENT_INDEX_WATCH_KEEP_H
#define SEGMENT_INDEX_WATCH_KEEP_H

#include "core.h"

/* The members that the encoding lists. */
enum kept_members {
    KEEP_AWAY, /* at the end of an entry: evaluation finds all others again */
    KEEP_ALL   /* inside an entry, whose transitions are still to be found */
};

void watch_keep_put(const struct core *c, enum kept_members which, struct buf *out);
/* After the refill, gives the core's new watches their journals and members. It leaves out a
 * journal that ends before the log index `at_least`. */
void watch_keep_take(struct core *c, struct bytes kept, uint64_t at_least);

#endif

/* Carries the watches of an index over a rebuild, so that their cursors stay valid.
 *
 * The encoding names members by One-ID and nothing else of the index, so it outlives the index's
 * format. For each watch: `bytes` name, u64 log index up to which the journal is complete, u64 and
 * u64 position that it begins after, varint n with n transitions (journal_transition_put),
 * then the u64 One-IDs of members, ended by 0. */
#ifndef SEGMENT_INDEX_WATCH_KEEP_H
#define SEGMENT_INDEX_WATCH_KEEP_H

#include "core.h"

/* Between entries. It lists only the members that evaluation cannot find again: those that are
 * away, and all of a watch that has failed. */
void watch_keep_put(const struct core *c, struct buf *out);
/* After the rebuild, gives the core's new watches their journals and members. It leaves out a
 * journal that ends before the log index `at_least`. */
void watch_keep_take(struct core *c, struct bytes kept, uint64_t at_least);

#endif

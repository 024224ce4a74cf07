/* Splits among offline shards (docs/internals/split.md). The map of the `struct offline` has the
 * origin of each child. */
#ifndef OFFLINE_FORKS_H
#define OFFLINE_FORKS_H

#include <offline/offline.h>

/* The id of the split at which the shard forks if this is its next entry; 0: it does not. */
uint64_t offline_find_fork(struct offline *o, shard_id shard, struct bytes entry);
/* Opens the child as it is after that entry, which has the parent's log index `index`. The store
 * has the parent's state before it, and is taken as by offline_open. */
enum error_code offline_open_child(struct offline *o, shard_id child, struct store *store,
                                   uint64_t index, struct bytes entry, struct error *err);

/* Has the split that makes `child` happened in one of these two states? Either may be NULL. */
bool offline_has_forked(const struct cluster_map *map, shard_id child, const struct machine *own,
                        const struct machine *parent);
/* Takes an open shard through the forks that its log lacks, until it has the map's slots. Its state
 * is that of `source`: itself, or an ancestor. It writes no entry, and depends only on the state
 * and the map. ERR_CORRUPT: the state has given some of these slots away. */
enum error_code offline_fit(struct offline *o, shard_id shard, shard_id source, struct error *err);

#endif

/* A cursor's places through splits.
 *
 * The parent's journal has a moved member's transitions up to the fork, and the child's has the
 * later ones. So a child's place waits until the parent's has passed the fork. */
#ifndef WATCH_WATCH_SPLITS_H
#define WATCH_WATCH_SPLITS_H

#include <cluster/map.h>
#include <watch/watch_cursor.h>

/* Gives `to` `n_shards` places in `arena`: those of `from`, and one for each later shard. `map`
 * may be NULL if there is none. ERR_UNAVAILABLE: `from` knows a later split. ERR_TOO_OLD: a fork
 * has ended its listing, or it is of other founding shards. ERR_NOMEM. */
enum error_code watch_splits_grow(const struct watch_cursor *from, const struct cluster_map *map,
                                  size_t n_shards, struct arena *arena, struct watch_cursor *to,
                                  struct error *err);
/* True: the parent may have transitions that come before those at the shard's place. */
bool watch_splits_is_early(const struct watch_cursor *c, const struct cluster_map *map,
                           shard_id shard);

#endif

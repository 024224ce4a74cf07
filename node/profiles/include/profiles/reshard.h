/* Builds the state of a shard from those of a cluster with other shards, for a restore
 * (docs/internals/backup.md). The same sources give the same state and digest on any machine. */
#ifndef PROFILES_RESHARD_H
#define PROFILES_RESHARD_H

#include <profiles/machine.h>

/* `o->store` is empty, and gets the founding range of `o->shard`. `sources` are the shards that
 * have some of these slots, by rising slots. They have one catalogue and nothing in flight, and are
 * only read. The callback of `walk` may checkpoint the new store.
 *
 * ERR_CANCELLED, and the errors of machine_open and store_error. */
enum error_code machine_reshard(const struct machine_options *o, struct machine *const *sources,
                                size_t n, const struct machine_walk *walk, struct error *err);

#endif

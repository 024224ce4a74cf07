/* Deals the rows of replayed shards out to those of another map. */
#ifndef RESTORE_RESHARD_H
#define RESTORE_RESHARD_H

#include <restore/replay.h>

/* `map` is the first of a restored cluster, with even shards. Builds the wanted ones; `from` has
 * all that share slots with them, refounded. `now_ms`: the time of its entries. */
enum error_code reshard_run(struct work *w, const struct replay *from,
                            const struct cluster_map *map, const bool *is_wanted, msec_t now_ms,
                            struct replay **out, struct error *err);

#endif

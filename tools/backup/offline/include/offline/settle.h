/* Finishes offline what routers had begun. A cut looks as if all routers had died; afterwards it
 * looks as if their sweeps had run. Tombstones stay. */
#ifndef OFFLINE_SETTLE_H
#define OFFLINE_SETTLE_H

#include <offline/offline.h>

/* Brings every shard to shard 0's catalogue, and finishes all open merges, frees and erases. It
 * ends on any input, and writes nothing if all is settled.
 *
 * ERR_CONFLICT: the shards are no cut. One is not open, or has a later catalogue than shard 0, or
 * a merge cannot finish. All else is settled then. Other errors as offline_error. */
enum error_code offline_settle(struct offline *o, struct error *err);

#endif

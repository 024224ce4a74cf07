/* The version of the look-up tables that a replica reads (docs/internals/tables.md).
 *
 * The leader logs a newer one once it and a majority of the voters have it on their disks. Each
 * replica tells the board which versions the node's copy must keep for it. */
#ifndef SHARD_TABLES_H
#define SHARD_TABLES_H

#include "checkpoint.h"
#include "writes.h"

/* Zero it, and set the first two. Times are monotonic. */
struct shard_tables {
    struct writes *writes;
    struct checkpoint *checkpoint;
    uint64_t version;      /* of the state, as it was seen last */
    msec_t behind_ms;      /* since when the node knows of a newer one; 0: it does not */
    msec_t again_ms;       /* no proposal before then */
    uint64_t saving;       /* a version that the next checkpoints will have, ... */
    uint64_t saving_index; /* ... once they reach this log index */
};

/* With each state that has been opened or installed. */
void shard_tables_begin(struct shard_tables *k, const struct state *s);
void shard_tables_step(struct shard_tables *k, const struct state *s);

#endif

/* Decides how many shards of a node fold at once. One always may. Further ones need a thread, free
 * disk for their new bases, and memory for their new row tables. The caller locks. */
#ifndef TURN_FOLDS_H
#define TURN_FOLDS_H

#include <stdbool.h>
#include <stdint.h>

struct folds_need {
    uint64_t disk_bytes, table_bytes;
};

/* Zero-initialised: none runs. */
struct folds {
    unsigned n;
    struct folds_need taken; /* by those that run */
    struct folds_need room;  /* as the shell has found it since the first of them began; or zero */
    bool is_closed;          /* a shard waits to fold alone, so no further one begins */
};

/* The most folds, and the most checkpoints, that a node with so many loops writes at once. */
unsigned folds_at_once(unsigned n_loops);
/* False: the shard must ask again later. */
bool folds_begin(struct folds *f, unsigned n_loops, struct folds_need need);
void folds_end(struct folds *f, struct folds_need need);

#endif

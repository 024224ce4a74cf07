/* Decides when a replica folds its runs into the next base, and frees the files that this replaces.
 * A fold waits for its turn (turn/folds.h), and runs in steps while checkpoints go on.
 *
 *   IDLE ─▶ WRITING ─▶ WRITTEN ─▶ IDLE */
#ifndef SHARD_FOLD_H
#define SHARD_FOLD_H

#include "checkpoint.h"

enum fold_phase { FOLD_IDLE, FOLD_WRITING, FOLD_WRITTEN };

/* Zero it, and set `checkpoint`. Times are monotonic. */
struct fold {
    struct checkpoint *checkpoint;
    enum fold_phase phase;
    struct folds_need need; /* WRITING: as the board has counted it */
    /* Numbers of checkpoints, up to which: */
    uint64_t wanted;  /* a fold was asked for */
    uint64_t covers;  /* the present or last fold reaches */
    uint64_t folded;  /* the base has everything */
    uint64_t retired; /* no earlier file is left */
    uint64_t failures;
    bool is_out;      /* a job is */
    bool is_retiring; /* replaced files are left */
    msec_t again_ms, retire_ms;
    msec_t done_ms; /* when the last one ended; 0: none has */
    /* While the store wants packing: */
    msec_t quiet_ms;           /* when the shard will count as quiet; 0: not watched */
    uint64_t quiet_rows;       /* its store_reads when that wait began */
    uint64_t quiet_checkpoint; /* it is quiet, and folds after this one; 0: it is not */
};

/* Asks for a fold of all checkpoints that are done. A failure withdraws the wish. */
void fold_ask(struct fold *f);
/* For a second, no fold of the node yields: the caller cannot wait long for its turn. */
void fold_hurry(struct fold *f);
/* Needs the state. `is_interrupted`: no job may begin. */
void fold_advance(struct fold *f, bool is_interrupted);
void fold_job_done(struct fold *f, const struct mail *job);
/* Leaves the turn to other shards; the store keeps what was folded. No job is out. */
void fold_pause(struct fold *f);

#endif

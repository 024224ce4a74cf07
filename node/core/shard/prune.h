/* After a fork, the leader of each side deletes the rows of the other. A worker lists them from the
 * files, a piece at a time, and the leader logs each list. A new leader begins again.
 *
 *   IDLE ─▶ CHECKPOINT ─▶ WAITING ─▶ FINDING ─▶ FOUND ─▶ DONE
 *                                       ▲          │
 *                                       └──────────┘   It finds while the last list is applied. */
#ifndef SHARD_PRUNE_H
#define SHARD_PRUNE_H

#include "checkpoint.h"
#include "writes.h"

enum prune_phase {
    PRUNE_IDLE,
    PRUNE_CHECKPOINT, /* until the files hold the fork */
    PRUNE_WAITING,
    PRUNE_FINDING,
    PRUNE_FOUND,
    PRUNE_DONE
};

/* Zero it, and set the first two. Times are monotonic. */
struct prune {
    struct writes *writes;
    struct checkpoint *checkpoint;
    enum prune_phase phase;
    uint64_t term, forked; /* that the walk belongs to */
    uint64_t awaited;      /* the checkpoint */
    uint64_t logged;       /* the log index of the last list */
    struct buf place, list;
    bool is_last; /* the list is */
    msec_t logged_ms, again_ms;
};

/* True: it has foreign rows, or will when its state has reached the map. */
bool prune_is_owed(const struct applier *a);
/* Needs the state. */
void prune_advance(struct prune *p);
void prune_found(struct prune *p, struct mail *job);
void prune_close(struct prune *p);

#endif

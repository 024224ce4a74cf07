/* Queues appends whose entries are no longer in memory, while the shell reads them from the log.
 * The engine sees a late or failed read as a slow network. */
#ifndef RAFT_LOAD_H
#define RAFT_LOAD_H

#include "message.h"

#include <raft/replica.h>

enum {
    LOADS_MAX = 32,
    APPEND_BYTES_MAX = 8 << 20 /* of entries in one message, unless the first alone is larger */
};

struct loads {
    struct raft_message waiting[LOADS_MAX]; /* without entries, oldest first */
    size_t n;
};

struct replica;

/* Finds the append's entries in memory or in `loaded` (consecutive, may be empty). Cuts the append
 * to APPEND_BYTES_MAX and to the entries found; the engine sees the rest as a lost message. False:
 * the first entry is missing. Uses the replica's arena. */
bool load_fill(struct replica *r, struct message *m, const struct replica_entry *loaded, size_t n);
/* Queues the append and emits a LOAD for its entries. Drops the oldest append if too many wait. */
void load_defer(struct replica *r, const struct raft_message *m);
/* Sends the appends that `loaded` completes, and drops those of earlier terms. */
void load_done(struct replica *r, const struct replica_entry *loaded, size_t n);

#endif

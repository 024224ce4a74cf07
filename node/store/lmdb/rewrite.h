/* Copies an open environment row by row to a new file, which then replaces the old one.
 *
 * LMDB leaves deleted bytes in free pages, in the slack of pages and in branch keys; its compacting
 * copy keeps the last two. The new file has no byte that was deleted before the rewrite began.
 *
 * The writer calls steps between its transactions. Each step copies the next rows, and recopies
 * earlier rows that have changed. No transaction stays open between steps. A crash leaves the old
 * file or the new one; disk_open removes an unfinished one. One thread at a time. */
#ifndef DISK_REWRITE_H
#define DISK_REWRITE_H

#include "disk.h"

/* Zeroed: no rewrite is in progress. */
struct rewrite {
    struct disk to;       /* `path` is the new file */
    unsigned db;          /* the databases before this one are copied, ... */
    struct buf last;      /* ... and this one up to this key; empty: none of it */
    struct buf changed;   /* copied keys that were written since: u8 database, bytes key */
    uint64_t ahead_bytes; /* written to other keys since the last step */
};

/* The writer reports each put or delete, whether or not it commits. */
void rewrite_note(struct rewrite *r, unsigned db, struct bytes key, size_t value_bytes);
/* Begins a rewrite if none is in progress, and reduces the remaining work by about `bytes`.
 * `*is_whole`: the new file equals the last commit. An error cancels the rewrite and leaves `d` as
 * it is. ERR_DISK_FULL: also before the space is used up. ERR_CORRUPT: `d` is damaged. */
enum error_code rewrite_step(struct rewrite *r, struct disk *d, uint64_t bytes, bool *is_whole,
                             struct error *err);
/* Installs the completed file, durably. No transaction may be open or have committed since the last
 * step. The caller closes `*old_fd` unless it is -1: that frees the old file, which may take long.
 * ERR_DISK_FULL: the rewrite is cancelled. After any other error `d` can only be closed. */
enum error_code rewrite_finish(struct rewrite *r, struct disk *d, int *old_fd, struct error *err);
/* Removes the new file, if there is one. */
void rewrite_cancel(struct rewrite *r);
/* Like rewrite_cancel, but the caller frees the file: see `*old_fd` of rewrite_finish. */
int rewrite_abandon(struct rewrite *r);

#endif

/* The segment files of a log, numbered without gaps. Frames go to the newest, the head; only the
 * oldest is ever deleted. Each begins with a base, a frame that repeats all but the entries, so
 * only live entries keep an old segment. All bytes behind the last frame are zero.
 *
 * One thread at a time. ERR_DISK_FULL: nothing has changed. Other errors are final. */
#ifndef WAL_CHAIN_H
#define WAL_CHAIN_H

#include "contents.h"
#include "log_folder.h"

struct chain_file {
    int fd;
    uint64_t size;       /* bytes of the file */
    uint64_t start, end; /* offsets: behind the base, and behind the last frame */
    uint64_t live;       /* bytes of the entries whose place is here */
};

struct chain {
    struct log_folder folder;
    struct contents contents;
    struct buf files;        /* struct chain_file, from folder.span.first on */
    struct chain_file spare; /* the next head; fd -1: none */
    struct janitor *janitor;
    uint64_t least_bytes;      /* of a segment */
    uint64_t size, used, live; /* sums over `files`; used: end - start */
    uint64_t mean_frame_bytes; /* a moving average */
    uint64_t shrink_upto;      /* the segments up to this one are replaced by smaller ones */
    bool is_spare_filled;      /* the janitor was told to */
    bool is_full;              /* the last attempt to begin a segment failed */
};

/* Opens the folder; recovery_run opens the segments. The caller closes `c` in any case. */
enum error_code chain_open(struct chain *c, const struct wal_options *o, struct error *err);
void chain_close(struct chain *c);
/* Borrows until a segment is added or deleted. */
struct chain_file *chain_file(const struct chain *c, uint64_t segment);
/* Takes the descriptor. */
void chain_add(struct chain *c, struct chain_file file);
/* A frame of `bytes` with the pending changes is now at the end of the segment: keeps them. */
void chain_keep(struct chain *c, uint64_t segment, uint64_t bytes);
/* Allocates the next head, unless it exists. Returns 0 or an errno. */
int chain_prepare(struct chain *c);
/* There is no spare, or the last attempt to begin a segment failed. */
bool chain_lacks_space(const struct chain *c);

/* Writes and syncs the frame of the pending changes, and keeps them; its bytes are used up. The end
 * of each segment is a reserve: on a full disk it takes the frames that lead to free space. */
enum error_code chain_append(struct chain *c, struct buf *frame, bool may_use_reserve,
                             struct error *err);
/* Begins a new head with room for a frame of `bytes`. */
enum error_code chain_roll(struct chain *c, uint64_t bytes, struct error *err);
/* Begins a new head in place of the spare. Until all older segments are deleted, new ones are sized
 * by the live entries alone. */
enum error_code chain_shrink(struct chain *c, struct error *err);
bool chain_is_shrinking(const struct chain *c);
/* Deletes the oldest segments that have no live entries, except the head. Needs no space. */
enum error_code chain_delete_dead(struct chain *c, struct error *err);
bool chain_is_sealed(const struct chain *c);
/* Notes the head's end in the manifest. */
enum error_code chain_seal(struct chain *c, struct error *err);

#endif

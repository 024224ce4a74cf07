/* The synced log of a node: the Raft logs, terms and votes of all its shards, in segment files that
 * are allocated ahead and deleted whole (docs/internals/file-formats.md, "The log").
 *
 * All changes between wal_begin and wal_commit are one transaction: one write and one sync. Reads
 * see the open transaction. Threads: one at a time, any one; other threads read by asking the
 * node's log thread. */
#ifndef WAL_WAL_H
#define WAL_WAL_H

#include <base/bytes.h>
#include <base/error.h>

#include <stdbool.h>
#include <stdint.h>

enum { WAL_FORMAT_VERSION = 3 };

struct wal;

struct wal_options {
    const char *path;       /* folder, made if absent */
    uint64_t segment_bytes; /* of the smallest segment; 0: 1 MiB. The largest has 32 times that */
    uint64_t cluster_id;    /* ERR_MISMATCH when the folder belongs to another cluster ... */
    uint16_t node;          /* ... or another node, or has another format */
};

struct wal_entry {
    uint64_t term;
    uint8_t type;      /* libraft's entry type */
    struct bytes data; /* borrowed */
};

/* The start of a shard's log after older entries were trimmed. index 0: nothing was trimmed. */
struct wal_snapshot {
    uint64_t index, term;
    uint64_t conf_index;
    struct bytes conf; /* the encoded configuration that was committed at conf_index */
};

struct wal_shard {
    uint64_t term, vote;              /* 0, 0 when the shard has never been written */
    struct wal_snapshot snapshot;     /* `conf` borrows until the next call on the wal */
    uint64_t first_index, last_index; /* last < first: no entries */
};

/* Reads and checks all segments, and cuts off a torn end. ERR_BUSY: another process has the folder
 * open. ERR_CORRUPT names file and place; no file has changed. */
enum error_code wal_open(const struct wal_options *o, struct wal **out, struct error *err);
/* Aborts and seals. Accepts NULL. */
void wal_close(struct wal *w);
/* The length of the end that wal_open cut off. */
uint64_t wal_torn_bytes(const struct wal *w);

enum error_code wal_load(struct wal *w, uint16_t shard, struct wal_shard *out, struct error *err);
/* Entries from..last in order, checked for gaps, check sums and falling terms. The callback's bytes
 * borrow; a non-zero return ends the walk and is returned. ERR_NOT_FOUND: `from` is trimmed. */
typedef enum error_code (*wal_entry_cb)(void *ctx, uint64_t index, const struct wal_entry *e);
enum error_code wal_read(struct wal *w, uint16_t shard, uint64_t from, wal_entry_cb cb, void *ctx,
                         struct error *err);

/* One transaction. After an error in between, wal_abort. */
enum error_code wal_begin(struct wal *w, struct error *err);
enum error_code wal_put_vote(struct wal *w, uint16_t shard, uint64_t term, uint64_t vote,
                             struct error *err);
/* Drops the shard's entries >= index, then appends n entries from index (n = 0 only drops).
 * ERR_CORRUPT on a gap; one that is left below the snapshot is refused by wal_commit. */
enum error_code wal_append(struct wal *w, uint16_t shard, uint64_t index,
                           const struct wal_entry *entries, size_t n, struct error *err);
/* Drops entries <= upto (upto <= snapshot->index) and stores the snapshot's metadata. When the log
 * does not hold the entry that the snapshot ends with (it ends earlier, or has another term there),
 * all of it is dropped (the Raft paper's figure 13, rules 6 and 7). ERR_CORRUPT when the stored
 * snapshot is newer. */
enum error_code wal_trim(struct wal *w, uint16_t shard, uint64_t upto,
                         const struct wal_snapshot *snapshot, struct error *err);
/* Drops at most `max` of the shard's entries. With the last one it also drops the vote and
 * snapshot, and sets `done`. Until then, call it again in another transaction. After a crash in
 * between, the shard's log is readable but must not be used. */
enum error_code wal_forget(struct wal *w, uint16_t shard, uint64_t max, bool *done,
                           struct error *err);
/* Synced. ERR_DISK_FULL: nothing of the transaction happened, the caller may do it all again later.
 * Transactions without entries, such as trims, have a reserve on a full disk.
 * Any other error is final: the process must stop, the state of the disk is unknown. */
enum error_code wal_commit(struct wal *w, struct error *err);
/* Does nothing when no transaction is open, as after a failed wal_commit. */
void wal_abort(struct wal *w);

/* A small value of the node's own (the cluster map, ...), written in a transaction. wal_get_meta
 * appends to `out`. */
enum error_code wal_put_meta(struct wal *w, const char *name, struct bytes value,
                             struct error *err);
enum error_code wal_get_meta(struct wal *w, const char *name, struct buf *out,
                             struct error *err); /* ERR_NOT_FOUND */
/* It need not be there. */
enum error_code wal_del_meta(struct wal *w, const char *name, struct error *err);

uint64_t wal_disk_bytes(const struct wal *w);

/* Upkeep, between transactions. Errors as wal_commit's. */

/* False: wal_tidy has work. The owner calls it after each commit and while idle, until this holds.
 */
bool wal_is_tidy(const struct wal *w);
/* One step towards deleting the oldest segment. It carries some of its live entries forward: up to
 * an eighth of `segment_bytes` more than the last commit wrote, rounded up to a whole entry. Then
 * it deletes segments as long as the oldest has no live entries. */
enum error_code wal_tidy(struct wal *w, struct error *err);
/* If the files are much larger than the live entries, makes wal_tidy replace them by small ones.
 * The owner calls it once when the log has been idle for a while. */
enum error_code wal_shrink(struct wal *w, struct error *err);
/* Makes wal_tidy replace all present segments. A restart forgets the request. */
void wal_scrub(struct wal *w);
/* True: no file has a byte that was dropped before the last wal_scrub, also after a crash. */
bool wal_is_scrubbed(const struct wal *w);
/* Records that all commits so far were synced. Until then, or until the next commit, damage to the
 * last one looks like a torn write. The owner calls it when the log has been idle for a while. */
enum error_code wal_seal(struct wal *w, struct error *err);
bool wal_is_sealed(const struct wal *w);

#endif

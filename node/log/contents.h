/* The log's table of contents in RAM: each shard's state, the place of each live entry, and the
 * node's records. It changes only by applying encoded changes, so a running node and a replay
 * agree. Changes are pending until contents_keep or contents_undo. No I/O; one thread at a time.
 * Like `struct buf`, it aborts when memory runs out. */
#ifndef WAL_CONTENTS_H
#define WAL_CONTENTS_H

#include <wal/wal.h>

#define PLACE_UNKNOWN UINT64_C(0) /* in a replay: the entry was in a deleted segment */
#define PLACE_PENDING UINT64_MAX  /* in the open frame */

/* Of the change that holds an entry. */
struct place {
    uint64_t segment, offset;
    uint64_t term;
    uint32_t size, sum; /* bytes of the change, and their hash_checksum */
};

/* Zeroed is empty. The buffers are arrays of types that are private to contents.c. */
struct contents {
    struct buf shards, records;
    struct buf touched, added, dropped; /* by the pending changes */
    bool has_pending_records;
};

void contents_close(struct contents *c);

/* Results include pending changes, and borrow until the next change. */
size_t contents_shard_limit(const struct contents *c); /* all shards are below it */
struct wal_shard contents_shard(const struct contents *c, uint16_t shard);
/* The shard must have that entry. */
const struct place *contents_place(const struct contents *c, uint16_t shard, uint64_t index);
bool contents_record(const struct contents *c, struct bytes name, struct bytes *value);
/* True: the pending changes leave a gap between the snapshot and the entries of `*shard`. */
bool contents_has_gap(const struct contents *c, uint16_t *shard);

/* Sets the whole state; entries outside its range are dropped. */
void contents_encode_shard(struct buf *out, uint16_t shard, const struct wal_shard *s);
/* Appends the next entry, or gives an existing one a new place. */
void contents_encode_entry(struct buf *out, uint16_t shard, uint64_t index,
                           const struct wal_entry *e);
/* NULL deletes. */
void contents_encode_record(struct buf *out, struct bytes name, const struct bytes *value);
/* All states and records, without pending changes. */
void contents_encode_base(const struct contents *c, struct buf *out);
struct wal_entry contents_decode_entry(struct bytes change);

/* Applies the changes in `frame` from byte `from` on. False: one is malformed. */
bool contents_apply(struct contents *c, struct bytes frame, size_t from);
/* The frame is now at that position. `count` learns how the live bytes of segments change. */
typedef void (*contents_count_cb)(void *ctx, uint64_t segment, int64_t bytes);
void contents_keep(struct contents *c, uint64_t segment, uint64_t offset, contents_count_cb count,
                   void *ctx);
void contents_undo(struct contents *c);

#endif

/* All that a loop's shards say to another node in one turn, as one MESSAGE_PEER (TiKV and
 * CockroachDB coalesce their Raft groups likewise).
 *
 * The body: u16 sending node, then items. An item: u16 shard, u8 type, and for
 *   1 Raft message: u64 sending replica, u64 receiving replica, varint length, bytes
 *   2 beat:         u64 token (docs/internals/raft.md, "Quiet shards") */
#ifndef TURN_BUNDLE_H
#define TURN_BUNDLE_H

#include <core/turn/mail.h>

enum bundle_type { BUNDLE_RAFT = 1, BUNDLE_BEAT };

struct bundle_item {
    shard_id shard;
    enum bundle_type type;
    uint64_t from, to;    /* RAFT */
    struct bytes message; /* RAFT; borrowed */
    uint64_t token;       /* BEAT */
};

void bundle_put_item(struct buf *out, const struct bundle_item *item);
/* False at the end, and on damage (!r->ok). */
bool bundle_next_item(struct reader *r, struct bundle_item *out);

/* The bundles of one loop. Zero it, and set `self`. */
struct bundles {
    node_id self;
    uint64_t releases;     /* so far */
    uint64_t epoch;        /* for the envelopes */
    size_t deferred_bytes; /* since the last one */
    struct bundle *list;   /* one for each node */
    struct mails full;
};

/* The item leaves at the end of this turn. It overtakes deferred ones. */
void bundles_put(struct bundles *b, node_id to, const struct bundle_item *item);
/* The item waits for bundles_release. Many deferred bytes cause a release. */
void bundles_defer(struct bundles *b, node_id to, const struct bundle_item *item);
/* Puts all deferred items. */
void bundles_release(struct bundles *b);
/* Ends the turn: appends a SEND for each node; more than one where they get large. */
void bundles_send(struct bundles *b, struct mails *network);
void bundles_close(struct bundles *b);

#endif

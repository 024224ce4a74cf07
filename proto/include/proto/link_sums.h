/* Sums that show on which identities the holders and the index disagree
 * (docs/internals/cross-check.md). A holder adds a link and an index entry subtracts it, so the
 * sums of all shards cancel but for the differences, which can be read back.
 *
 * They are an invertible Bloom lookup table. A link is four numbers and their hash, and is added to
 * three cells. Encoded: all cells, or the links themselves while these are fewer. */
#ifndef PROTO_LINK_SUMS_H
#define PROTO_LINK_SUMS_H

#include <cluster/slot.h>

/* Sums of up to this many differences can nearly always be read back. */
enum { LINK_SUMS_DIFFERENCES = 75000 };

struct summed_link {
    uint64_t digest, check; /* of the identity; the key of its barrier */
    slot_id slot;
    one_id profile;
    uint32_t version;
    bool is_entry; /* else a holder */
};

/* Zero it. It takes up to 4 MB; the functions abort when memory runs out. */
struct link_sums {
    struct buf encoded;
};

void link_sums_add(struct link_sums *s, const struct summed_link *l);
/* Adds another's encoding. False: that is malformed. */
bool link_sums_merge(struct link_sums *s, struct bytes encoded);
/* Takes the differences out. False: there are too many, and `cb` has seen only some. */
bool link_sums_drain(struct link_sums *s, void (*cb)(void *ctx, const struct summed_link *l),
                     void *ctx);
void link_sums_free(struct link_sums *s);

/* A shard's check may give one line that is no finding: this text, the number of people who have
 * earned on top of a balance without a time, and the One-IDs of the first, each after a space. */
#define EARNED_TWICE_NOTE "earned twice: "

#endif

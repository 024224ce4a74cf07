/* Reads where identities went, and what erases have left, for a restore (offline/erased.h). All
 * identities are hashes here. Nothing is written; damage shows in machine_error.
 *
 * The callback of a scan may call only lineage_receipt. */
#ifndef PROFILES_LINEAGE_H
#define PROFILES_LINEAGE_H

#include <profiles/machine.h>
#include <proto/graph.h>

/* The key of an identity's barrier, and the slots among which the identity is. */
struct lineage_key {
    uint64_t digest, check;
    struct slot_range slots;
};

struct lineage_id {
    struct lineage_key key; /* without `has_key` only the digest */
    bool has_key;           /* the record knows the value, and it is not a former identity */
    uint32_t version;
};

/* A departure of an identity from a record. Before rules 20, a record keeps only the last one. */
struct lineage_move {
    uint64_t digest;
    uint32_t version; /* which it had in the record */
    one_id to;
    bool is_freed;
    uint64_t former;  /* is_freed: the digest under which its data stayed; 0: none is known */
    bool is_inferred; /* only the name of `former` tells of this free, so it has no version */
};

struct lineage_record {
    one_id id, target;
    uint8_t state;  /* PROFILE_LIVE or another state; 0: there is no record */
    bool is_undone; /* ERASED: an undo has emptied it, and nobody was erased */
    uint32_t epoch;
    struct lineage_id *ids; /* these three are sorted, by digest or One-ID */
    struct lineage_move *moved;
    one_id *absorbed;
    size_t n_ids, n_moved, n_absorbed;
};

void lineage_load(struct machine *m, one_id id, struct arena *arena, struct lineage_record *out);
/* NULL: the record has no such entry. */
const struct lineage_id *lineage_find_id(const struct lineage_record *r, uint64_t digest);
/* The identity's first departure with this version or a later one. */
const struct lineage_move *lineage_find_move(const struct lineage_record *r, uint64_t digest,
                                             uint32_t version);
bool lineage_has_absorbed(const struct lineage_record *r, one_id loser);
/* Finds `former` of a free in `r`. A record without content knows it only with the key. */
uint64_t lineage_former(struct machine *m, const struct lineage_record *r,
                        const struct lineage_move *move, struct lineage_key key);

/* NULL: the profile is not erased. */
const Oneid__V1__Receipt *lineage_receipt(struct machine *m, one_id id, struct arena *arena);
/* The ids of messages and records that this shard has under the number, in a profile, a notice or
 * for barriers, as `entries` of a Barring. */
enum { LINEAGE_MESSAGE_SIZE = 12 };
struct bytes lineage_messages(struct machine *m, one_id number, struct arena *arena);

struct lineage_barrier {
    struct lineage_key key;
    uint32_t next_version;
    one_id erased;   /* 0: no owner was erased */
    one_id messages; /* the number of its message ids */
    msec_t until;    /* INT64_MAX: forever */
};

typedef void (*lineage_receipt_cb)(void *ctx, one_id id);
/* A tombstone and its target, or the two sides of an unlink. */
typedef void (*lineage_pointer_cb)(void *ctx, one_id from, one_id to, bool is_unlink);
typedef void (*lineage_barrier_cb)(void *ctx, const struct lineage_barrier *b);
/* An index entry. */
typedef void (*lineage_entry_cb)(void *ctx, struct lineage_key key, one_id profile,
                                 uint32_t version);
void lineage_each_receipt(struct machine *m, lineage_receipt_cb cb, void *ctx);
void lineage_each_pointer(struct machine *m, lineage_pointer_cb cb, void *ctx);
void lineage_each_barrier(struct machine *m, lineage_barrier_cb cb, void *ctx);
void lineage_each_entry(struct machine *m, lineage_entry_cb cb, void *ctx);

#endif

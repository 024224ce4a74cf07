/* The record of a profile ('P' row): its identities, its state, and the data of the merge protocol.
 * Codec only; the rules are in other files.
 *
 * A decoded record borrows its texts from the bytes it was decoded from; its arrays live in an
 * arena. Empty sections are not written, so rare features cost nothing
 * (docs/internals/file-formats.md). */
#ifndef PROFILES_RECORD_H
#define PROFILES_RECORD_H

#include "number_set.h"
#include "table.h"

#include <base/arena.h>
#include <base/arena_must.h>
#include <base/clock.h>
#include <cluster/slot.h>

/* A record has the earliest version that can hold it. */
enum { RECORD_VERSION_BOOKLESS = 3, RECORD_VERSION_WITH_BOOK = 4, RECORD_VERSION = 5 };

/* One side of an unlink or a free. No merge brings both sides together, unless an operator asks. */
struct never_link {
    one_id number; /* of the record that the change made */
    bool has_left;
    bool is_free;
    struct bytes by; /* the operator */
};

/* In a record without content `id` is a digest (cluster/slot.h), and the first is the witness: an
 * old One-ID leads to the holder of this identity. */
struct record_id {
    struct identity id;
    uint32_t version; /* increases with each new holder of the identity */
    uint64_t handle;  /* of its fragment in this shard; 0 in a tombstone */
    struct never_link *tags;
    size_t n_tags;
    struct bytes marks; /* the imports that alone back it, each as u32 (marks.h); empty: firm */
};

/* From rules 26, of an edge to an identity with `over_limit: newest`: what has shown it. Only
 * SHOWN_BY_ORDERS gives way to a list. SHOWN_BY_BOTH keeps a repeated order from setting that. */
enum shown_by { SHOWN_BY_ANY, SHOWN_BY_ORDERS, SHOWN_BY_BOTH };

/* The message that named two identities together. Aliases have none (aliases.h). */
struct evidence {
    struct bytes message_id, source;
    msec_t ts;
    uint8_t mandate;  /* enum mandate */
    bool is_backfill; /* only while its merge is under way */
    bool is_undated;  /* of a backfill's row without a time, so `ts` is only its arrival */
    uint8_t shown_by; /* enum shown_by */
    uint32_t import;  /* of the message; 0: none */
    /* With an import, in an edge: the evidences that stand in if it is undone, encoded. Only the
     * last may be of no import. */
    struct bytes later;
};

/* Two identities of the record that were seen together, and the first message that showed it. */
struct record_edge {
    uint32_t a, b; /* indexes into ids; a was the primary */
    struct evidence by;
};

/* Where an identity went when it left the profile. Ignored while it is held again. */
struct record_moved {
    uint64_t digest;
    one_id to;
    uint32_t version; /* the identity's version in this profile */
    uint32_t attempt; /* recognises copies of the command that moved it */
    bool is_freed;
    bool is_earlier; /* it has left again since; only a restore reads this entry */
};

/* The most entries of each kind in the record's row. Further entries, and the edges of further
 * identities, are in the overflow table (overflow.c). */
enum { RECORD_IDS = 16, RECORD_ABSORBED = 32, RECORD_MOVED = 8 };

/* An entry of `imports`: u32 import, u8 enum decision (marks.h). */
enum { RECORD_IMPORT_SIZE = 5 };

/* Identities of a namespace in the table. */
struct record_count {
    name_id ns;
    uint32_t n;
};

struct record {
    uint8_t state; /* PROFILE_LIVE or another state */
    bool born_merging;
    bool too_large;  /* an earlier attempt found it too large to move */
    bool is_undone;  /* ERASED: by the undo of an import, so nobody has asked for it */
    bool is_walk_in; /* when it was last saved as LIVE (walk_ins.h) */
    uint32_t epoch;
    uint32_t gate; /* merges into this profile that name another gate are over */
    msec_t created;
    one_id target;                  /* MERGING, REDIRECT */
    uint32_t target_gate;           /* MERGING: the target's, when the attempt began */
    struct identity evid_b, evid_a; /* MERGING: b of this profile was seen with a of the target */
    struct evidence evidence;       /* ... in this message */
    struct record_id *ids;
    size_t n_ids, cap_ids;
    struct record_edge *edges;
    size_t n_edges, cap_edges;
    struct record_moved *moved;
    size_t n_moved, cap_moved;
    one_id *absorbed;
    size_t n_absorbed, cap_absorbed;
    uint64_t book;                        /* its number (book.h); 0: none */
    struct bytes imports, stored_imports; /* that are not settled; the same, as in its row */
    struct table more;
    struct record_count *counts;
    size_t n_counts;
    uint32_t more_moved; /* entries of `moved` in the table */
    bool has_more_tags;  /* identities in the table have never-link tags */
    /* The number of entries in memory that are already in the row or in the table. */
    size_t stored_ids, stored_edges, stored_absorbed, stored_moved;
};

/* Validates all fields. False if the bytes are not a record. */
bool record_decode(struct bytes in, struct arena *arena, struct record *out);
void record_encode(const struct record *r, struct buf *out);

/* The index of an identity in the record, or -1. Either may be a digest. */
ptrdiff_t record_find(const struct record *r, struct identity id);
bool record_has_absorbed(const struct record *r, one_id loser);
/* NULL: there is none. */
struct record_edge *record_find_edge(const struct record *r, size_t a, size_t b);
static inline bool record_has_edge(const struct record *r, size_t a, size_t b)
{
    return record_find_edge(r, a, b) != NULL;
}
/* Is the edge stored in the record's row? */
static inline bool record_keeps_edge(const struct record_edge *e)
{
    return e->a < RECORD_IDS && e->b < RECORD_IDS;
}
/* Do view and message ids have a row of their own? Else they are those of the only fragment. */
static inline bool record_has_view(const struct record *r)
{
    return r->n_ids > 1 || r->book != 0 || r->imports.len > 0;
}
/* Of the identities in memory. */
struct number_set record_handles(const struct record *r, struct arena *arena);
/* Counts the identities of the namespace, including those in the table. */
size_t record_count(const struct record *r, name_id ns);

/* Appending; the arrays grow in `arena`. */
struct record_id *record_add_id(struct record *r, struct arena *arena, const struct record_id *id);
void record_add_edge(struct record *r, struct arena *arena, const struct record_edge *e);
void record_add_absorbed(struct record *r, struct arena *arena, one_id loser);
/* Counts one more identity of the namespace in the table. */
void record_count_more(struct record *r, struct arena *arena, name_id ns);
void record_add_moved(struct record *r, struct arena *arena, const struct record_moved *moved);
void record_add_tag(struct record_id *id, struct arena *arena, struct never_link tag);

/* Identities and never-link tags, as the record and the portable content both write them. */
void identity_put(struct buf *out, struct identity id);
bool identity_take(struct reader *r, struct identity *out);
void never_links_put(struct buf *out, const struct never_link *tags, size_t n);
bool never_links_take(struct reader *r, struct arena *arena, struct never_link **out, size_t *n);
void evidence_put(struct buf *out, const struct evidence *e);
bool evidence_take(struct reader *r, struct evidence *out);
void moved_put(struct buf *out, const struct record_moved *moved);
bool moved_take(struct reader *r, struct record_moved *out);
void edge_put(struct buf *out, const struct record_edge *e);
/* False when the edge is not between two of `n_ids` identities. */
bool edge_take(struct reader *r, size_t n_ids, struct record_edge *out);

#endif

/* The record of a profile ('P' row): who it is, in which state, and what the merge protocol must
 * remember of it. Codec only; what may be done to a record is decided elsewhere.
 *
 * A decoded record borrows its texts from the bytes it was decoded from; its arrays live in an
 * arena. Sections that are empty are not written, so that what most profiles never have costs
 * nothing (docs/file-formats.md).
 */
#ifndef PROFILES_RECORD_H
#define PROFILES_RECORD_H

#include "table.h"

#include <base/arena.h>
#include <base/clock.h>
#include <cluster/slot.h>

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
    uint32_t version; /* rises along the holders of the identity */
    uint64_t handle;  /* of its fragment in this shard; 0 in a tombstone */
    struct never_link *tags;
    size_t n_tags;
};

/* The message that named two identities together. */
struct evidence {
    struct bytes message_id, source;
    msec_t ts;
    uint8_t mandate; /* enum mandate */
};

/* Two identities of the record that were seen together, and where that was seen first. */
struct record_edge {
    uint32_t a, b; /* indexes into ids; a was the primary */
    struct evidence by;
};

/* Where an identity went when it last left the profile. Says nothing while it is held again. */
struct record_moved {
    uint64_t digest;
    one_id to;
    uint32_t version; /* that it had here */
    uint32_t attempt; /* recognises copies of the command that moved it */
    bool is_freed;
};

/* So many of each stand in the record's row; more of them, and the edges of these identities, are
 * in a table (overflow.c). */
enum { RECORD_IDS = 16, RECORD_ABSORBED = 32, RECORD_MOVED = 8 };

/* Identities of a namespace in the table. */
struct record_count {
    name_id ns;
    uint32_t n;
};

struct record {
    uint8_t state; /* machine_profile's states */
    bool born_merging;
    bool too_large; /* to travel: it was tried once */
    uint32_t epoch;
    uint32_t gate; /* attempts to merge into this profile that name another one are over */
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
    struct table more;
    struct record_count *counts;
    size_t n_counts;
    uint32_t more_moved; /* entries of `moved` in the table */
    bool has_more_tags;  /* identities in the table have never-link tags */
    /* So many of those in memory are in the row or in the table already. */
    size_t stored_ids, stored_edges, stored_absorbed, stored_moved;
};

/* False where the bytes are not a record; nothing in them is trusted. */
bool record_decode(struct bytes in, struct arena *arena, struct record *out);
void record_encode(const struct record *r, struct buf *out);

/* The place of an identity in the record, or -1. Either may be a digest. */
ptrdiff_t record_find(const struct record *r, struct identity id);
bool record_has_absorbed(const struct record *r, one_id loser);
bool record_has_edge(const struct record *r, size_t a, size_t b);
/* Does it stand in the record's row? */
static inline bool record_keeps_edge(const struct record_edge *e)
{
    return e->a < RECORD_IDS && e->b < RECORD_IDS;
}
/* Identities of the namespace, also those that are in the table. */
size_t record_count(const struct record *r, name_id ns);

/* Appending; the arrays grow in `arena`. */
struct record_id *record_add_id(struct record *r, struct arena *arena, const struct record_id *id);
void record_add_edge(struct record *r, struct arena *arena, const struct record_edge *e);
void record_add_absorbed(struct record *r, struct arena *arena, one_id loser);
/* One more of the namespace is in the table. */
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

/* Memory that a step of the state needs: like buf, it aborts where there is none. */
void *arena_must(struct arena *a, size_t size);
struct bytes arena_must_copy(struct arena *a, struct bytes b);

#endif

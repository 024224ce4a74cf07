/* Maps One-IDs to ordinals and back.
 *
 * An ordinal is free, live, away or dead. A member that is away is hidden from queries.
 * So is a walk-in, which is never live, and may also be away.
 * A dead ordinal belonged to a removed member and may still occur in sets and columns; it becomes
 * free when its chunk is cleaned. New members take the lowest free ordinal. */
#ifndef SEGMENT_INDEX_IDS_H
#define SEGMENT_INDEX_IDS_H

#include "mem.h"

#include <cluster/slot.h>

#include <stdbool.h>

enum { IDS_TABLES = 256, IDS_SLOT_BYTES = 5 };

struct ids_chunk {
    one_id *members; /* valid where live; elsewhere the previous member */
    one_id least,
        most; /* bounds of the live ones, perhaps not tight; least > most: no member yet */
    uint32_t cap;
    bool sorted; /* `members` is ascending (new One-IDs are greater than older ones) */
    uint32_t n_live, n_dead;
    uint64_t *live;
    uint64_t *dead;     /* NULL: none */
    uint64_t *away;     /* NULL: none since the chunk was last cleaned */
    uint64_t *walk_ins; /* NULL: there have been none */
};

/* Open addressing with linear probing; many small tables, so that none takes long to grow. A slot
 * has 5 bytes: 8 bits of the hash (0 only if empty) and the ordinal. The hash bits let a probe skip
 * a slot without reading its member. */
struct ids_table {
    uint8_t *slots;
    uint32_t n, cap;
};

struct ids {
    struct ids_chunk *chunks;
    uint32_t n_chunks;
    uint32_t next;       /* ordinals below it have been allocated */
    uint32_t n_free;     /* free ones below `next` */
    uint32_t first_free; /* no chunk before this one has a free ordinal below `next` */
    uint64_t n_live;
    struct ids_table tables[IDS_TABLES];
};

bool ids_find(const struct ids *ids, one_id member, uint32_t *ordinal);
/* Prefetch for ids_find in two stages: first the slot, then the member that it points to. */
void ids_prefetch_slot(const struct ids *ids, one_id member);
void ids_prefetch_member(const struct ids *ids, one_id member);
/* The member must be absent. */
uint32_t ids_add(struct mem *m, struct ids *ids, one_id member);
/* Live to away, and back. */
void ids_hide(struct mem *m, struct ids *ids, uint32_t ordinal);
void ids_show(struct ids *ids, uint32_t ordinal);
void ids_set_walk_in(struct mem *m, struct ids *ids, uint32_t ordinal, bool on);
/* Moves `*ordinal` to the first one that is away, from itself on. False: none. */
bool ids_next_away(const struct ids *ids, uint32_t *ordinal);
/* Hides the chunk's members of other slots, and marks them in `outside`, as well as any such
 * ordinals that are not live. */
void ids_hide_outside(struct mem *m, struct ids *ids, uint32_t chunk, struct slot_range range,
                      uint64_t *outside);
/* Marks a live or away ordinal dead; returns the number of dead ordinals in its chunk. */
uint32_t ids_kill(struct mem *m, struct ids *ids, uint32_t ordinal);
/* Frees the chunk's dead ordinals. Nothing may refer to them any more. */
void ids_release_dead(struct mem *m, struct ids *ids, uint32_t chunk);
void ids_close(struct mem *m, struct ids *ids);
/* Loads the next chunk: `n` allocated positions and their One-IDs (8 bytes each, unaligned).
 * The rest are bitmaps; all but `live` may be NULL. False: inconsistent input. */
bool ids_load_chunk(struct mem *m, struct ids *ids, uint32_t chunk, uint32_t n, const void *members,
                    const uint64_t *live, const uint64_t *dead, const uint64_t *away,
                    const uint64_t *walk_ins);
/* Builds the lookup tables after the last chunk. False: a member occurs twice. */
bool ids_load_end(struct mem *m, struct ids *ids);

static inline bool ids_is_away(const struct ids *ids, uint32_t ordinal)
{
    const struct ids_chunk *c = &ids->chunks[chunk_of(ordinal)];
    return c->away && bit_get(c->away, low_of(ordinal));
}
static inline bool ids_is_walk_in(const struct ids *ids, uint32_t ordinal)
{
    const struct ids_chunk *c = &ids->chunks[chunk_of(ordinal)];
    return c->walk_ins && bit_get(c->walk_ins, low_of(ordinal));
}
/* One bitmap word of the walk-ins that are not away. The chunk must have `walk_ins`. */
static inline uint64_t ids_walk_ins_here(const struct ids_chunk *c, uint32_t word)
{
    return c->walk_ins[word] & ~(c->away ? c->away[word] : 0);
}
/* One bitmap word: ids_taken gives the positions that are not free, ids_held those of them that are
 * not dead. */
static inline uint64_t ids_held(const struct ids_chunk *c, uint32_t word)
{
    return c->live[word] | (c->away ? c->away[word] : 0) | (c->walk_ins ? c->walk_ins[word] : 0);
}
static inline uint64_t ids_taken(const struct ids_chunk *c, uint32_t word)
{
    return ids_held(c, word) | (c->dead ? c->dead[word] : 0);
}

static inline one_id ids_member(const struct ids *ids, uint32_t ordinal)
{
    return ids->chunks[chunk_of(ordinal)].members[low_of(ordinal)];
}

#endif

/* The listings that an index holds. A listing is a bitmap of the members that satisfied a query at
 * one moment, so all its pages show the same members. Query threads create and read listings inside
 * the gate. The writer checks them before it reuses a dead ordinal. */
#ifndef SEGMENT_INDEX_HOLD_H
#define SEGMENT_INDEX_HOLD_H

#include "ids.h"

#include <base/clock.h>
#include <segment_index/index.h>

#include <pthread.h>

struct hold {
    uint64_t listing, asker;
    uint64_t **chunks; /* NULL: no members in the chunk */
    uint32_t n_chunks;
    uint64_t n;                 /* members */
    struct crossings crossings; /* when the listing began */
    msec_t used_ms;
    bool is_finished;
    uint32_t pins; /* queries reading it now */
};

/* A watch's listing needs no bitmap. This only tells that it is being read. */
struct hold_note {
    uint64_t listing;
    msec_t used_ms; /* 0: free */
};

struct holds {
    pthread_mutex_t lock;
    struct hold *list[INDEX_LISTINGS_MAX]; /* NULL: free */
    struct hold_note notes[INDEX_LISTINGS_MAX];
};

void holds_init(struct holds *h);
/* The writer, inside the gate: ends all listings. */
void holds_clear(struct holds *h);
void holds_close(struct holds *h);
/* Takes `hold`, a new listing. If full, evicts a listing of the owner with the most. False: all
 * listings are being read. */
bool holds_put(struct holds *h, struct hold *hold);
/* The caller must unpin it. NULL: the listing is unknown or has expired. */
struct hold *holds_pin(struct holds *h, uint64_t listing);
void holds_unpin(struct holds *h, struct hold *hold);
/* A page of a watch's listing has been read. */
void holds_note(struct holds *h, uint64_t listing, bool is_last);
/* The writer: is one of these members in a listing? */
bool holds_need(struct holds *h, uint32_t chunk, const uint64_t *members);
/* The writer, inside the gate: ends the listings that have one of them. */
void holds_end(struct holds *h, uint32_t chunk, const uint64_t *members);
/* The writer, inside the gate: removes the member's dead ordinals from all listings. */
void holds_erase(struct holds *h, const struct ids *ids, one_id member);

struct hold *hold_new(uint64_t listing, uint32_t n_chunks);
void hold_free(struct hold *hold);
/* False: out of memory. */
bool hold_set_chunk(struct hold *hold, uint32_t chunk, const uint64_t *members);
static inline const uint64_t *hold_chunk(const struct hold *hold, uint32_t chunk)
{
    return chunk < hold->n_chunks ? hold->chunks[chunk] : NULL;
}

#endif

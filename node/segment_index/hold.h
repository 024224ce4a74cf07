/* The listings that an index holds: who satisfied a query at one moment, as one bit a member, so
 * that the pages of a listing are of one membership. Query threads make and read them inside the
 * gate; the writer asks before it gives the place of a member who is gone to another one. */
#ifndef SEGMENT_INDEX_HOLD_H
#define SEGMENT_INDEX_HOLD_H

#include "ids.h"

#include <base/clock.h>
#include <segment_index/index.h>

#include <pthread.h>

struct hold {
    uint64_t listing, asker;
    uint64_t **chunks; /* NULL: nobody of the chunk */
    uint32_t n_chunks;
    uint64_t n;                 /* members */
    struct crossings crossings; /* as of its moment */
    msec_t used_ms;
    uint32_t pins; /* questions that read it now */
};

struct holds {
    pthread_mutex_t lock;
    struct hold *list[INDEX_LISTINGS_MAX]; /* NULL: free */
};

void holds_init(struct holds *h);
/* The writer, inside the gate: ends all listings. */
void holds_clear(struct holds *h);
void holds_close(struct holds *h);
/* Takes `hold`, of a new listing; the asker with the most makes room. False: all are
 * being read. */
bool holds_put(struct holds *h, struct hold *hold);
/* To be given back. NULL: it is not held (any more). */
struct hold *holds_pin(struct holds *h, uint64_t listing);
void holds_unpin(struct holds *h, struct hold *hold);
/* The writer: is one of these members in a listing? */
bool holds_need(struct holds *h, uint32_t chunk, const uint64_t *members);
/* The writer, inside the gate: ends the listings that have one of them. */
void holds_end(struct holds *h, uint32_t chunk, const uint64_t *members);
/* The writer, inside the gate: takes every dead ordinal of the member out of all listings. */
void holds_erase(struct holds *h, const struct ids *ids, one_id member);

struct hold *hold_new(uint64_t listing, uint32_t n_chunks);
void hold_free(struct hold *hold);
/* False: no memory. */
bool hold_set_chunk(struct hold *hold, uint32_t chunk, const uint64_t *members);
static inline const uint64_t *hold_chunk(const struct hold *hold, uint32_t chunk)
{
    return chunk < hold->n_chunks ? hold->chunks[chunk] : NULL;
}

#endif

/* The day on which each member was last seen in one channel.
 *
 * Producers choose sources freely, so a channel costs in proportion to its members: it has only
 * the chunks in which it has members, each a sorted array of pairs, or a day for every position
 * once it has more than RECENCY_PAIRS_MAX members.
 *
 * Days are stored in 16 bits and bounded to the years 1970 to 2149. The answer to "seen since" is
 * exact for every window that begins within these years.
 */
#ifndef SEGMENT_INDEX_RECENCY_H
#define SEGMENT_INDEX_RECENCY_H

#include "kernels.h"
#include "mem.h"

#include <stdbool.h>

enum { RECENCY_PAIRS_MAX = 4096 };

struct recency_pair {
    uint16_t low, day;
};

struct recency_chunk {
    struct recency_pair *pairs; /* sorted by position; NULL if `days` is used */
    uint16_t *days;             /* CHUNK_SIZE of them; 0: not seen */
    uint32_t n, cap;            /* members; capacity of `pairs` */
    uint32_t number;            /* of the chunk */
};

struct recency {
    struct recency_chunk *chunks; /* sorted by number; none is empty */
    uint32_t n;
};

/* A day as it is stored: never 0. */
static inline uint16_t recency_day(int64_t day)
{
    return (uint16_t)(day < 1 ? 1 : day > UINT16_MAX ? UINT16_MAX : day);
}

/* Replaces the member's day. True: it had none. */
bool recency_put(struct mem *m, struct recency *r, uint32_t ordinal, uint16_t day);
void recency_drop(struct mem *m, struct recency *r, uint32_t ordinal);
/* Removes the positions in `gone` from one chunk. */
void recency_drop_chunk(struct mem *m, struct recency *r, uint32_t chunk, const uint64_t *gone);
void recency_close(struct mem *m, struct recency *r);

/* 0: not seen. */
uint16_t recency_get(const struct recency *r, uint32_t ordinal);
/* Fills the bitmap `out` with the members of the chunk that were seen on `day` or later. */
void recency_since(const struct recency *r, uint32_t chunk, uint16_t day, const struct kernels *k,
                   uint64_t *out);
/* Iterates over a chunk's members in position order; `*at` starts at 0. False at the end. */
bool recency_next(const struct recency_chunk *c, uint32_t *at, struct recency_pair *out);
uint64_t recency_bytes(const struct recency *r);

#endif

/* A nullable column of numbers, one per ordinal.
 *
 * Each chunk has a presence bitmap, the minimum and maximum since its last rebuild (bounds, perhaps
 * not tight), and the values as unsigned offsets from `base` in 1, 2, 4 or 8 bytes. A value that
 * does not fit triggers a rebuild, which may widen the chunk but never narrows it. */
#ifndef SEGMENT_INDEX_COLUMN_H
#define SEGMENT_INDEX_COLUMN_H

#include "mem.h"

#include <stdbool.h>

struct column_chunk {
    uint8_t *data;
    uint64_t *exists; /* NULL: the chunk has no values */
    uint64_t base;    /* value = base + stored, modulo 2^64 */
    int64_t min, max;
    uint32_t n;   /* values present */
    uint32_t cap; /* values that `data` has room for, a multiple of 64; the rest do not exist */
    uint8_t width;
};

struct column {
    struct column_chunk *chunks;
    uint32_t n_chunks;
    uint64_t n;
};

void column_put(struct mem *m, struct column *c, uint32_t ordinal, int64_t value);
bool column_drop(struct mem *m, struct column *c, uint32_t ordinal);
bool column_get(const struct column *c, uint32_t ordinal, int64_t *out);
/* Removes the positions in `gone` from one chunk and wipes their values. */
void column_drop_chunk(struct mem *m, struct column *c, uint32_t chunk, const uint64_t *gone);
void column_close(struct mem *m, struct column *c);
/* NULL if the chunk has no values. */
const struct column_chunk *column_chunk_at(const struct column *c, uint32_t chunk);
/* Returns the chunk, creating an empty one if needed. */
struct column_chunk *column_ensure_chunk(struct mem *m, struct column *c, uint32_t chunk);

static inline uint64_t column_raw(const struct column_chunk *c, uint32_t low)
{
    switch (c->width) {
    case 1:
        return c->data[low];
    case 2:
        return ((const uint16_t *)(const void *)c->data)[low];
    case 4:
        return ((const uint32_t *)(const void *)c->data)[low];
    default:
        return ((const uint64_t *)(const void *)c->data)[low];
    }
}
static inline bool column_chunk_has(const struct column_chunk *c, uint32_t low)
{
    return c && bit_get(c->exists, low);
}
/* The position must exist. */
static inline int64_t column_chunk_value(const struct column_chunk *c, uint32_t low)
{
    return (int64_t)(c->base + column_raw(c, low));
}

#endif

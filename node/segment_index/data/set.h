/* A set of ordinals: the members that have one tag, channel, namespace or trait value.
 *
 * Up to two ordinals are stored inline, and up to set_vector_max in one sorted vector. Larger sets
 * have one container per chunk: empty, a sorted array of up to CONTAINER_ARRAY_MAX 16-bit
 * positions, or a bitmap. The thresholds for shrinking are lower than those for growing. */
#ifndef SEGMENT_INDEX_SET_H
#define SEGMENT_INDEX_SET_H

#include "mem.h"

#include <stdbool.h>

enum {
    SET_FEW_MAX = 2,
    SET_VECTOR_MIN = 64,
    SET_VECTOR_MAX = 4096,
    SET_VECTOR_PER_CHUNK = 32,
    CONTAINER_ARRAY_MAX = 1024,
    CONTAINER_BITMAP_MIN = 512,
};

enum set_kind { SET_FEW, SET_VECTOR, SET_CHUNKED };
enum container_kind { CONTAINER_EMPTY, CONTAINER_ARRAY, CONTAINER_BITMAP };

struct container {
    union {
        uint16_t *array;
        uint64_t *bitmap;
    } u;
    uint32_t n;
    uint16_t cap; /* of the array */
    uint8_t kind;
};

struct set {
    union {
        uint32_t few[SET_FEW_MAX];
        uint32_t *vector;
        struct container *chunks;
    } u;
    uint32_t n;
    uint32_t cap : 30; /* vector capacity, or number of containers */
    uint32_t kind : 2;
};

/* The largest vector for a set over `n_chunks` chunks; beyond it, containers are smaller and
 * faster. A set converts back to a vector at half this size. */
static inline uint32_t set_vector_max(uint32_t n_chunks)
{
    if (n_chunks >= SET_VECTOR_MAX / SET_VECTOR_PER_CHUNK)
        return SET_VECTOR_MAX;
    uint32_t n = n_chunks * SET_VECTOR_PER_CHUNK;
    return n < SET_VECTOR_MIN ? SET_VECTOR_MIN : n;
}

/* Both are idempotent; true when the set changed. */
bool set_add(struct mem *m, struct set *s, uint32_t ordinal);
bool set_remove(struct mem *m, struct set *s, uint32_t ordinal);
/* Removes the positions in `gone` from one chunk. */
void set_remove_chunk(struct mem *m, struct set *s, uint32_t chunk, const uint64_t *gone);
bool set_has(const struct set *s, uint32_t ordinal);
void set_close(struct mem *m, struct set *s);
/* Loads an empty set. Call set_load with the total size, then load each chunk in ascending order,
 * as a bitmap of `n` members or as a sorted array of positions. */
void set_load(struct mem *m, struct set *s, uint32_t n, uint32_t n_chunks);
void set_load_bitmap(struct mem *m, struct set *s, uint32_t chunk, const uint64_t *words,
                     uint32_t n);
void set_load_array(struct mem *m, struct set *s, uint32_t chunk, const uint16_t *array,
                    uint32_t n);

/* One chunk of a set, borrowed until the set changes. */
struct set_view {
    enum { VIEW_EMPTY, VIEW_ARRAY, VIEW_WIDE, VIEW_BITMAP } kind;
    const uint16_t *array; /* VIEW_ARRAY: sorted positions */
    const uint32_t *wide;  /* VIEW_WIDE: sorted ordinals, all of the chunk */
    const uint64_t *bitmap;
    uint32_t n;
};

void set_view_chunk(const struct set *s, uint32_t chunk, struct set_view *out);

static inline uint32_t set_view_at(const struct set_view *v, uint32_t i)
{
    return v->kind == VIEW_WIDE ? low_of(v->wide[i]) : v->array[i];
}
bool set_view_has(const struct set_view *v, uint32_t low);

#endif

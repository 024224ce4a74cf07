/* A part of a chunk's values. It is so short that the arrays which a report derives from it stay in
 * the first cache. */
#ifndef SEGMENT_INDEX_SLICE_H
#define SEGMENT_INDEX_SLICE_H

#include "values.h"

#include <base/arena.h>

enum { SLICE_WORDS = 32, SLICE_SIZE = 64 * SLICE_WORDS };

struct slice {
    const uint64_t *present;
    const int64_t *at;
};

static inline struct slice slice_of(const struct values *v, size_t first_word)
{
    return (struct slice){v->present + first_word, v->at + 64 * first_word};
}

/* Runs the block for each set bit of a slice's bitmap, with `low` set. */
#define SLICE_EACH(words, low, block)                                                              \
    for (size_t w_ = 0; w_ < SLICE_WORDS; w_++) {                                                  \
        uint64_t bits_ = (words)[w_];                                                              \
        if (bits_ == UINT64_MAX) {                                                                 \
            _Pragma("GCC unroll 8") for (size_t i_ = 0; i_ < 64; i_++)                             \
            {                                                                                      \
                const size_t low = w_ * 64 + i_;                                                   \
                block                                                                              \
            }                                                                                      \
            continue;                                                                              \
        }                                                                                          \
        for (; bits_; bits_ &= bits_ - 1) {                                                        \
            const size_t low = w_ * 64 + (unsigned)__builtin_ctzll(bits_);                         \
            block                                                                                  \
        }                                                                                          \
    }

/* For bitmaps, which the kernels read 64 bytes at a time. NULL: no memory. */
static inline void *slice_alloc_aligned(struct arena *arena, size_t size)
{
    enum { ALIGN = _Alignof(struct values) };
    uint8_t *p = arena_alloc(arena, size + ALIGN);
    return p ? p + (0 - (uintptr_t)p) % ALIGN : NULL;
}

static inline struct values *values_in_arena(struct arena *arena)
{
    return slice_alloc_aligned(arena, sizeof(struct values));
}

#endif

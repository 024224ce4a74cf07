/* Exact arithmetic on the 64-bit lanes of a piece. A lane whose result does not fit becomes hard:
 * it is evaluated again on its own, with the wide numbers of segment/value.h. */
#ifndef SEGMENT_INDEX_FORMULA_LANES_H
#define SEGMENT_INDEX_FORMULA_LANES_H

#include "formula_kernels.h"

#include <string.h>

/* A bit for each lane. */
struct mask {
    uint64_t words[PIECE_WORDS];
};

/* The lanes of a chunk's bitmap from position `first` on. */
static inline struct mask mask_at(const uint64_t *bitmap, uint32_t first)
{
    struct mask m;
    memcpy(m.words, bitmap + first / 64, sizeof m.words);
    return m;
}
static inline void mask_put(uint64_t *bitmap, uint32_t first, struct mask m)
{
    memcpy(bitmap + first / 64, m.words, sizeof m.words);
}
static inline struct mask mask_and(struct mask a, struct mask b)
{
    for (size_t w = 0; w < PIECE_WORDS; w++)
        a.words[w] &= b.words[w];
    return a;
}
static inline struct mask mask_or(struct mask a, struct mask b)
{
    for (size_t w = 0; w < PIECE_WORDS; w++)
        a.words[w] |= b.words[w];
    return a;
}
static inline struct mask mask_but(struct mask a, struct mask b)
{
    for (size_t w = 0; w < PIECE_WORDS; w++)
        a.words[w] &= ~b.words[w];
    return a;
}
static inline bool mask_any(struct mask m)
{
    uint64_t any = 0;
    for (size_t w = 0; w < PIECE_WORDS; w++)
        any |= m.words[w];
    return any != 0;
}

/* Runs the statement that follows for each lane `i` of the mask. */
#define MASK_EACH(m, i)                                                                            \
    for (uint32_t w_ = 0, (i) = 0; w_ < PIECE_WORDS; w_++)                                         \
        for (uint64_t bits_ = (m).words[w_];                                                       \
             bits_ && ((i) = w_ * 64 + (uint32_t)__builtin_ctzll(bits_), true);                    \
             bits_ &= bits_ - 1)

/* A number for each lane. */
struct numbers {
    const int64_t *at; /* NULL: each is `all` */
    int64_t all;
    uint64_t most;   /* bounds the magnitudes of the lanes that matter */
    bool is_natural; /* true: none of them is negative */
};

static inline uint64_t magnitude_of(int64_t n)
{
    return n < 0 ? 0 - (uint64_t)n : (uint64_t)n;
}
static inline struct numbers numbers_all(int64_t n)
{
    return (struct numbers){.all = n, .most = magnitude_of(n)};
}
static inline struct numbers numbers_at(const int64_t *at)
{
    return (struct numbers){.at = at, .most = UINT64_MAX};
}
static inline int64_t numbers_get(struct numbers a, uint32_t lane)
{
    return a.at ? a.at[lane] : a.all;
}

struct lanes {
    const struct kernels *kernels;
    const struct formula_kernels *loops;
    struct mask hard;
};

/* Only the lanes in `among` matter. A result is written to `room`, or is one of the operands. An
 * operand may be in `room` already. */

/* The numbers as an array. */
const int64_t *lanes_spread(const struct lanes *l, struct numbers a, int64_t *room);
/* The numbers in `room`. */
struct numbers lanes_copy(const struct lanes *l, struct numbers a, int64_t *room);
/* `b` in the lanes of `taken`, and else `a`. `b` is not in `room`. */
struct numbers lanes_blend(const struct lanes *l, struct numbers a, struct numbers b,
                           struct mask taken, int64_t *room);
struct mask lanes_within(const struct lanes *l, struct numbers a, int64_t lo, int64_t hi,
                         struct mask among);
struct numbers lanes_add(struct lanes *l, struct numbers a, struct numbers b, bool subtracts,
                         struct mask among, int64_t *room);
struct numbers lanes_multiply(struct lanes *l, struct numbers a, struct numbers b,
                              struct mask among, int64_t *room);
/* Negates the lanes of `chosen`, and keeps the others. */
struct numbers lanes_negate(struct lanes *l, struct numbers a, struct mask chosen, int64_t *room);
/* The divisors are positive. The quotient is rounded down, or half away from zero. */
struct numbers lanes_divide(struct numbers a, struct numbers b, bool to_nearest, struct mask among,
                            int64_t *room);

/* a * x against b * y, which never overflows. */
struct sides {
    struct numbers a, x, b, y;
};
/* Multiplies out if all products fit. `x` may be in room[0], and `y` in room[1]. */
struct sides lanes_sides(struct lanes *l, struct sides s, struct mask among,
                         int64_t (*room)[PIECE]);
/* The lanes in which the left side is less, or else greater. */
struct mask lanes_less(const struct lanes *l, const struct sides *s, bool is_less,
                       struct mask among);

#endif

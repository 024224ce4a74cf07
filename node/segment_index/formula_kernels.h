/* The inner loops of measures. Each works on the 64-bit lanes of one piece of a chunk. Arithmetic
 * wraps, so lanes without a value may hold anything. `out` may be one of the inputs. */
#ifndef SEGMENT_INDEX_FORMULA_KERNELS_H
#define SEGMENT_INDEX_FORMULA_KERNELS_H

#include "kernels.h"

#include <segment/measure.h>

/* A few pieces fit the first-level cache. */
enum { PIECE = 512, PIECE_WORDS = PIECE / 64 };

/* Today, in years that begin on 1 March: a day's place in such a year is the same in all years. */
struct calendar {
    int32_t today, year;
    int32_t starts[3]; /* of the year before, of this year, and of the next */
};

/* Limits of the haversine, which rises with the distance. */
struct rings {
    float near, far;
    int64_t beyond; /* stands for any distance beyond `far` */
};

struct formula_kernels {
    /* base + each of `n` unsigned numbers of `width` bytes. */
    void (*widen)(const void *data, uint8_t width, size_t n, uint64_t base, int64_t *out);
    void (*fill)(int64_t value, int64_t *out);
    /* Overwrites the lanes that have a bit in `taken`. */
    void (*blend)(const int64_t *a, const uint64_t *taken, int64_t *out);
    void (*blend_one)(int64_t value, const uint64_t *taken, int64_t *out);
    /* A bound of the magnitudes of the lanes in `among`, at most twice too high. */
    uint64_t (*bound)(const int64_t *a, const uint64_t *among);
    void (*add)(const int64_t *a, const int64_t *b, int64_t *out);
    void (*subtract)(const int64_t *a, const int64_t *b, int64_t *out);
    void (*multiply)(const int64_t *a, const int64_t *b, int64_t *out);
    void (*scale)(const int64_t *a, int64_t factor, int64_t *out);
    /* -1, 0 or 1. */
    void (*order)(const int64_t *a, const int64_t *b, int64_t *out);
    void (*bucket)(const uint64_t *members, size_t n, uint64_t salt, int64_t *out);
    /* MEASURE_YEAR to MEASURE_AGE, of days in the years 1 to 9999. */
    void (*date)(enum measure_kind kind, const struct calendar *c, const int64_t *days,
                 int64_t *out);
    /* Of two valid places in millionths of degrees: 0 if near, `beyond` if far, else -1. The
     * haversine is off by less than RINGS_ERROR of itself. */
    void (*rings)(const int64_t *const degrees[4], const struct rings *r, int64_t *out);
};
#define RINGS_ERROR 1e-4

/* The kernels of the same instruction set. */
const struct formula_kernels *formula_kernels_of(const struct kernels *k);
extern const struct formula_kernels formula_kernels_plain, formula_kernels_avx2,
    formula_kernels_avx512;

#endif

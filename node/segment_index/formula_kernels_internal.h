/* The kernels of measures, compiled once per instruction set like kernels_internal.h. The including
 * file defines FORMULA_KERNELS, the table's name. */
#include "formula_kernels.h"

#include <segment/value.h>

/* A lane depends only on the same lane of the inputs, so `out` may be one of them. */
#if defined(__clang__)
#define EACH_LANE(i, n) for (size_t i = 0; (i) < (n); (i)++)
#else
#define EACH_LANE(i, n)                                                                            \
    _Pragma("GCC ivdep") _Pragma("GCC unroll 4") for (size_t i = 0; (i) < (n); (i)++)
#endif

static void kernel_widen(const void *data, uint8_t width, size_t n, uint64_t base, int64_t *out)
{
    if (width == 1) {
        EACH_LANE (i, n)
            out[i] = (int64_t)(base + ((const uint8_t *)data)[i]);
    } else if (width == 2) {
        EACH_LANE (i, n)
            out[i] = (int64_t)(base + ((const uint16_t *)data)[i]);
    } else if (width == 4) {
        EACH_LANE (i, n)
            out[i] = (int64_t)(base + ((const uint32_t *)data)[i]);
    } else {
        EACH_LANE (i, n)
            out[i] = (int64_t)(base + ((const uint64_t *)data)[i]);
    }
}

static void kernel_fill(int64_t value, int64_t *out)
{
    EACH_LANE (i, PIECE)
        out[i] = value;
}

/* All ones if the word has the bit. */
static inline int64_t lane_of(uint64_t word, size_t bit)
{
#define BITS_4(n) UINT64_C(1) << (n), UINT64_C(2) << (n), UINT64_C(4) << (n), UINT64_C(8) << (n)
#define BITS_16(n) BITS_4(n), BITS_4((n) + 4), BITS_4((n) + 8), BITS_4((n) + 12)
    static const uint64_t BITS[64] = {BITS_16(0), BITS_16(16), BITS_16(32), BITS_16(48)};
    return -(int64_t)((word & BITS[bit]) == BITS[bit]);
}

static void kernel_blend(const int64_t *a, const uint64_t *taken, int64_t *out)
{
    for (size_t w = 0; w < PIECE_WORDS; w++, a += 64, out += 64) {
        uint64_t word = taken[w];
        if (word) {
            EACH_LANE (i, 64)
                out[i] ^= (out[i] ^ a[i]) & lane_of(word, i);
        }
    }
}

static void kernel_blend_one(int64_t value, const uint64_t *taken, int64_t *out)
{
    for (size_t w = 0; w < PIECE_WORDS; w++, out += 64) {
        uint64_t word = taken[w];
        if (word) {
            EACH_LANE (i, 64)
                out[i] ^= (out[i] ^ value) & lane_of(word, i);
        }
    }
}

static uint64_t kernel_bound(const int64_t *a, const uint64_t *among)
{
    int64_t bits = 0;
    for (size_t w = 0; w < PIECE_WORDS; w++, a += 64) {
        uint64_t word = among[w];
        EACH_LANE (i, 64)
            bits |= (a[i] ^ -(int64_t)(a[i] < 0)) & lane_of(word, i);
    }
    return (uint64_t)bits + 1;
}

static void kernel_add(const int64_t *a, const int64_t *b, int64_t *out)
{
    EACH_LANE (i, PIECE)
        out[i] = (int64_t)((uint64_t)a[i] + (uint64_t)b[i]);
}

static void kernel_subtract(const int64_t *a, const int64_t *b, int64_t *out)
{
    EACH_LANE (i, PIECE)
        out[i] = (int64_t)((uint64_t)a[i] - (uint64_t)b[i]);
}

static void kernel_multiply(const int64_t *a, const int64_t *b, int64_t *out)
{
    EACH_LANE (i, PIECE)
        out[i] = (int64_t)((uint64_t)a[i] * (uint64_t)b[i]);
}

static void kernel_scale(const int64_t *a, int64_t factor, int64_t *out)
{
    EACH_LANE (i, PIECE)
        out[i] = (int64_t)((uint64_t)a[i] * (uint64_t)factor);
}

static void kernel_order(const int64_t *a, const int64_t *b, int64_t *out)
{
    EACH_LANE (i, PIECE)
        out[i] = (int64_t)(a[i] > b[i]) - (int64_t)(a[i] < b[i]);
}

static void kernel_bucket(const uint64_t *members, size_t n, uint64_t salt, int64_t *out)
{
    EACH_LANE (i, n)
        out[i] = value_bucket(salt, members[i]);
}

/* --- dates --- */

/* A date by its year that begins on 1 March, and the days since then. */
struct march_date {
    uint32_t year, day;
};

static inline struct march_date march_date_of(int64_t day)
{
    uint32_t quarters = 4 * ((uint32_t)day + 719468) + 3;
    uint32_t century = quarters / 146097, within = (quarters - century * 146097) | 3;
    uint32_t year = within / 1461;
    return (struct march_date){century * 100 + year, (within - year * 1461) / 4};
}

/* March is 0. */
static inline uint32_t month_of(struct march_date d)
{
    return (d.day * 2141 + 1305) >> 16;
}

/* 29 February is the last day of its year. In a shorter year, that place is the next 1 March. */
static inline uint32_t days_until(const struct calendar *c, struct march_date d)
{
    uint32_t least = d.day + (uint32_t)(c->starts[2] - c->today);
    for (int i = 0; i < 2; i++) { /* a day that has passed wraps to a great number */
        uint32_t days = d.day + (uint32_t)(c->starts[i] - c->today);
        least = days < least ? days : least;
    }
    return least;
}

static inline uint32_t years_since(const struct calendar *c, struct march_date d)
{
    return (uint32_t)c->year - d.year - (d.day > (uint32_t)(c->today - c->starts[1]));
}

static void kernel_date(enum measure_kind kind, const struct calendar *calendar,
                        const int64_t *days, int64_t *out)
{
    const struct calendar c = *calendar;
#define OF_DATES(value)                                                                            \
    EACH_LANE (i, PIECE) {                                                                         \
        struct march_date d = march_date_of(days[i]);                                              \
        out[i] = (value);                                                                          \
    }
    if (kind == MEASURE_YEAR) {
        OF_DATES(d.year + (month_of(d) >= 10))
    } else if (kind == MEASURE_MONTH) {
        OF_DATES(month_of(d) >= 10 ? month_of(d) - 9 : month_of(d) + 3)
    } else if (kind == MEASURE_DAY) {
        OF_DATES(d.day - ((month_of(d) * 979 + 15) >> 5) + 1)
    } else if (kind == MEASURE_ANNIVERSARY) {
        OF_DATES(days_until(&c, d))
    } else {
        OF_DATES(years_since(&c, d))
    }
}

/* --- places --- */

static inline uint32_t apart(int64_t a, int64_t b)
{
    uint32_t d = (uint32_t)a - (uint32_t)b;
    return d < 0 - d ? d : 0 - d;
}

/* Of half an angle of up to 180 degrees, given in millionths. The series is off by 4e-6 at most. */
static inline float half_sine(uint32_t millionths)
{
    float x = (float)(int32_t)millionths * 8.72664626e-9F, y = x * x;
    return x * (1 + y * (-1.F / 6 + y * (1.F / 120 + y * (-1.F / 5040 + y * (1.F / 362880)))));
}

static inline float cosine(int64_t latitude)
{
    return half_sine(180000000 - 2 * apart(latitude, 0));
}

static void kernel_rings(const int64_t *const degrees[4], const struct rings *rings, int64_t *out)
{
    const int64_t *lat = degrees[0], *lon = degrees[1], *to_lat = degrees[2], *to_lon = degrees[3];
    const struct rings r = *rings;
    EACH_LANE (i, PIECE) {
        uint32_t one_way = apart(lon[i], to_lon[i]), other_way = 360000000 - one_way;
        float north = half_sine(apart(lat[i], to_lat[i]));
        float east = half_sine(one_way < other_way ? one_way : other_way);
        float h = north * north + cosine(lat[i]) * cosine(to_lat[i]) * east * east;
        int32_t is_near = h<r.near, is_far = h> r.far;
        out[i] = (r.beyond & -(int64_t)is_far) | (int64_t)((is_near | is_far) - 1);
    }
}

const struct formula_kernels FORMULA_KERNELS = {
    .widen = kernel_widen,
    .fill = kernel_fill,
    .blend = kernel_blend,
    .blend_one = kernel_blend_one,
    .bound = kernel_bound,
    .add = kernel_add,
    .subtract = kernel_subtract,
    .multiply = kernel_multiply,
    .scale = kernel_scale,
    .order = kernel_order,
    .bucket = kernel_bucket,
    .date = kernel_date,
    .rings = kernel_rings,
};

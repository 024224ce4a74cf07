/* Private to the generator. */
#ifndef GEN_INTERNAL_H
#define GEN_INTERNAL_H

#include <base/hash.h>
#include <gen/gen.h>
#include <gen/permute.h>

/* Limited by the range of phone numbers, the scarcest identity values. */
#define GEN_PERSONS_MAX UINT64_C(7000000000)

enum {
    GEN_LAGS = 8,                     /* number of distinct lags that a late event can have */
    GEN_STEP_LEAST_MS = GEN_LAGS + 1, /* each lag has its own millisecond between two steps */
};

/* Each use of random numbers draws from its own sequence. */
enum gen_use { GEN_USE_PERSON = 1, GEN_USE_EVENT, GEN_USE_RESENT, GEN_USE_ORDER, GEN_USE_VALUE };

/* A uniform 64-bit number of (seed, use, n). */
static inline uint64_t gen_hash(uint64_t seed, enum gen_use use, uint64_t n)
{
    uint64_t key = hash_u64(seed * UINT64_C(0x9E3779B97F4A7C15) + (uint64_t)use);
    return hash_u64((n ^ key) + UINT64_C(0xD1B54A32D192ED03));
}

/* The end of the i-th of `n` even pieces of `total`. */
static inline uint64_t gen_wave_end(uint64_t total, unsigned n, unsigned i)
{
    return total / n * (i + 1) + total % n * (i + 1) / n;
}
static inline uint64_t gen_wave_size(const struct gen_wave *w)
{
    return w->n_parts + w->n_links + w->n_extra + w->n_resent;
}

#endif

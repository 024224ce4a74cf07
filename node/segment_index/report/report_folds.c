#include "report_folds.h"

#include "kernels.h"

enum { MANTISSA_BITS = 52 };

static inline void widen(struct report_cell *c, int64_t value)
{
    c->members++;
    c->least = value < c->least ? value : c->least;
    c->most = value > c->most ? value : c->most;
}

void report_fold_members(const uint64_t *members, const uint32_t *groups, struct report_cell *cells)
{
    if (groups) {
        SLICE_EACH(members, low, { cells[groups[low]].members++; })
        return;
    }
    for (size_t w = 0; w < SLICE_WORDS; w++)
        cells->members += (unsigned)__builtin_popcountll(members[w]);
}

void report_fold_sums(struct slice v, const uint32_t *groups, struct report_cell *cells)
{
    if (groups) {
        SLICE_EACH(v.present, low, { cells[groups[low]].sum += v.at[low]; })
        return;
    }
    wide_t sum = cells->sum;
    SLICE_EACH(v.present, low, { sum += v.at[low]; })
    cells->sum = sum;
}

void report_fold_ranges(struct slice v, const uint32_t *groups, struct report_cell *cells)
{
    if (groups) {
        SLICE_EACH(v.present, low, { widen(&cells[groups[low]], v.at[low]); })
        return;
    }
    struct report_cell cell = *cells;
    SLICE_EACH(v.present, low, { widen(&cell, v.at[low]); })
    *cells = cell;
}

/* --- buckets --- */

/* Rises with the value, by 2^MANTISSA_BITS where that doubles: the bits of an IEEE double. */
static inline int64_t logarithm_of(int64_t value)
{
    const int64_t one = INT64_C(1023) << MANTISSA_BITS, sign = value < 0 ? -1 : 0;
    double magnitude = (double)(value ^ sign) + 1;
    int64_t bits;
    memcpy(&bits, &magnitude, sizeof bits);
    return (bits - one) ^ sign;
}

struct report_scale report_scale_of(const struct report_search *s, struct report_cell *buckets,
                                    uint32_t n_buckets)
{
    struct report_scale scale = {.least = s->least,
                                 .span = (uint64_t)s->most - (uint64_t)s->least,
                                 .base = logarithm_of(s->least),
                                 .buckets = buckets};
    uint64_t doublings = (uint64_t)(logarithm_of(s->most) - scale.base);
    scale.is_linear = scale.span < n_buckets || doublings >> MANTISSA_BITS == 0;
    while ((scale.is_linear ? scale.span : doublings) >> scale.shift >= n_buckets)
        scale.shift++;
    return scale;
}

/* A bucket's ends seldom move. */
static inline void add_at(const struct report_scale *s, uint64_t offset, int64_t value)
{
    struct report_cell *c = &s->buckets[offset >> s->shift];
    if (__builtin_expect(value < c->least || value > c->most, 0))
        widen(c, value);
    else
        c->members++;
}

static inline void add_to_bucket(const struct report_scale *s, int64_t value)
{
    uint64_t offset = (uint64_t)value - (uint64_t)s->least;
    if (offset <= s->span)
        add_at(s, s->is_linear ? offset : (uint64_t)(logarithm_of(value) - s->base), value);
}

static void fold_one_search(struct slice v, const struct report_scale s)
{
    if (s.span == UINT64_MAX) {
        SLICE_EACH(v.present, low,
                   { add_at(&s, (uint64_t)(logarithm_of(v.at[low]) - s.base), v.at[low]); })
        return;
    }
    uint64_t within[SLICE_WORDS];
    kernels_get()->range64((const uint64_t *)v.at, SLICE_SIZE, (uint64_t)s.least,
                           (uint64_t)s.least + s.span, within);
    for (size_t w = 0; w < SLICE_WORDS; w++)
        within[w] &= v.present[w];
    SLICE_EACH(within, low, { add_to_bucket(&s, v.at[low]); })
}

void report_fold_buckets(struct slice v, const uint32_t *groups,
                         const struct report_scale *const *scales)
{
    if (groups) {
        SLICE_EACH(v.present, low, {
            const struct report_scale *s = scales[groups[low]];
            if (s)
                add_to_bucket(s, v.at[low]);
        })
    } else if (scales[0]) {
        fold_one_search(v, *scales[0]);
    }
}

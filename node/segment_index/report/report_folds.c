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

static struct report_scale report_scale_of(const struct report_search *s,
                                           struct report_cell *buckets, uint32_t n_buckets)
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

static inline void add_events(struct report_cell *c, int64_t number, int32_t count)
{
    if (count > 0)
        widen(c, number);
    c->members += (uint64_t)(int64_t)(count - (count > 0));
}

void report_fold_events(const int64_t *numbers, const int32_t *counts, const uint32_t *groups,
                        size_t n, struct report_cell *ranges,
                        const struct report_scale *const *scales)
{
    for (size_t i = 0; ranges && i < n; i++)
        add_events(&ranges[groups[i]], numbers[i], counts[i]);
    for (size_t i = 0; scales && i < n; i++) {
        const struct report_scale *s = scales[groups[i]];
        uint64_t offset = s ? (uint64_t)numbers[i] - (uint64_t)s->least : 0;
        if (!s || offset > s->span)
            continue;
        if (!s->is_linear)
            offset = (uint64_t)(logarithm_of(numbers[i]) - s->base);
        add_events(&s->buckets[offset >> s->shift], numbers[i], counts[i]);
    }
}

/* --- all searches --- */

bool report_searches_init(struct report_searches *s, const struct report_round *round,
                          struct arena *arena)
{
    s->n_buckets = round->n_searches * round->buckets;
    s->scales = arena_alloc(arena, (round->n_searches + 1) * sizeof *s->scales);
    s->buckets = arena_alloc(arena, (s->n_buckets + 1) * sizeof *s->buckets);
    if (!s->scales || !s->buckets)
        return false;
    for (size_t i = 0; i < s->n_buckets; i++)
        s->buckets[i] = report_cell_empty(TOTAL_PERCENTILE);
    for (size_t i = 0; i < round->n_searches; i++)
        s->scales[i] =
            report_scale_of(&round->searches[i], &s->buckets[i * round->buckets], round->buckets);
    return true;
}

static int compare_search(const struct report_round *round, size_t search,
                          const struct report_label *labels, size_t n_keys)
{
    return report_labels_compare(&round->labels[round->searches[search].group * n_keys], labels,
                                 n_keys);
}

size_t report_searches_find(const struct report_round *round, const struct report_label *labels,
                            size_t n_keys, size_t *end)
{
    size_t from = 0;
    for (size_t to = round->n_searches; from < to;) {
        size_t middle = from + (to - from) / 2;
        if (compare_search(round, middle, labels, n_keys) < 0)
            from = middle + 1;
        else
            to = middle;
    }
    *end = from;
    while (*end < round->n_searches && compare_search(round, *end, labels, n_keys) == 0)
        ++*end;
    return from;
}

bool report_searches_share(const struct report_searches *s, struct arena *arena,
                           struct report_share *out)
{
    size_t n = 0;
    for (size_t i = 0; i < s->n_buckets; i++)
        n += (int64_t)s->buckets[i].members > 0;
    out->buckets = arena_alloc(arena, (n + 1) * sizeof *out->buckets);
    for (size_t i = 0; out->buckets && i < s->n_buckets; i++) {
        if ((int64_t)s->buckets[i].members > 0)
            out->buckets[out->n_buckets++] = (struct report_bucket){(uint32_t)i, s->buckets[i]};
    }
    return out->buckets != NULL;
}

#include "report_columns.h"

#include <string.h>

/* A tally has a count above COUNT_SHIFT bits, and in them a sum of distances from the column's
 * least value. So a member costs one addition. */
enum { NO_VALUE = SLICE_SIZE - 1, DISTANCE_BITS = 31, COUNT_SHIFT = DISTANCE_BITS + CHUNK_BITS };
#define ONE_MEMBER (UINT64_C(1) << COUNT_SHIFT)

static uint64_t span_of(const struct column_chunk *c)
{
    return (uint64_t)c->max - (uint64_t)c->min;
}

static uint64_t least_stored(const struct column_chunk *c)
{
    return (uint64_t)c->min - c->base;
}

bool report_column_is_key(const struct formula_column *c)
{
    return c->values->width <= 2 && span_of(c->values) < NO_VALUE;
}

bool report_column_is_narrow(const struct formula_column *c)
{
    return span_of(c->values) >> DISTANCE_BITS == 0;
}

static inline uint64_t stored_at(const void *data, size_t width, size_t i)
{
    return width == 0   ? 0
           : width == 1 ? ((const uint8_t *)data)[i]
           : width == 2 ? ((const uint16_t *)data)[i]
           : width == 4 ? ((const uint32_t *)data)[i]
                        : ((const uint64_t *)data)[i];
}

/* The widths are constants, so that each pair gets a loop of its own. */
static inline __attribute__((always_inline)) void tally_as(const struct report_places *p,
                                                           size_t key_width,
                                                           const struct column_chunk *c,
                                                           size_t width, uint64_t *out)
{
    const void *keys = p->key->data, *values = c ? c->data : NULL;
    const uint64_t first_key = least_stored(p->key), one = ONE_MEMBER - (c ? least_stored(c) : 0);
    for (size_t first = 0; first < CHUNK_WORDS; first += SLICE_WORDS) {
        uint64_t keyed[SLICE_WORDS];
        for (size_t w = first; w < first + SLICE_WORDS; w++) {
            const uint64_t all = p->members[w] & (c ? c->exists[w] : UINT64_MAX);
            keyed[w - first] = all & p->key->exists[w];
            for (uint64_t bits = all & ~p->key->exists[w]; bits; bits &= bits - 1)
                out[NO_VALUE] +=
                    one + stored_at(values, width, w * 64 + (unsigned)__builtin_ctzll(bits));
        }
        SLICE_EACH(keyed, low, {
            out[stored_at(keys, key_width, first * 64 + low) - first_key] +=
                one + stored_at(values, width, first * 64 + low);
        })
    }
}

#define TALLY(bytes)                                                                               \
    (p->key->width == 1 ? tally_as(p, 1, c, bytes, out) : tally_as(p, 2, c, bytes, out))

/* Of the members that have a value in `c`; NULL: of all. */
static void tally(const struct report_places *p, const struct column_chunk *c, uint64_t *out)
{
    memset(out, 0, SLICE_SIZE * sizeof *out);
    if (!c)
        TALLY(0);
    else if (c->width == 2)
        TALLY(2);
    else if (c->width == 4)
        TALLY(4);
    else
        TALLY(c->width);
}

void report_places_find(const struct formula_column *key, const uint64_t *members,
                        struct report_places *out)
{
    const struct column_chunk *c = out->key = key->values;
    out->members = members;
    tally(out, NULL, out->tallies);
    memset(out->taken, 0, sizeof out->taken);
    for (uint32_t place = 0; place <= span_of(c); place++) {
        out->at[place] = (int64_t)(((uint64_t)c->min + place + (uint64_t)key->offset) * key->unit);
        if (out->tallies[place])
            bit_set(out->taken, place);
    }
    out->at[NO_VALUE] = 0;
    if (out->tallies[NO_VALUE])
        bit_set(out->taken, NO_VALUE);
    memcpy(out->present, out->taken, sizeof out->taken);
    if (!key->is_zero_if_absent)
        bit_clear(out->present, NO_VALUE);
}

void report_places_fold(const struct report_places *p, enum report_fold fold,
                        const struct formula_column *c, const uint32_t *groups,
                        struct report_cell *cells)
{
    uint64_t own[SLICE_SIZE];
    const uint64_t *tallies = p->tallies;
    if (c && (fold == TOTAL_SUM || !c->is_zero_if_absent)) {
        tally(p, c->values, own);
        tallies = own;
    }
    SLICE_EACH(p->taken, place, {
        const uint64_t n = tallies[place] >> COUNT_SHIFT;
        const uint64_t distances = tallies[place] % ONE_MEMBER;
        if (c && fold == TOTAL_SUM)
            cells[groups[place]].sum += ((wide_t)c->values->min * n + distances) * c->unit;
        else
            cells[groups[place]].members += n;
    })
}

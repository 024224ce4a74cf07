/* Most folds of a chunk take one pass, with one number for each position. Members for whom that is
 * not enough are doubtful, and are left to fold_keys.c. */
#include "fold_keys.h"
#include "kernels.h"

#include <assert.h>

enum { MASK_VALUES = 64 }; /* up to this many values of an enum, a word says which ones occur */

const uint32_t *fold_scan_values(const struct fold *f, struct scan *s)
{
    (void)scan_values(s, f->place);
    joined_translate(&f->values, s->values, s->n);
    return s->values;
}

/* The filter has left only rows with a number, unless a file is damaged. */
const int64_t *fold_scan_numbers(const struct fold *f, struct scan *s)
{
    if (f->gives_instant)
        return f->kind == FOLD_DAYS ? scan_orders(s) : scan_instants(s);
    if (!fold_joins_numbers(f))
        return scan_numbers(s, f->sum);
    const uint32_t *keys = scan_values(s, f->place);
    for (size_t i = 0, n = s->n; i < n; i++)
        (void)joined_at(&f->values, keys[i] ? joined_place(&f->values, keys[i] - 1) : LOOKUP_NONE,
                        &s->numbers[i]);
    return s->numbers;
}

wide_t fold_total(const struct fold *f, const struct scan_scope *scope)
{
    struct scan s;
    wide_t total = 0;
    assert(fold_is_additive(f->kind));
    for (scan_begin(&s, &f->rows, scope); scan_next(&s);) {
        const int64_t *sums = scan_sums(&s, f->sum);
        for (uint32_t i = 0; i < s.n; i++)
            total += sums[i];
    }
    return total;
}

bool fold_member(struct fold *f, const struct scan_scope *scope, int64_t *out)
{
    assert(!scope->among); /* else the rows of others would count */
    if (!fold_is_additive(f->kind))
        return fold_keys_member(f, scope, out);
    *out = wide_bounded(fold_total(f, scope));
    return true;
}

/* --- a chunk --- */

static void add_sums(const struct fold *f, struct scan *s, int64_t *at, uint64_t *doubtful)
{
    const int64_t *sums = scan_sums(s, f->sum);
    for (size_t i = 0, n = s->n; i < n; i++) {
        uint16_t low = s->lows[i];
        int64_t total;
        if (__builtin_expect(__builtin_add_overflow(at[low], sums[i], &total), false))
            bit_set(doubtful, low);
        at[low] = total;
    }
}

/* The other folds take each row for an event, so a correction makes its member doubtful. */
static void doubt_corrected(struct scan *s, uint64_t *doubtful)
{
    const int32_t *counts = scan_counts(s);
    int32_t any = 0;
    for (size_t i = 0, n = s->n; i < n; i++)
        any |= counts[i] <= 0;
    for (size_t i = 0; any && i < s->n; i++) {
        if (counts[i] <= 0)
            bit_set(doubtful, s->lows[i]);
    }
}

/* Keeps the greatest of the numbers, or of their complements, as an unsigned distance from the
 * least possible one. So a position can begin with 0. */
static uint64_t order_flip(enum events_fold kind)
{
    return fold_seeks_least(kind) ? (uint64_t)INT64_MAX : (uint64_t)INT64_MIN;
}

static void keep_extremes(const struct fold *f, struct scan *s, uint64_t *at, uint64_t *doubtful)
{
    const uint64_t flip = order_flip(f->kind), day = (uint64_t)(int64_t)s->day ^ flip;
    if (f->kind == FOLD_FIRST || f->kind == FOLD_LAST) {
        for (size_t i = 0, n = s->n; i < n; i++)
            at[s->lows[i]] = at[s->lows[i]] > day ? at[s->lows[i]] : day;
        return;
    }
    assert((f->kind == FOLD_MIN || f->kind == FOLD_MAX) &&
           (f->sum >= 0 || f->gives_instant || fold_joins_numbers(f)));
    const int64_t *numbers = fold_scan_numbers(f, s);
    for (size_t i = 0, n = s->n; i < n; i++) {
        uint64_t key = (uint64_t)numbers[i] ^ flip, *best = &at[s->lows[i]];
        if (__builtin_expect(key == 0, false))
            bit_set(doubtful, s->lows[i]);
        *best = *best > key ? *best : key;
    }
}

/* A position has its last day in the upper half, and the number of its days in the lower one. */
static void count_days(const struct scan *s, uint64_t *at)
{
    const uint64_t day = (uint32_t)s->day;
    for (size_t i = 0, n = s->n; i < n; i++) {
        uint64_t was = at[s->lows[i]];
        at[s->lows[i]] = day << 32 | ((uint32_t)was + ((was >> 32 != day) | (was == 0)));
    }
}

static void mark_values(const struct fold *f, struct scan *s, uint64_t *at)
{
    const uint32_t *values = fold_scan_values(f, s);
    for (size_t i = 0, n = s->n; i < n; i++)
        at[s->lows[i]] |= (uint64_t)(values[i] != 0) << (values[i] - 1) % MASK_VALUES;
}

static void take_piece(const struct fold *f, struct scan *s, int64_t *at, uint64_t *doubtful)
{
    if (fold_is_additive(f->kind)) {
        add_sums(f, s, at, doubtful);
        return;
    }
    doubt_corrected(s, doubtful);
    if (f->kind == FOLD_DAYS)
        count_days(s, (uint64_t *)at);
    else if (f->kind == FOLD_DISTINCT)
        mark_values(f, s, (uint64_t *)at);
    else
        keep_extremes(f, s, (uint64_t *)at, doubtful);
}

/* Turns the states of 64 positions into their values, and returns which have one. */
static uint64_t finish_word(enum events_fold kind, uint64_t *at)
{
    uint64_t present = UINT64_MAX;
    if (kind == FOLD_DAYS) {
        for (size_t i = 0; i < 64; i++)
            at[i] = (uint32_t)at[i];
    } else if (kind == FOLD_DISTINCT) {
        for (size_t i = 0; i < 64; i++)
            at[i] = (uint64_t)__builtin_popcountll(at[i]);
    } else if (fold_is_extreme(kind)) {
        kernels_get()->range64(at, 64, 1, UINT64_MAX, &present);
        for (size_t i = 0; i < 64; i++)
            at[i] ^= order_flip(kind);
    }
    return present;
}

void fold_chunk(struct fold *f, const struct scan_scope *scope, struct values *out)
{
    const uint64_t *among = scope->among;
    assert(among);
    if (f->kind == FOLD_TOP || fold_is_ranked(f->kind) ||
        (f->kind == FOLD_DAYS && f->gives_instant) ||
        (f->kind == FOLD_DISTINCT && joined_n(&f->values) > MASK_VALUES)) {
        memset(out->present, 0, sizeof out->present);
        fold_keys_chunk(f, scope, among, out);
        return;
    }
    _Alignas(64) uint64_t doubtful[CHUNK_WORDS] = {0};
    struct scan s;
    scan_begin(&s, &f->rows, scope);
    for (size_t w = 0; w < CHUNK_WORDS; w++) {
        if (among[w] || !s.are_few)
            memset(out->at + w * 64, 0, 64 * sizeof *out->at);
    }
    while (scan_next(&s))
        take_piece(f, &s, out->at, doubtful);
    for (size_t w = 0; w < CHUNK_WORDS; w++) {
        out->present[w] =
            among[w] ? among[w] & finish_word(f->kind, (uint64_t *)out->at + w * 64) : 0;
        doubtful[w] &= among[w];
    }
    fold_keys_chunk(f, scope, doubtful, out);
}

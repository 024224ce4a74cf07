#include "event_sums.h"

#include <assert.h>

size_t event_sums_want(struct event_sums *e, int column)
{
    e->is_wanted = true;
    if (column < 0)
        return 0;
    assert(e->n_columns < EVENT_FIELDS_MAX); /* a report's totals are distinct */
    e->columns[e->n_columns++] = (uint8_t)column;
    return e->n_columns;
}

bool event_sums_init(struct event_sums *e, size_t groups_max, struct arena *arena)
{
    const size_t n = (groups_max + 1) * (e->n_columns + 1);
    e->narrow = arena_alloc(arena, n * sizeof *e->narrow);
    e->wide = arena_alloc(arena, n * sizeof *e->wide);
    return e->narrow && e->wide;
}

void event_sums_add_group(struct event_sums *e)
{
    const size_t width = e->n_columns + 1, at = ++e->n_groups * width;
    memset(e->narrow + at, 0, width * sizeof *e->narrow);
    memset(e->wide + at, 0, width * sizeof *e->wide);
}

wide_t event_sums_get(const struct event_sums *e, uint32_t group, size_t place)
{
    const size_t at = group * (e->n_columns + 1) + place;
    return e->wide[at] + (wide_t)e->narrow[at] * (place ? METRIC_CENT : 1);
}

static void widen(struct event_sums *e)
{
    const size_t width = e->n_columns + 1;
    for (size_t at = width; at < (e->n_groups + 1) * width; at++) {
        e->wide[at] = event_sums_get(e, (uint32_t)(at / width), at % width);
        e->narrow[at] = 0;
    }
    e->n_rows = 0;
}

static void make_room(struct event_sums *e, uint32_t rows)
{
    if (e->n_rows > INT32_MAX)
        widen(e);
    e->n_rows += rows;
}

/* The piece's hundredths, in the block or in `room`. */
static const loose_i32 *cents_of(const struct scan *s, uint8_t column, int32_t *restrict room)
{
    const loose_i32 *cents = (const loose_i32 *)(const void *)metric_sum_column(s->block, column);
    if (s->is_whole)
        return cents + s->from;
    for (size_t i = 0, n = s->n; i < n; i++)
        room[i] = cents[s->from + s->rows[i]];
    return room;
}

static void add_narrow(int64_t *to, size_t width, const loose_i32 *numbers, size_t n,
                       const uint32_t *groups, bool is_one)
{
    if (is_one) {
        int64_t all = 0;
        for (size_t i = 0; i < n; i++)
            all += numbers[i];
        to[groups[0] * width] += all;
        return;
    }
#pragma GCC unroll 4
    for (size_t i = 0; i < n; i++)
        to[groups[i] * width] += numbers[i];
}

static void add_both(int64_t *to, size_t width, const int32_t *counts, const loose_i32 *cents,
                     size_t n, const uint32_t *groups)
{
#pragma GCC unroll 4
    for (size_t i = 0; i < n; i++) {
        int64_t *cells = to + groups[i] * width;
        cells[0] += counts[i];
        cells[1] += cents[i];
    }
}

void event_sums_add(struct event_sums *e, struct scan *s, const uint32_t *groups, bool is_one)
{
    const size_t width = e->n_columns + 1, n = s->n;
    int32_t room[SCAN_PIECE];
    if (!e->is_wanted)
        return;
    make_room(e, s->n);
    const bool has_both = !is_one && width > 1 && metric_sum_width(s->block, e->columns[0]) == 4;
    if (has_both)
        add_both(e->narrow, width, scan_counts(s), cents_of(s, e->columns[0], room), n, groups);
    else
        add_narrow(e->narrow, width, scan_counts(s), n, groups, is_one);
    for (size_t place = has_both ? 2 : 1; place < width; place++) {
        const uint8_t column = e->columns[place - 1];
        if (metric_sum_width(s->block, column) == 4) {
            add_narrow(e->narrow + place, width, cents_of(s, column, room), n, groups, is_one);
            continue;
        }
        const int64_t *millionths = scan_sums(s, column);
        for (size_t i = 0; i < n; i++)
            e->wide[groups[i] * width + place] += millionths[i];
    }
}

/* The usual `combo_width` and `is_whole` get a loop of their own. */
__attribute__((always_inline)) static inline void add_known(struct event_sums *e, struct scan *s,
                                                            enum metric_side side,
                                                            const uint32_t *by_combo,
                                                            uint8_t combo_width, bool is_whole)
{
    const uint8_t *combos = metric_combo_column(s->block, side) + (size_t)s->from * combo_width;
    const int8_t *counts = (const int8_t *)metric_count_column(s->block) + s->from;
    const loose_i32 *cents =
        (const loose_i32 *)(const void *)metric_sum_column(s->block, e->columns[0]) + s->from;
    const uint32_t n_combos = s->selection->metric->combos[side].n;
    int64_t *narrow = e->narrow;
    uint32_t left = 0;
#pragma GCC unroll 4
    for (uint32_t i = 0, n = s->n; i < n; i++) {
        const uint32_t row = is_whole ? i : s->rows[i],
                       combo = metric_combo_in(combos, combo_width, row);
        const size_t group = by_combo[combo < n_combos ? combo : 0];
        if (__builtin_expect(group == 0, 0)) {
            s->rows[left] = (uint16_t)row;
            s->lows[left++] = s->lows[i];
            continue;
        }
        narrow[2 * group] += counts[row];
        narrow[2 * group + 1] += cents[row];
    }
    s->n = left;
    s->is_whole = false;
}

bool event_sums_add_known(struct event_sums *e, struct scan *s, enum metric_side side,
                          const uint32_t *by_combo)
{
    const struct metric_block *b = s->block;
    if (e->n_columns != 1 || b->count_width != 1 || metric_sum_width(b, e->columns[0]) != 4)
        return false;
    make_room(e, s->n);
    s->sums_read |= 1U << e->columns[0]; /* so the scan prefetches it */
    if (metric_combo_width(b, side) == 2 && s->is_whole)
        add_known(e, s, side, by_combo, 2, true);
    else
        add_known(e, s, side, by_combo, metric_combo_width(b, side), s->is_whole);
    return true;
}

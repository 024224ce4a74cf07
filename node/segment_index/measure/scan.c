#include "scan.h"

#include "program_internal.h"

enum { FEW_MAX = CHUNK_SIZE / 4 }; /* up to this many members, their rows are selected first */

static struct metric_walk walk_of(const struct selection *s, uint32_t chunk)
{
    static const struct metric_chunk EMPTY;
    return metric_walk_of(chunk < s->metric->n_chunks ? &s->metric->chunks[chunk] : &EMPTY,
                          s->span.day_from, s->span.day_to, !s->takes_totals);
}

uint64_t selection_rows(const struct selection *s, uint32_t chunk)
{
    struct metric_walk walk = walk_of(s, chunk);
    uint64_t rows = 0;
    for (const struct metric_block *b; (b = metric_walk_next(&walk));)
        rows += b->n;
    return rows;
}

static void find_range(struct scan *s)
{
    const uint64_t *among = s->scope.among;
    uint32_t first = 0, end = CHUNK_WORDS;
    while (first < end && !among[first])
        first++;
    while (first < end && !among[end - 1])
        end--;
    s->first_low = first * 64;
    s->end_low = end * 64;
}

void scan_begin(struct scan *s, const struct selection *selection, const struct scan_scope *scope)
{
    s->selection = selection;
    s->scope = *scope;
    s->kernels = kernels_get();
    s->walk = walk_of(selection, scope->chunk);
    s->block = NULL;
    s->sums_read = 0;
    s->are_few = s->has_gone = false;
    s->gone = NULL;
    s->first_low = scope->low;
    s->end_low = scope->among ? 0 : scope->low + 1U;
    if (!scope->among)
        return;
    const uint32_t n = s->kernels->count(scope->among);
    s->are_few = n <= (scope->is_exact ? CHUNK_SIZE - 1 : FEW_MAX);
    if (selection->filter && filter_may_make_table(selection->filter) && n > FEW_MAX)
        filter_expect(selection->filter,
                      selection_rows(selection, scope->chunk) * selection->metric->n_chunks);
}

/* --- columns --- */

/* Sets `out` to `value` of each `cell` of a column. */
#define DECODE(s, type, column, out, value)                                                        \
    do {                                                                                           \
        const type *restrict cells = (const type *)(const void *)(column) + (s)->from;             \
        const size_t n = (s)->n;                                                                   \
        if ((s)->is_whole) {                                                                       \
            for (size_t i = 0; i < n; i++) {                                                       \
                const type cell = cells[i];                                                        \
                (s)->out[i] = (value);                                                             \
            }                                                                                      \
        } else {                                                                                   \
            for (size_t i = 0; i < n; i++) {                                                       \
                const type cell = cells[(s)->rows[i]];                                             \
                (s)->out[i] = (value);                                                             \
            }                                                                                      \
        }                                                                                          \
    } while (0)

const int32_t *scan_counts(struct scan *s)
{
    if (s->block->count_width == 1)
        DECODE(s, int8_t, metric_count_column(s->block), counts, (int32_t)cell);
    else
        DECODE(s, loose_i32, metric_count_column(s->block), counts, cell);
    return s->counts;
}

static const int64_t *wide_counts(struct scan *s)
{
    if (s->block->count_width == 1)
        DECODE(s, int8_t, metric_count_column(s->block), numbers, (int64_t)cell);
    else
        DECODE(s, loose_i32, metric_count_column(s->block), numbers, cell);
    return s->numbers;
}

const int64_t *scan_sums(struct scan *s, int column)
{
    if (column < 0)
        return wide_counts(s);
    s->sums_read |= 1U << column;
    const uint8_t *sums = metric_sum_column(s->block, (uint32_t)column);
    if (metric_sum_width(s->block, (uint32_t)column) == 8)
        DECODE(s, loose_i64, sums, numbers, cell);
    else
        DECODE(s, loose_i32, sums, numbers, (int64_t)cell * METRIC_CENT);
    return s->numbers;
}

static uint32_t row_at(const struct scan *s, uint32_t i)
{
    return s->from + (s->is_whole ? i : s->rows[i]);
}

const int64_t *scan_numbers(struct scan *s, int column)
{
    const int32_t *counts = scan_counts(s);
    int32_t others = 0;
    (void)scan_sums(s, column);
    for (size_t i = 0, n = s->n; i < n; i++)
        others |= counts[i] ^ 1;
    for (uint32_t i = 0; others && i < s->n; i++) {
        if (counts[i] != 1)
            s->numbers[i] = metric_number_at(s->block, (uint32_t)column, row_at(s, i));
    }
    return s->numbers;
}

static void decode_combos(struct scan *s, enum metric_side side)
{
    const uint8_t *combos = metric_combo_column(s->block, side);
    const uint8_t width = metric_combo_width(s->block, side);
    if (width == 0)
        memset(s->values, 0, s->n * sizeof *s->values);
    else if (width == 1)
        DECODE(s, uint8_t, combos, values, cell);
    else if (width == 2)
        DECODE(s, loose_u16, combos, values, cell);
    else
        DECODE(s, loose_u32, combos, values, cell);
}

const uint32_t *scan_values(struct scan *s, uint8_t place)
{
    const enum metric_side side = metric_side_of(s->selection->metric, place);
    const struct combos c = s->selection->metric->combos[side];
    decode_combos(s, side);
    for (size_t i = 0, n = s->n; i < n; i++)
        s->values[i] = combos_value(&c, s->values[i], place);
    return s->values;
}

const uint32_t *scan_combos(struct scan *s, enum metric_side side)
{
    decode_combos(s, side);
    return s->values;
}

/* --- conditions --- */

/* Leaves the rows `i` of the piece for which `test` holds. */
#define KEEP(s, test)                                                                              \
    do {                                                                                           \
        const bool is_whole = (s)->is_whole;                                                       \
        size_t left = 0;                                                                           \
        for (size_t i = 0, n = (s)->n; i < n; i++) {                                               \
            const bool holds = (test);                                                             \
            (s)->rows[left] = is_whole ? (uint16_t)i : (s)->rows[i];                               \
            left += holds;                                                                         \
        }                                                                                          \
        (s)->is_whole = is_whole && left == (s)->n;                                                \
        (s)->n = (uint32_t)left;                                                                   \
    } while (0)

static void keep_members(struct scan *s)
{
    const uint8_t *positions = s->block->data + (size_t)s->from * 2;
    const bool has_gone = s->has_gone && s->block->gone;
    s->is_whole = false;
    if (!s->scope.among)
        s->n = s->kernels->find(positions, s->n, s->scope.low, s->rows);
    else if (s->are_few || has_gone)
        s->n =
            s->kernels->select(positions, s->n, has_gone ? s->not_gone : s->scope.among, s->rows);
    else
        s->is_whole = true;
}

static void keep_windows(struct scan *s)
{
    const struct scan_window *windows = s->scope.windows;
    const int32_t day = s->day;
    DECODE(s, loose_u16, s->block->data, lows, cell);
    KEEP(s, (windows[s->lows[i]].from <= day) & (day <= windows[s->lows[i]].to));
}

static void keep_values(struct scan *s, struct filter *f, enum metric_side side)
{
    const uint64_t *table = f->sides[side].table;
    const uint32_t n_combos = f->sides[side].n_combos, *combos = s->values;
    const uint8_t width = metric_combo_width(s->block, side);
    if (table && s->is_whole && width > 0) {
        s->n = s->kernels->select_numbers(metric_combo_column(s->block, side) +
                                              (size_t)s->from * width,
                                          width, s->n, n_combos, table, s->rows);
        s->is_whole = false;
        return;
    }
    decode_combos(s, side);
    if (table)
        KEEP(s, bit_get(table, combos[i] < n_combos ? combos[i] : 0));
    else
        KEEP(s, combos[i] < n_combos && filter_test(f, side, combos[i]));
}

/* Is each row of the whole piece one event, with its number in hundredths? */
static bool is_plain(const struct scan *s, uint8_t column)
{
    if (!s->is_whole || s->block->count_width != 1 || metric_sum_width(s->block, column) != 4)
        return false;
    const uint8_t *counts = metric_count_column(s->block) + s->from;
    uint8_t others = 0;
    for (size_t i = 0, n = s->n; i < n; i++)
        others |= counts[i] ^ 1;
    return others == 0;
}

static void keep_cents(struct scan *s, const struct number_condition *c)
{
    const uint32_t n = s->n, rounded = (n + 63) / 64 * 64;
    int64_t lo = c->lo / METRIC_CENT + (c->lo % METRIC_CENT > 0);
    int64_t hi = c->hi / METRIC_CENT - (c->hi % METRIC_CENT < 0);
    uint64_t words[SCAN_PIECE / 64] = {0};
    lo = lo > INT32_MIN ? lo : INT32_MIN;
    hi = hi < INT32_MAX ? hi : INT32_MAX;
    s->sums_read |= 1U << c->column;
    memcpy(s->values, metric_sum_column(s->block, c->column) + s->from * sizeof *s->values,
           n * sizeof *s->values);
    memset(s->values + n, 0, (rounded - n) * sizeof *s->values);
    if (lo <= hi)
        s->kernels->range32(s->values, rounded, (uint32_t)lo, (uint32_t)hi, words);
    uint32_t left = 0;
    for (uint32_t from = 0; from < n; from += 64) {
        uint64_t bits = c->negate ? ~words[from / 64] : words[from / 64];
        if (n - from < 64)
            bits &= ~(UINT64_MAX << (n - from));
        for (; bits; bits &= bits - 1)
            s->rows[left++] = (uint16_t)(from + (uint32_t)__builtin_ctzll(bits));
    }
    s->n = left;
    s->is_whole = left == n;
}

static void keep_numbers(struct scan *s, const struct number_condition *condition)
{
    const struct number_condition c = *condition;
    if (c.lo == INT64_MIN && c.hi == INT64_MAX && !c.negate)
        return;
    if (is_plain(s, c.column)) {
        keep_cents(s, &c);
        return;
    }
    const int64_t *numbers = scan_numbers(s, c.column);
    KEEP(s, number_passes(&c, numbers[i]));
}

static void decode_details(struct scan *s)
{
    const uint8_t *details = metric_detail_column(s->block);
    if (s->block->detail_width == 4) {
        DECODE(s, loose_u32, details, values, cell);
        return;
    }
    if (s->block->detail_width == 5) {
        /* An event that lacks a wanted number beyond these 32 bits is then like bulk. */
        for (uint32_t i = 0; i < s->n; i++) {
            const uint64_t detail = metric_detail_at(s->block, row_at(s, i));
            s->values[i] = (detail & s->selection->lacks) >> 32 ? 0 : (uint32_t)detail;
        }
        return;
    }
    /* Reads the byte before each of them too: the block has other columns before this one. */
    for (uint32_t i = 0, n = s->n; i < n; i++)
        s->values[i] =
            *(const loose_u32 *)(const void *)(details + (size_t)row_at(s, i) * 3 - 1) >> 8;
}

const uint32_t *scan_times(struct scan *s)
{
    if (s->block->detail_width == 0)
        return memset(s->values, 0, s->n * sizeof *s->values);
    decode_details(s);
    for (size_t i = 0, n = s->n; i < n; i++)
        s->values[i] &= METRIC_SECOND_MASK;
    return s->values;
}

const int64_t *scan_instants(struct scan *s)
{
    _Static_assert((int)PERIOD_SECOND_BITS == METRIC_SECOND_BITS,
                   "a detail has an instant's second");
    const uint32_t *times = scan_times(s);
    const uint32_t timed = s->day >= s->selection->timed_from ? UINT32_MAX : 0;
    for (size_t i = 0, n = s->n; i < n; i++)
        s->numbers[i] = period_instant(s->day, times[i] & timed);
    return s->numbers;
}

const int64_t *scan_orders(struct scan *s)
{
    const uint32_t shift = METRIC_SECOND_BITS + s->block->n_sums;
    (void)scan_instants(s);
    for (uint32_t i = 0; i < s->n; i++)
        s->numbers[i] = s->numbers[i] * INDEX_TAGS +
                        (int64_t)(metric_detail_at(s->block, row_at(s, i)) >> shift);
    return s->numbers;
}

static bool is_after(const struct scan *s, uint16_t low, int64_t instant)
{
    const struct scan_window *w = &s->scope.windows[s->scope.among ? low : 0];
    return period_is_after(period_instant(w->from, w->second), s->selection->days_after, instant);
}

static void keep_after(struct scan *s)
{
    const int64_t *instants = scan_instants(s);
    DECODE(s, loose_u16, s->block->data, lows, cell);
    KEEP(s, is_after(s, s->lows[i], instants[i]));
}

static void keep_singles(struct scan *s)
{
    const struct selection *sel = s->selection;
    const uint32_t *details = s->values;
    const int32_t day = s->day;
    const uint32_t lacks = (uint32_t)sel->lacks;
    uint32_t unfit = 0;
    decode_details(s);
    if (sel->span.second_from != INT64_MIN || sel->span.second_to != INT64_MAX) {
        const struct number_condition time = {.lo = sel->span.second_from,
                                              .hi = sel->span.second_to};
        KEEP(s, details[i] != 0 && !(details[i] & lacks) &&
                    number_passes(&time, metric_second_of(day, details[i])));
        return;
    }
    for (size_t i = 0, n = s->n; i < n; i++)
        unfit |= (details[i] == 0) | (details[i] & lacks);
    if (unfit)
        KEEP(s, details[i] != 0 && !(details[i] & lacks));
}

/* --- pieces --- */

static bool is_of_use(const struct scan *s, const struct metric_block *b)
{
    return !(s->scope.skipped_days & scan_day_bits(b->day)) &&
           !(s->selection->needs_singles && b->detail_width == 0) &&
           (s->scope.among || !metric_is_gone(b, s->scope.low));
}

/* Each row file has its own positions that are gone. */
static void note_gone(struct scan *s, const uint64_t *gone)
{
    const uint64_t *among = s->scope.among;
    if (!among || !gone || gone == s->gone)
        return;
    s->gone = gone;
    s->has_gone = s->kernels->and_count(among, gone) > 0;
    if (s->has_gone)
        (void)s->kernels->and_not(memcpy(s->not_gone, among, CHUNK_BYTES), gone);
}

/* The first row from `from` on of a sorted block whose position is `low` or more. */
static uint32_t find_row(const struct metric_block *b, uint32_t from, uint32_t low)
{
    for (uint32_t end = b->n; from < end;) {
        const uint32_t middle = from + (end - from) / 2;
        if (metric_positions(b)[middle] < low)
            from = middle + 1;
        else
            end = middle;
    }
    return from;
}

/* Returns the work, in rows. A search costs about as much as reading a piece. */
static uint32_t begin_block(struct scan *s, const struct metric_block *b)
{
    note_gone(s, b->gone);
    s->day = b->day;
    s->next = 0;
    s->end = b->n;
    if (!b->is_sorted || b->n <= SCAN_PIECE)
        return b->n;
    if (s->end_low == 0)
        find_range(s);
    if (s->end_low - s->first_low == CHUNK_SIZE)
        return b->n;
    s->next = find_row(b, 0, s->first_low);
    s->end = find_row(b, s->next, s->end_low);
    return SCAN_PIECE + s->end - s->next;
}

static bool next_block(struct scan *s)
{
    struct run *r = s->scope.run;
    do
        s->block = metric_walk_next(&s->walk);
    while (s->block && (s->block->n == 0 || !is_of_use(s, s->block)));
    if (!s->block)
        return false;
    const uint32_t work = begin_block(s, s->block);
    *s->scope.rows_read += work;
    return !r || !run_is_stopped(r, work);
}

static void prefetch(const struct scan *s, const uint8_t *column, size_t width)
{
    for (size_t at = s->from * width; at < s->next * width; at += 64)
        __builtin_prefetch(column + at);
}

/* A piece's columns are too short for the processor to guess them. */
static void prefetch_piece(const struct scan *s)
{
    const struct metric_block *b = s->block;
    for (enum metric_side side = METRIC_OWN; s->selection->filter && side < METRIC_SIDES; side++) {
        if (s->selection->filter->sides[side].is_tested)
            prefetch(s, metric_combo_column(b, side), metric_combo_width(b, side));
    }
    for (uint32_t left = s->sums_read, k; left; left &= left - 1) {
        k = (uint32_t)__builtin_ctz(left);
        prefetch(s, metric_sum_column(b, k), metric_sum_width(b, k));
    }
    prefetch(s, b->data, sizeof *s->lows);
    prefetch(s, metric_count_column(b), b->count_width);
    if (s->selection->needs_singles)
        prefetch(s, metric_detail_column(b), b->detail_width);
}

bool scan_next(struct scan *s)
{
    const struct selection *sel = s->selection;
    do {
        if ((!s->block || s->next == s->end) && !next_block(s))
            return false;
        s->from = s->next;
        s->n = s->end - s->from < SCAN_PIECE ? s->end - s->from : SCAN_PIECE;
        s->next += s->n;
        if (s->scope.among && !s->are_few)
            prefetch_piece(s);
        keep_members(s);
        for (enum metric_side side = METRIC_OWN; sel->filter && side < METRIC_SIDES; side++) {
            if (sel->filter->sides[side].is_tested && s->n > 0)
                keep_values(s, sel->filter, side);
        }
        for (size_t i = 0; i < sel->n_numbers && s->n > 0; i++)
            keep_numbers(s, &sel->numbers[i]);
        if (s->scope.windows && s->n > 0)
            (sel->days_after ? keep_after : keep_windows)(s);
        if (sel->needs_singles && s->n > 0)
            keep_singles(s);
    } while (s->n == 0);
    DECODE(s, loose_u16, s->block->data, lows, cell);
    return true;
}

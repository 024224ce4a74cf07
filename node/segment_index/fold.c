/* Most folds of a chunk take one pass, with one number for each position. Members for whom that is
 * not enough are *doubtful*: their rows are gathered, and tallied member by member. */
#include "fold.h"

#include "kernels.h"

enum {
    SLICE_ROWS = 1 << 20, /* about so many rows are gathered at once */
    MASK_VALUES = 64,     /* up to this many values of an enum, a word says which ones occur */
};

/* --- one member --- */

/* The key is a day, a number or a value. */
struct entry {
    int64_t key, weight;
    int32_t count;
    uint16_t low;
};

struct slot {
    int64_t key, count;
    wide_t weight;
};

/* Gathered rows, and a hash table for those of one member. */
struct ledger {
    struct mem mem;
    struct entry *entries;
    size_t n, cap;
    struct slot *slots;
    uint32_t *places; /* twice as many as slots: a slot's index + 1, or 0 */
    size_t room;      /* of `slots`; a power of two */
};

static void ledger_close(struct ledger *l)
{
    (void)mem_resize(&l->mem, l->entries, l->cap * sizeof *l->entries, 0);
    (void)mem_resize(&l->mem, l->slots, l->room * sizeof *l->slots, 0);
    (void)mem_resize(&l->mem, l->places, 2 * l->room * sizeof *l->places, 0);
}

static void gather_piece(const struct fold *f, struct scan *s, struct ledger *l)
{
    if (l->n + s->n > l->cap) {
        size_t cap = 2 * (l->n + s->n) + 32;
        l->entries =
            mem_resize(&l->mem, l->entries, l->cap * sizeof *l->entries, cap * sizeof *l->entries);
        l->cap = cap;
    }
    const bool by_number = f->kind == FOLD_MIN || f->kind == FOLD_MAX;
    const bool by_value = fold_is_by_value(f->kind);
    const int64_t *numbers = by_number ? scan_numbers(s, f->sum) : scan_sums(s, f->sum);
    const uint32_t *values = by_value ? scan_values(s, f->place) : NULL;
    const int32_t *counts = scan_counts(s), day = s->day;
    struct entry *to = l->entries + l->n;
    for (size_t i = 0, n = s->n; i < n; i++) {
        int64_t key = by_value ? (int64_t)values[i] - 1 : by_number ? numbers[i] : day;
        *to = (struct entry){key, numbers[i], counts[i], s->lows[i]};
        to += !by_value || key >= 0;
    }
    l->n = (size_t)(to - l->entries);
}

static void gather(const struct fold *f, const struct scan_scope *scope, struct ledger *l)
{
    struct scan s;
    l->n = 0;
    for (scan_begin(&s, &f->rows, scope); scan_next(&s);)
        gather_piece(f, &s, l);
}

/* Adds up `n` entries by key, and returns the number of slots. `order` has their indexes; NULL: the
 * first ones. */
static size_t tally(struct ledger *l, const uint32_t *order, size_t n)
{
    int bits = 6;
    while ((size_t)1 << bits < 2 * n)
        bits++;
    const size_t mask = ((size_t)1 << bits) - 1, room = (mask + 1) / 2;
    if (room > l->room) {
        l->slots =
            mem_resize(&l->mem, l->slots, l->room * sizeof *l->slots, room * sizeof *l->slots);
        l->places = mem_resize(&l->mem, l->places, 2 * l->room * sizeof *l->places,
                               2 * room * sizeof *l->places);
        l->room = room;
    }
    memset(l->places, 0, (mask + 1) * sizeof *l->places);
    uint32_t used = 0;
    for (size_t i = 0; i < n; i++) {
        const struct entry *e = &l->entries[order ? order[i] : i];
        size_t at = (uint64_t)e->key * UINT64_C(0x9E3779B97F4A7C15) >> (64 - bits);
        while (l->places[at] && l->slots[l->places[at] - 1].key != e->key)
            at = (at + 1) & mask;
        if (!l->places[at]) {
            l->slots[used] = (struct slot){.key = e->key};
            l->places[at] = ++used;
        }
        l->slots[l->places[at] - 1].count += e->count;
        l->slots[l->places[at] - 1].weight += e->weight;
    }
    return used;
}

static bool is_better(const struct fold *f, const struct slot *a, const struct slot *b)
{
    if (f->kind != FOLD_TOP)
        return (a->key < b->key) == fold_seeks_least(f->kind);
    if (a->weight != b->weight)
        return a->weight > b->weight;
    const struct dict *d = &f->rows.metric->values[f->place];
    return bytes_compare(dict_text(d, (uint32_t)a->key), dict_text(d, (uint32_t)b->key)) < 0;
}

static bool judge(struct fold *f, const struct slot *slots, size_t n, int64_t *out)
{
    const struct slot *best = NULL;
    *out = 0;
    for (const struct slot *s = slots; s < slots + n; s++) {
        if (s->count < 0)
            f->has_debts = true;
        else if (fold_is_total(f->kind))
            *out += s->count > 0;
        else if (s->count > 0 && (!best || is_better(f, s, best)))
            best = s;
    }
    if (best)
        *out = best->key;
    return best || fold_is_total(f->kind);
}

wide_t fold_total(const struct fold *f, const struct scan_scope *scope)
{
    struct scan s;
    wide_t total = 0;
    for (scan_begin(&s, &f->rows, scope); scan_next(&s);) {
        const int64_t *sums = scan_sums(&s, f->sum);
        for (uint32_t i = 0; i < s.n; i++)
            total += sums[i];
    }
    return total;
}

bool fold_member(struct fold *f, const struct scan_scope *scope, int64_t *out)
{
    if (fold_is_additive(f->kind)) {
        *out = wide_bounded(fold_total(f, scope));
        return true;
    }
    struct ledger l = {0};
    gather(f, scope, &l);
    size_t n = tally(&l, NULL, l.n);
    bool is_present = judge(f, l.slots, n, out);
    ledger_close(&l);
    return is_present;
}

/* --- doubtful members --- */

static int64_t total_of(const struct ledger *l, const uint32_t *order, size_t n)
{
    wide_t total = 0;
    for (size_t i = 0; i < n; i++)
        total += l->entries[order[i]].weight;
    return wide_bounded(total);
}

/* Sorts the gathered rows by position, and judges each member in `among`. */
static void judge_slice(struct fold *f, struct ledger *l, const uint64_t *among, struct values *out)
{
    const size_t bytes = (l->n + 1) * sizeof(uint32_t);
    uint32_t *order = mem_resize(&l->mem, NULL, 0, bytes), from = 0;
    int64_t *ends = out->at;
    for (struct positions p = positions_of(among); positions_next(&p);)
        ends[p.low] = 0;
    for (size_t i = 0; i < l->n; i++)
        ends[l->entries[i].low]++;
    for (struct positions p = positions_of(among); positions_next(&p);) {
        const uint32_t low = p.low;
        uint32_t n = (uint32_t)ends[low];
        ends[low] = from;
        from += n;
    }
    for (size_t i = 0; i < l->n; i++)
        order[ends[l->entries[i].low]++] = (uint32_t)i;
    from = 0;
    for (struct positions p = positions_of(among); positions_next(&p);) {
        const uint32_t low = p.low;
        const uint32_t *own = order + from, n = (uint32_t)ends[low] - from;
        from += n;
        if (fold_is_additive(f->kind)) {
            out->at[low] = total_of(l, own, n);
            continue;
        }
        size_t n_slots = n > 0 ? tally(l, own, n) : 0;
        if (n_slots > 0 ? judge(f, l->slots, n_slots, &out->at[low]) : fold_is_total(f->kind))
            bit_set(out->present, low);
        else
            bit_clear(out->present, low);
        if (n_slots == 0)
            out->at[low] = 0;
    }
    (void)mem_resize(&l->mem, order, bytes, 0);
}

/* Takes the members in slices, which bounds the memory. */
static void fold_doubtful(struct fold *f, const struct scan_scope *scope, const uint64_t *doubtful,
                          struct values *out)
{
    const struct kernels *k = kernels_get();
    const uint64_t n = k->count(doubtful);
    if (n == 0)
        return;
    const uint64_t rows = selection_rows(&f->rows, scope->chunk);
    const uint64_t most = (uint64_t)SLICE_ROWS * CHUNK_SIZE / (rows + 1) + 1;
    _Alignas(64) uint64_t slice[CHUNK_WORDS];
    struct scan_scope part = *scope;
    struct ledger l = {0};
    part.among = slice;
    part.is_exact = true;
    for (uint32_t w = 0; w < CHUNK_WORDS;) {
        uint64_t taken = 0;
        memset(slice, 0, sizeof slice);
        for (; w < CHUNK_WORDS && taken < most; w++) {
            slice[w] = doubtful[w];
            taken += (uint64_t)__builtin_popcountll(slice[w]);
        }
        if (taken == 0)
            break;
        gather(f, &part, &l);
        judge_slice(f, &l, slice, out);
    }
    ledger_close(&l);
}

/* --- one pass --- */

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
    const int64_t *numbers = scan_numbers(s, f->sum);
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
    const uint32_t *values = scan_values(s, f->place);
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
    if (f->kind == FOLD_TOP ||
        (f->kind == FOLD_DISTINCT && f->rows.metric->values[f->place].n > MASK_VALUES)) {
        memset(out->present, 0, sizeof out->present);
        fold_doubtful(f, scope, among, out);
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
    fold_doubtful(f, scope, doubtful, out);
}

#include "grouping.h"

enum { NEAR_SPAN = 1 << 16, GRID_MAX = 1 << 16, FIRST_ROOM = 256, SLOTS_EACH = 4, FEW_BOUNDS = 4 };
/* Up to so many members, the hash tables cost less than clearing the dense arrays. */
enum { HASHED_MAX = 4096 };

static void *allocate(struct grouping *g, size_t n, size_t size)
{
    void *p = arena_zalloc(g->arena, n * size);
    g->is_out_of_memory |= !p;
    return p;
}

/* --- hash tables --- */

static inline uint32_t *slot_of(const struct numbering *t, int64_t value)
{
    const uint64_t golden = UINT64_C(0x9E3779B97F4A7C15);
    uint64_t mixed = (uint64_t)value * golden;
    size_t at = (mixed ^ mixed >> 32) * golden >> t->shift;
    while (t->slots[at] && t->values[t->slots[at]] != value)
        at = (at + 1) & ((size_t)t->room * SLOTS_EACH - 1);
    return &t->slots[at];
}

static bool grow(struct grouping *g, struct numbering *t)
{
    struct numbering next = {.n = t->n, .room = t->room ? 4 * t->room : FIRST_ROOM};
    next.shift = 64 - (unsigned)__builtin_ctz(next.room * SLOTS_EACH);
    next.values = allocate(g, next.room + 1, sizeof *next.values);
    next.slots = allocate(g, (size_t)next.room * SLOTS_EACH, sizeof *next.slots);
    if (g->is_out_of_memory)
        return false;
    for (uint32_t number = 1; number <= t->n; number++) {
        next.values[number] = t->values[number];
        *slot_of(&next, t->values[number]) = number;
    }
    *t = next;
    return true;
}

/* 0: a flag is set. */
static uint32_t add_value(struct grouping *g, struct numbering *t, int64_t value)
{
    g->has_too_many |= t->n == report_groups_max(g->report);
    if (g->has_too_many || g->is_out_of_memory || (t->n == t->room && !grow(g, t)))
        return 0;
    uint32_t *slot = slot_of(t, value);
    t->values[++t->n] = value;
    return *slot = t->n;
}

static inline uint32_t number_of(struct grouping *g, struct numbering *t, int64_t value)
{
    uint32_t number = t->n ? *slot_of(t, value) : 0;
    return number ? number : add_value(g, t, value);
}

/* --- one key --- */

/* Halves the bounds until FEW_BOUNDS are left, and counts among those. Nothing depends on a branch.
 */
static void number_ranges(const struct report_key *key, struct slice v, uint32_t *out)
{
    const size_t n = key->n_bounds;
    int64_t bounds[REPORT_BOUNDS_MAX + FEW_BOUNDS];
    for (size_t i = 0; i < n + FEW_BOUNDS; i++)
        bounds[i] = i < n ? key->bounds[i] : INT64_MAX;
    SLICE_EACH(v.present, low, {
        const int64_t value = v.at[low];
        const int64_t *from = bounds;
        for (size_t left = n; left > FEW_BOUNDS; left -= left / 2)
            from += from[left / 2] <= value ? left / 2 : 0;
        size_t below = (size_t)(from - bounds) + (from[0] <= value) + (from[1] <= value) +
                       (from[2] <= value) + (from[3] <= value);
        out[low] = (uint32_t)(below < n ? below : n) + 1;
    })
}

/* Codes of texts, days and small numbers lie close together, so the first value places the array.
 */
static void place_near(struct grouping_key *k, struct slice v)
{
    for (size_t w = 0; w < SLICE_WORDS; w++) {
        if (!v.present[w])
            continue;
        uint64_t first = (uint64_t)v.at[w * 64 + (unsigned)__builtin_ctzll(v.present[w])];
        k->base = (int64_t)(first - NEAR_SPAN / 2);
        return;
    }
}

/* 64 values without a branch. False: some are new or far, and `out` is undefined. */
static bool number_near(const struct grouping_key *k, const int64_t *at, uint32_t *out)
{
    const uint32_t *near = k->near;
    const uint64_t base = (uint64_t)k->base;
    uint64_t offsets = 0;
    uint32_t below = 0;
#pragma GCC unroll 8
    for (size_t i = 0; i < 64; i++) {
        const uint64_t offset = (uint64_t)at[i] - base;
        const uint32_t number = near[offset % NEAR_SPAN];
        offsets |= offset;
        below |= number - 1;
        out[i] = number;
    }
    return offsets < NEAR_SPAN && below != UINT32_MAX;
}

static void number_values(struct grouping *g, struct grouping_key *k, struct slice v, uint32_t *out)
{
    if (k->values.n == 0)
        place_near(k, v);
    if (g->n_hashed <= HASHED_MAX) {
        SLICE_EACH(v.present, low, { out[low] = number_of(g, &k->values, v.at[low]); })
        return;
    }
    if (!k->near && !(k->near = allocate(g, NEAR_SPAN, sizeof *k->near)))
        return;
    uint32_t *near = k->near;
    const uint64_t base = (uint64_t)k->base;
    uint64_t left[SLICE_WORDS];
    for (size_t w = 0; w < SLICE_WORDS; w++) {
        bool is_done = v.present[w] == UINT64_MAX && number_near(k, v.at + w * 64, out + w * 64);
        left[w] = is_done ? 0 : v.present[w];
    }
    SLICE_EACH(left, low, {
        const uint64_t offset = (uint64_t)v.at[low] - base;
        uint32_t number = offset < NEAR_SPAN ? near[offset] : 0;
        if (__builtin_expect(number == 0, 0)) {
            number = number_of(g, &k->values, v.at[low]);
            if (offset < NEAR_SPAN)
                near[offset] = number;
        }
        out[low] = number;
    })
}

static void number_key(struct grouping *g, size_t key, struct slice v, uint32_t *out)
{
    struct grouping_key *k = &g->keys[key];
    memset(out, 0, SLICE_SIZE * sizeof *out);
    if (g->report->keys[key].n_bounds)
        number_ranges(&g->report->keys[key], v, out);
    else
        number_values(g, k, v, out);
}

uint32_t grouping_key_end(const struct grouping *g, size_t key)
{
    size_t n_bounds = g->report->keys[key].n_bounds;
    return n_bounds ? (uint32_t)n_bounds + 2 : g->keys[key].values.n + 1;
}

int64_t grouping_value(const struct grouping *g, size_t key, uint32_t number)
{
    return g->report->keys[key].n_bounds ? number - 1 : g->keys[key].values.values[number];
}

/* --- further keys --- */

static inline int64_t pair_of(uint32_t group, uint32_t number)
{
    return (int64_t)group << 32 | number;
}

/* False: there are too many possible pairs. */
static bool fit_grid(struct grouping *g, struct grouping_key *k, uint32_t rows, uint32_t columns)
{
    if ((uint64_t)rows * columns > GRID_MAX)
        return false;
    if (!k->grid && !(k->grid = allocate(g, GRID_MAX, sizeof *k->grid)))
        return false;
    if (columns != k->columns)
        memset(k->grid, 0, (size_t)k->rows * k->columns * sizeof *k->grid);
    k->rows = rows;
    k->columns = columns;
    return true;
}

static void number_pairs(struct grouping *g, size_t key, const uint64_t *among,
                         const uint32_t *numbers)
{
    struct grouping_key *k = &g->keys[key];
    uint32_t *groups = g->groups;
    const uint32_t columns = grouping_key_end(g, key);
    if (g->n_hashed > HASHED_MAX && fit_grid(g, k, g->end, columns)) {
        uint32_t *grid = k->grid;
        SLICE_EACH(among, low, {
            uint32_t *known = &grid[groups[low] * columns + numbers[low]];
            if (__builtin_expect(*known == 0, 0))
                *known = number_of(g, &k->pairs, pair_of(groups[low], numbers[low]));
            groups[low] = *known;
        })
    } else {
        SLICE_EACH(among, low,
                   { groups[low] = number_of(g, &k->pairs, pair_of(groups[low], numbers[low])); })
    }
    g->end = k->pairs.n + 1;
}

bool grouping_slice(struct grouping *g, const uint64_t *among, const struct slice *keys)
{
    size_t n_keys = g->report->n_keys;
    uint32_t numbers[SLICE_SIZE];
    for (size_t w = 0; w < SLICE_WORDS && g->n_hashed <= HASHED_MAX; w++)
        g->n_hashed += among[w] ? (uint32_t)__builtin_popcountll(among[w]) : 0;
    number_key(g, 0, keys[0], g->groups);
    g->end = grouping_key_end(g, 0);
    for (size_t key = 1; key < n_keys; key++) {
        number_key(g, key, keys[key], numbers);
        number_pairs(g, key, among, numbers);
    }
    return !g->has_too_many && !g->is_out_of_memory;
}

bool grouping_one(struct grouping *g, const int64_t *const *values, uint32_t *out)
{
    static const uint64_t FIRST[SLICE_WORDS] = {1}, NOBODY[SLICE_WORDS];
    struct slice keys[REPORT_KEYS_MAX] = {0};
    for (size_t key = 0; key < g->report->n_keys; key++)
        keys[key] = (struct slice){values[key] ? FIRST : NOBODY, values[key]};
    bool ok = grouping_slice(g, FIRST, keys);
    *out = g->groups[0];
    return ok;
}

void grouping_split(const struct grouping *g, uint32_t group, uint32_t out[REPORT_KEYS_MAX])
{
    for (size_t key = g->report->n_keys - 1; key > 0; key--) {
        int64_t pair = g->keys[key].pairs.values[group];
        out[key] = (uint32_t)pair;
        group = (uint32_t)(pair >> 32);
    }
    out[0] = group;
}

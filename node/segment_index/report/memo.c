#include "memo.h"

#include <string.h>

enum { SLOTS_MIN = 1 << 10, SLOTS_MAX = 1 << 18, GRID_MAX = 1 << 20 };

static inline uint32_t slot_of(const struct memo *m, uint64_t key)
{
    const uint64_t golden = UINT64_C(0x9E3779B97F4A7C15), mixed = key * golden;
    uint32_t at = (uint32_t)((mixed ^ mixed >> 32) * golden >> 32) & (m->n_slots - 1);
    while (m->numbers[at] && m->keys[at] != key)
        at = (at + 1) & (m->n_slots - 1);
    return at;
}

static bool make_room(struct memo *m, struct arena *arena)
{
    if (m->n_slots == SLOTS_MAX) {
        memset(m->numbers, 0, SLOTS_MAX * sizeof *m->numbers);
        m->n = 0;
        return true;
    }
    struct memo next = {.n = m->n, .n_slots = m->n_slots ? 4 * m->n_slots : SLOTS_MIN};
    next.keys = arena_alloc(arena, next.n_slots * sizeof *next.keys);
    next.numbers = arena_zalloc(arena, next.n_slots * sizeof *next.numbers);
    if (!next.keys || !next.numbers)
        return false;
    for (uint32_t i = 0; i < m->n_slots; i++) {
        if (!m->numbers[i])
            continue;
        uint32_t at = slot_of(&next, m->keys[i]);
        next.keys[at] = m->keys[i];
        next.numbers[at] = m->numbers[i];
    }
    *m = next;
    return true;
}

uint32_t *memo_place(struct memo *m, uint64_t key, struct arena *arena)
{
    if (2 * m->n >= m->n_slots && !make_room(m, arena))
        return NULL;
    uint32_t at = slot_of(m, key);
    if (!m->numbers[at]) {
        m->keys[at] = key;
        m->n++;
    }
    return &m->numbers[at];
}

/* The power of two that has room for `index`, and at least `size`. */
static uint64_t size_for(uint32_t size, uint32_t index)
{
    return index < size ? size : UINT64_C(1) << (63 - __builtin_clzll(2 * (uint64_t)index + 1));
}

bool memo_fit_grid(struct memo_pairs *m, uint32_t row, uint32_t column, struct arena *arena)
{
    if (row < m->rows && column < m->columns)
        return true;
    const uint64_t rows = size_for(m->rows, row), columns = size_for(m->columns, column);
    if (rows > GRID_MAX || rows * columns > GRID_MAX)
        return false;
    uint32_t *grid = arena_zalloc(arena, rows * columns * sizeof *grid);
    if (!grid)
        return false;
    for (size_t i = 0; i < m->rows; i++)
        memcpy(grid + i * columns, m->grid + i * m->columns, m->columns * sizeof *grid);
    *m = (struct memo_pairs){grid, (uint32_t)rows, (uint32_t)columns, m->others};
    return true;
}

uint32_t *memo_place_pair(struct memo_pairs *m, uint32_t row, uint32_t column, struct arena *arena)
{
    if (memo_fit_grid(m, row, column, arena))
        return &m->grid[row * m->columns + column];
    return memo_place(&m->others, (uint64_t)row << 32 | column, arena);
}

#include "combos.h"

#include <base/hash.h>

#include <string.h>

static size_t tuple_bytes(const struct combos *c)
{
    return c->width * sizeof *c->tuples;
}

static uint32_t *tuple_of(const struct combos *c, uint32_t combo)
{
    return c->tuples + (size_t)combo * c->width;
}

static uint32_t home_of(const struct combos *c, const uint32_t *tuple)
{
    return (uint32_t)hash64(bytes_of(tuple, tuple_bytes(c))) & (c->n_slots - 1);
}

static uint32_t slot_of(const struct combos *c, const uint32_t *tuple)
{
    uint32_t i = home_of(c, tuple);
    while (c->slots[i] && memcmp(tuple_of(c, c->slots[i] - 1), tuple, tuple_bytes(c)) != 0)
        i = (i + 1) & (c->n_slots - 1);
    return i;
}

static void rehash(struct mem *m, struct combos *c, uint32_t n_slots)
{
    (void)mem_resize(m, c->slots, c->n_slots * sizeof *c->slots, 0);
    c->slots = mem_resize_zero(m, NULL, 0, n_slots * sizeof *c->slots);
    c->n_slots = n_slots;
    for (uint32_t i = 0; i < c->n; i++) {
        if (c->marks[i] == COMBO_FREE)
            continue;
        uint32_t at = home_of(c, tuple_of(c, i));
        while (c->slots[at])
            at = (at + 1) & (n_slots - 1);
        c->slots[at] = i + 1;
    }
}

/* Moves later entries of the slot's run back, as dict.c does. */
void combos_free(struct combos *c, uint32_t combo)
{
    uint32_t mask = c->n_slots - 1, gap = slot_of(c, tuple_of(c, combo));
    for (uint32_t k = (gap + 1) & mask; c->slots[k]; k = (k + 1) & mask) {
        if (((k - home_of(c, tuple_of(c, c->slots[k] - 1))) & mask) >= ((k - gap) & mask)) {
            c->slots[gap] = c->slots[k];
            gap = k;
        }
    }
    c->slots[gap] = 0;
    c->marks[combo] = COMBO_FREE;
    memset(tuple_of(c, combo), 0, tuple_bytes(c));
}

static void make_room(struct mem *m, struct combos *c)
{
    if (c->n == c->cap) {
        uint32_t cap = mem_grow_cap(c->cap, c->n + 1);
        c->tuples = mem_resize(m, c->tuples, c->cap * tuple_bytes(c), cap * tuple_bytes(c));
        c->marks = mem_resize(m, c->marks, c->cap, cap);
        c->cap = cap;
    }
    if ((uint64_t)(c->n + 1) * 4 > (uint64_t)c->n_slots * 3)
        rehash(m, c, c->n_slots ? c->n_slots * 2 : 8);
}

static uint32_t take_number(struct combos *c)
{
    while (c->first_free < c->n && c->marks[c->first_free] != COMBO_FREE)
        c->first_free++;
    c->n += c->first_free == c->n;
    c->marks[c->first_free] = COMBO_USED;
    return c->first_free++;
}

uint32_t combos_find_or_add(struct mem *m, struct combos *c, const uint32_t *values)
{
    if (c->width == 0)
        return 0;
    make_room(m, c);
    uint32_t slot = slot_of(c, values + c->first);
    if (c->slots[slot] == 0) {
        uint32_t combo = take_number(c);
        memcpy(tuple_of(c, combo), values + c->first, tuple_bytes(c));
        c->slots[slot] = combo + 1;
    }
    combos_see(c, c->slots[slot] - 1);
    return c->slots[slot] - 1;
}

void combos_skip(struct mem *m, struct combos *c)
{
    make_room(m, c);
    memset(tuple_of(c, c->n), 0, tuple_bytes(c));
    c->marks[c->n] = COMBO_FREE;
    c->first_free = ++c->n;
}

void combos_reuse(struct combos *c)
{
    c->first_free = 0;
}

size_t combos_bytes(const struct combos *c)
{
    return c->cap * (tuple_bytes(c) + 1) + c->n_slots * sizeof *c->slots;
}

void combos_close(struct mem *m, struct combos *c)
{
    (void)mem_resize(m, c->tuples, c->cap * tuple_bytes(c), 0);
    (void)mem_resize(m, c->marks, c->cap, 0);
    (void)mem_resize(m, c->slots, c->n_slots * sizeof *c->slots, 0);
}

#include "formula_scratch.h"

#include <assert.h>
#include <stdlib.h>
#include <string.h>

/* With this many slots, an older turn's slot is taken rather than a new one. */
enum { SLOTS_SPARED = 16 };

/* A block that grows loses its content. */
static void *block_fit(struct block *b, size_t size)
{
    if (size > b->size) {
        free(b->at);
        *b = (struct block){mem_scratch(size), size};
    }
    return b->at;
}

void scratch_enter(struct run *r, const struct steps *all, uint32_t chunk)
{
    if (!r->formulas)
        r->formulas = memset(mem_scratch(sizeof *r->formulas), 0, sizeof *r->formulas);
    struct formula_scratch *x = r->formulas;
    size_t bitmaps = (size_t)all->n_bitmaps * CHUNK_BYTES;
    if (x->all != all || x->chunk != chunk) {
        (void)block_fit(&x->vectors, (all->vectors + VECTORS_SPARE) * sizeof(struct vector));
        if (bitmaps)
            memset(block_fit(&x->bitmaps, bitmaps), 0, bitmaps);
        x->all = all;
        x->chunk = chunk;
    }
    x->turn += x->depth++ == 0;
}

void scratch_leave(struct formula_scratch *x)
{
    x->depth--;
}

struct reg *scratch_regs(struct formula_scratch *x, uint32_t n)
{
    return block_fit(&x->regs, n * sizeof(struct reg));
}

struct scan_window *scratch_windows(struct formula_scratch *x)
{
    const size_t size = CHUNK_SIZE * sizeof(struct scan_window);
    return memset(block_fit(&x->windows, size), 0, size);
}

static bool has_values_of(const struct formula_scratch *x, const struct slot *slot,
                          const struct step *s)
{
    if (slot->chunk != x->chunk)
        return false;
    return slot->step == s || (s->aggregate && slot->step->aggregate &&
                               aggregate_equal(slot->step->aggregate, s->aggregate));
}

const struct slot *scratch_slot(const struct formula_scratch *x, const struct step *s)
{
    const struct slot *slot = s->slot < x->n_slots ? x->slots[s->slot] : NULL;
    return slot && !slot->is_empty && has_values_of(x, slot, s) ? slot : NULL;
}

/* n_slots: a new one is needed. */
static uint32_t free_slot(const struct formula_scratch *x)
{
    uint32_t oldest = 0;
    for (uint32_t i = 0; i < x->n_slots; i++) {
        if (x->slots[i]->chunk != x->chunk)
            return i;
        oldest = x->slots[i]->turn < x->slots[oldest]->turn ? i : oldest;
    }
    return x->n_slots >= SLOTS_SPARED && x->slots[oldest]->turn < x->turn ? oldest : x->n_slots;
}

struct slot *scratch_take_slot(struct formula_scratch *x, struct step *s)
{
    uint32_t at = 0;
    while (at < x->n_slots && !has_values_of(x, x->slots[at], s))
        at++;
    if (at == x->n_slots) {
        at = free_slot(x);
        if (at == x->n_slots) {
            assert(at < FORMULA_KEPT_MAX);
            x->slots[x->n_slots++] = mem_scratch(sizeof(struct slot));
            x->slots[at]->below = NULL;
        }
        x->slots[at]->chunk = x->chunk;
        x->slots[at]->is_empty = true;
    }
    struct slot *slot = x->slots[at];
    slot->step = s;
    slot->turn = x->turn;
    s->slot = at;
    if (s->has_below && !slot->below)
        slot->below = mem_scratch(sizeof slot->values.at);
    return slot;
}

void scratch_free(struct formula_scratch *x)
{
    if (!x)
        return;
    for (uint32_t i = 0; i < x->n_slots; i++) {
        free(x->slots[i]->below);
        free(x->slots[i]);
    }
    free(x->bitmaps.at);
    free(x->vectors.at);
    free(x->regs.at);
    free(x->windows.at);
    free(x);
}

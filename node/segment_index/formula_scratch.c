#include "formula_scratch.h"

#include <stdlib.h>
#include <string.h>

/* With this many slots, an older turn's slot is taken rather than a new one. */
enum { SLOTS_SPARED = 16 };

static void *nomem(struct run *r)
{
    r->stopped = ERR_NOMEM;
    return NULL;
}

/* `size` is a multiple of 64. A block that grows loses its content. */
static bool block_fit(struct block *b, size_t size)
{
    if (size <= b->size)
        return true;
    free(b->at);
    b->at = aligned_alloc(64, size);
    b->size = b->at ? size : 0;
    return b->at != NULL;
}

struct formula_scratch *scratch_enter(struct run *r, const struct steps *all, uint32_t chunk)
{
    if (!r->formulas && !(r->formulas = calloc(1, sizeof *r->formulas)))
        return nomem(r);
    struct formula_scratch *x = r->formulas;
    size_t bitmaps = (size_t)all->n_bitmaps * CHUNK_BYTES;
    if (x->all != all || x->chunk != chunk) {
        x->all = NULL;
        if (!block_fit(&x->bitmaps, bitmaps) ||
            !block_fit(&x->vectors, (all->vectors + VECTORS_SPARE) * sizeof(struct vector)))
            return nomem(r);
        if (bitmaps)
            memset(x->bitmaps.at, 0, bitmaps);
        x->all = all;
        x->chunk = chunk;
    }
    x->turn += x->depth++ == 0;
    return x;
}

void scratch_leave(struct formula_scratch *x)
{
    x->depth--;
}

struct reg *scratch_regs(struct run *r, uint32_t n)
{
    struct block *b = &r->formulas->regs;
    return block_fit(b, ((size_t)n + 1) * sizeof(struct reg)) ? b->at : nomem(r);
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

static bool add_slot(struct formula_scratch *x)
{
    struct slot *slot = x->n_slots < FORMULA_KEPT_MAX ? aligned_alloc(64, sizeof *slot) : NULL;
    if (!slot)
        return false;
    slot->below = NULL;
    x->slots[x->n_slots++] = slot;
    return true;
}

struct slot *scratch_take_slot(struct run *r, struct step *s)
{
    struct formula_scratch *x = r->formulas;
    uint32_t at = 0;
    while (at < x->n_slots && !has_values_of(x, x->slots[at], s))
        at++;
    if (at == x->n_slots) {
        at = free_slot(x);
        if (at == x->n_slots && !add_slot(x))
            return nomem(r);
        x->slots[at]->chunk = x->chunk;
        x->slots[at]->is_empty = true;
    }
    struct slot *slot = x->slots[at];
    slot->step = s;
    slot->turn = x->turn;
    s->slot = at;
    if (s->has_below && !slot->below)
        slot->below = aligned_alloc(64, sizeof slot->values.at);
    return s->has_below && !slot->below ? nomem(r) : slot;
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
    free(x);
}

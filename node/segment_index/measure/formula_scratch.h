/* The scratch space of a run's measures. It is allocated at its first use. */
#ifndef SEGMENT_INDEX_FORMULA_SCRATCH_H
#define SEGMENT_INDEX_FORMULA_SCRATCH_H

#include "formula_piece.h"

/* The values of a step in one chunk. */
struct slot {
    const struct step *step;
    uint32_t chunk;
    uint64_t turn; /* of its last use */
    bool is_empty;
    int64_t *below; /* NULL until a step has needed it */
    _Alignas(64) uint64_t known[CHUNK_WORDS], hard[CHUNK_WORDS];
    struct values values;
};

struct block {
    void *at;
    size_t size;
};

struct formula_scratch {
    const struct steps *all; /* whose bitmaps it has, and of which chunk */
    uint32_t chunk;
    /* A turn is one outermost comparison or formula. Its slots are not given to other steps. */
    uint64_t turn;
    uint32_t depth;
    struct block bitmaps, vectors, regs, windows;
    struct slot *slots[FORMULA_KEPT_MAX];
    uint32_t n_slots;
};

/* Begins a comparison or a formula, which scratch_leave ends. They nest. */
void scratch_enter(struct run *r, const struct steps *all, uint32_t chunk);
void scratch_leave(struct formula_scratch *x);
/* The slot of the step, or of an equal aggregate, or else an empty one. */
struct slot *scratch_take_slot(struct formula_scratch *x, struct step *s);
struct reg *scratch_regs(struct formula_scratch *x, uint32_t n);
/* One for each position. They last until the next call. */
struct scan_window *scratch_windows(struct formula_scratch *x);
void scratch_free(struct formula_scratch *x);

/* NULL: no slot has values of the step in this chunk. */
const struct slot *scratch_slot(const struct formula_scratch *x, const struct step *s);
/* The positions for which the arms of a case are known. */
static inline uint64_t *scratch_known(const struct formula_scratch *x, const struct step *s)
{
    return (uint64_t *)x->bitmaps.at + (size_t)s->first_bitmap * CHUNK_WORDS;
}
static inline uint64_t *scratch_arm(const struct formula_scratch *x, const struct step *s, size_t i)
{
    return scratch_known(x, s) + (i + 1) * CHUNK_WORDS;
}

#endif

/* Measures as they are compiled: steps, which equal aggregates and the uses of a computed trait
 * share. docs/internals/measures.md describes their evaluation. */
#ifndef SEGMENT_INDEX_FORMULA_INTERNAL_H
#define SEGMENT_INDEX_FORMULA_INTERNAL_H

#include "aggregate.h"
#include "formula_kernels.h"

#include <segment/nearest.h>

/* Limits of one program. They bound its scratch space, and depend only on its text. */
enum {
    FORMULA_KEPT_MAX = 256,    /* steps whose values are kept for a chunk */
    FORMULA_BITMAPS_MAX = 4096 /* one for each case, and one for each of its arms */
};

enum { STEP_SIZE_MAX = 1 << 16 };

enum step_kind {
    STEP_CONSTANT,
    STEP_COLUMN,
    STEP_AGGREGATE, /* the ends of a person's own window are its operands */
    STEP_BUCKET,
    STEP_JOIN,    /* from the key that is its operand */
    STEP_NEAREST, /* to the latitude and longitude that are its operands */
    STEP_CASE,    /* also the level, and the truth of a condition */
    STEP_APPLY,   /* value_apply */
};

/* A member's value is above / (unit * below). A text's `above` is its code. */
struct step {
    enum step_kind kind;
    enum measure_type type;
    enum node_cost cost;
    int64_t unit;
    bool has_below; /* false: it is 1 */
    bool is_wide;   /* its unit exceeds 64 bits, or it has no loop: members go one by one */
    bool is_shared;
    uint32_t regs, vectors; /* scratch space that it needs at once */
    uint32_t size;          /* steps in its tree, up to STEP_SIZE_MAX */
    struct step **operands;
    size_t n_operands;

    int64_t number; /* CONSTANT: above. BUCKET: the salt. Else the code of text 0 */
    const struct column *column;
    bool is_zero_if_absent;
    const struct trait_index *text_trait; /* COLUMN, if it has texts */
    struct aggregate *aggregate;
    const struct joined *joined; /* JOIN; its keys are those of an operand that is a leaf */
    const struct nearest *nearest;
    struct node **conditions;   /* CASE: one for each operand; NULL is `else` */
    size_t n_arms_used;         /* CASE: the later arms matter to nobody */
    uint32_t first_bitmap;      /* CASE: the evaluated positions; then those of each arm */
    enum measure_kind function; /* APPLY */
    bool is_of_birthday;        /* APPLY: as in its measure */
    int32_t today;
    struct calendar calendar;  /* of a function of a date */
    const struct rings *rings; /* of a distance that is only compared with constants, or NULL */

    /* Where its values are in the chunk that was prepared last. */
    bool is_stored;
    struct aggregate_column stored;
    uint32_t slot;

    /* The constant, or the value of the member that was evaluated last. */
    struct measure_value value;
    uint64_t valued;                 /* that member's ordinal + 1, below the steps' `use` */
    struct measure_value *arguments; /* APPLY: room for the operands' values */
};

static inline bool step_is_kept(const struct step *s)
{
    return s->kind == STEP_AGGREGATE || s->is_shared;
}

/* The part that all steps of a program, or of a list of formulas, have in common. */
struct steps {
    const struct core *core;
    uint32_t n_bitmaps, vectors;
    uint32_t use; /* raise it after a change of the index, so that steps forget their values */
    /* The code of a text is its place among the labels, or (1 + its dictionary's place) << 32 | its
     * number. */
    struct bytes *labels;
    struct joined *dicts;
    size_t n_labels, n_dicts;
};

static inline struct bytes steps_text(const struct steps *all, int64_t code)
{
    return code >> 32 ? joined_text(&all->dicts[(code >> 32) - 1], (uint32_t)code)
                      : all->labels[code];
}

static inline bool steps_are_same_text(const struct steps *all, int64_t a, int64_t b)
{
    if (a == b || (a >> 32 == b >> 32 && !(a >> 32 && joined_repeats(&all->dicts[(a >> 32) - 1]))))
        return a == b;
    return bytes_equal(steps_text(all, a), steps_text(all, b));
}

/* What a STEP_JOIN gives for the code of a key, less its own `number`. False: no value. */
static inline bool step_join(const struct steps *all, const struct step *s, int64_t code,
                             int64_t *out)
{
    const struct joined *j = s->joined, *from = code >> 32 ? &all->dicts[(code >> 32) - 1] : NULL;
    uint32_t place = (uint32_t)code; /* if it is the key of a row */
    if (j->keys)
        place = joined_place(j, (uint32_t)code);
    else if (!from || from->reader.join.column || from->reader.join.table != j->reader.join.table)
        place = lookup_place(j->reader.table, steps_text(all, code));
    return joined_at(j, place, out);
}

struct range {
    int64_t lo, hi;
};

/* A NODE_MEASURE. */
struct measure_test {
    const struct steps *all;
    struct expr test; /* only `test`, `negate` and `n_others` count */
    struct step *subject, **others;
    struct measure_value *arguments; /* room for the values of the others */
    enum {
        BY_ORDER,  /* of the subject and each other one */
        BY_RANGES, /* the subject's `above` is in one of them, before any negation */
        BY_ARMS,   /* the subject is a case of constants, and `passes` tells which pass */
    } way;
    struct range *ranges;
    size_t n_ranges;
    bool *passes;
    uint32_t size; /* as that of a step */
};

static inline int64_t common_divisor_of(int64_t a, int64_t positive)
{
    while (a != 0) {
        int64_t rest = a == -1 ? 0 : positive % a;
        positive = a;
        a = rest;
    }
    return positive < 0 ? -positive : positive;
}

/* --- one member (formula_member.c) --- */

struct member {
    const struct steps *all;
    uint32_t ordinal;
    uint64_t *rows_read;
    const struct formula_scratch *scratch; /* of a run that is in the member's chunk, or NULL */
};

const struct measure_value *step_value(struct step *s, const struct member *m);
/* Of an aggregate with operands. False: the member has none, and so no value. */
bool step_window(const struct step *s, const struct member *m, struct scan_window *out);
/* The number that a formula gives for a present value. */
int64_t step_shown(const struct step *s, const struct measure_value *v);
bool test_matches(struct measure_test *t, const struct member *m);

/* --- one chunk (formula_chunk.c) --- */

/* As a node does: keeps the candidates that pass, and tells whether there are any. */
bool test_refine(struct run *r, struct measure_test *t, uint32_t chunk, struct reg *reg,
                 struct reg *regs);
/* As formulas_chunk. */
void step_fill(struct run *r, const struct steps *all, struct step *s, uint32_t chunk,
               const uint64_t *among, struct values *out);
/* As formulas_chunk_arms. */
const uint64_t *step_arms(struct run *r, const struct steps *all, const struct step *s,
                          uint32_t chunk, const uint64_t *among);

#endif

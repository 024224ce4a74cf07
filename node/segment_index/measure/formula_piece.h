/* Evaluates steps for one piece of a chunk, once their slots and arms are prepared. */
#ifndef SEGMENT_INDEX_FORMULA_PIECE_H
#define SEGMENT_INDEX_FORMULA_PIECE_H

#include "formula_internal.h"
#include "formula_lanes.h"

/* A step's values. Its operands use the vectors after it. */
struct vector {
    _Alignas(64) int64_t room[2][PIECE]; /* for `above` and for `below` */
    struct mask present;
    struct numbers above, below;
};
/* Beyond those that the steps count: for the other side of a comparison, and for its products. */
enum { VECTORS_SPARE = 3 };

struct piece {
    struct lanes lanes;
    const struct formula_scratch *scratch;
    uint32_t first; /* position */
};

/* No lane outside `among` becomes present or hard. The results of hard lanes are undefined. */

/* Computes the step itself, also if it is kept. */
void piece_compute(struct piece *p, const struct step *s, struct mask among, struct vector *v);
/* The numbers that formulas give, in v->above. */
void piece_show(struct piece *p, const struct step *s, struct mask among, struct vector *v);
/* The lanes that pass. */
struct mask piece_test(struct piece *p, const struct measure_test *t, struct mask among,
                       struct vector *v);

#endif

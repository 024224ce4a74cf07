/* A measure compiled for one query, for all that needs its values: reports, top lists, exports and
 * watches on fields. It lives in the query's arena, and is valid while the query is inside the
 * gate. It remembers values, so the index must not change between its uses.
 *
 * A value is the number that value_shown gives, or the code of a text. Two codes may stand for the
 * same text, if they come from different traits or cases. */
#ifndef SEGMENT_INDEX_FORMULA_H
#define SEGMENT_INDEX_FORMULA_H

#include "program_internal.h"
#include "values.h"

#include <segment/measure.h>

/* The formulas of one query. They share their scratch space, and read equal aggregates once. */
struct formulas;

/* Uses the query's moment and saved segments. Errors as with program_compile; ERR_TOO_LARGE if they
 * would cost too much, but only for a query that has a deadline or can be cancelled. */
enum error_code formulas_compile(const struct core *c, const struct index_query *q,
                                 const struct measure *const *measures, size_t n,
                                 struct arena *arena, struct formulas **out, struct error *err);
/* COST_METRIC if one of them reads event rows. */
enum node_cost formulas_cost(const struct formulas *f);

/* Fills out[i] with measure i, for the positions in `among`; no other one is present. `r` is any
 * run of the same query, whose `result` stays. Afterwards, run_check tells whether it was stopped.
 * Once `f` is gone, the run may only be closed.
 */
void formulas_chunk(struct run *r, struct formulas *f, uint32_t chunk, const uint64_t *among,
                    struct values *const *out);
/* The same for measure `i` alone. */
void formulas_chunk_of(struct run *r, struct formulas *f, size_t i, uint32_t chunk,
                       const uint64_t *among, struct values *out);
/* The number of arms of measure `i`, if it is a case of constants; else 0. */
size_t formulas_n_arms(const struct formulas *f, size_t i);
/* The value of such an arm. False: it has none. */
bool formulas_arm_value(const struct formulas *f, size_t i, size_t arm, int64_t *out);
/* A bitmap for each arm, one after the other, of those in `among` who take it; others may be in it
 * too. They last until the run turns to another chunk, program or list of formulas. */
const uint64_t *formulas_chunk_arms(struct run *r, struct formulas *f, size_t i, uint32_t chunk,
                                    const uint64_t *among);
/* A measure's values in one chunk, where a column has them: (its value + offset) * unit. */
struct formula_column {
    const struct column_chunk *values;
    int64_t offset;
    uint32_t unit;
    bool is_zero_if_absent;
};
/* False: measure `i` must be calculated, or the chunk has no values of it. */
bool formulas_chunk_column(struct run *r, struct formulas *f, size_t i, uint32_t chunk,
                           struct formula_column *out);
/* Measure `i` of one member, who may be away. False: no value. */
bool formulas_member(struct formulas *f, size_t i, uint32_t ordinal, int64_t *out,
                     uint64_t *rows_read);
/* The text of a code of measure `i`. It borrows from the index or the measure. */
struct bytes formulas_text(const struct formulas *f, size_t i, int64_t code);

#endif

/* The compiler of one program, or of one list of formulas. compile.c has the conditions,
 * formula_compile.c the measures, and formula_compare.c their comparisons. */
#ifndef SEGMENT_INDEX_COMPILE_INTERNAL_H
#define SEGMENT_INDEX_COMPILE_INTERNAL_H

#include "formula_internal.h"

struct formulas;
struct known_step;

enum { COMPILER_INPUTS_MAX = 32 };

/* The parts of a program that new data can outdate; see watch_program.h. */
struct compiler_inputs {
    uint32_t n_dicts, n_filters;
    bool has_more; /* than the lists have room for */
    struct {
        const struct dict *dict;
        uint64_t changes;
    } dicts[COMPILER_INPUTS_MAX];
    struct filter *filters[COMPILER_INPUTS_MAX];
};

struct compiler {
    const struct core *core;
    const struct index_query *query;
    struct moment moment; /* `at` moves it for its operand */
    struct table_versions tables;
    struct arena *arena;
    struct error *err;
    struct compiler_inputs *inputs; /* NULL: they are not wanted */
    uint32_t nodes, depth;
    uint32_t next_id;
    struct steps *steps;      /* NULL until there is one */
    struct known_step *known; /* the aggregates and computed traits so far */
    uint32_t n_steps, n_kept;
    uint32_t computed_depth; /* above 0 within a computed trait */
    size_t key_bytes;        /* that remembered_plan has hashed */
};

struct compiler compiler_of(const struct core *c, const struct index_query *q, struct arena *arena,
                            struct error *err);
enum error_code compiler_nomem(struct compiler *k);
/* Call them for each dictionary in which a text is looked up, and for each aggregate. */
void compiler_note_dict(struct compiler *k, const struct dict *d);
void compiler_note_aggregate(struct compiler *k, const struct aggregate *a);
/* Counts a term or a measure against the limits. After ERR_OK, lower `depth` when it is done. */
enum error_code compiler_descend(struct compiler *k);
/* ERR_TOO_LARGE: the steps so far would take too long. */
enum error_code compiler_check_cost(const struct compiler *k);

enum error_code compile_condition(struct compiler *k, const struct expr *e, struct node **out);
/* NULL: no memory. */
struct node *compile_node(struct compiler *k, enum node_kind kind);
/* Level `i`; i == n_levels means below the first level. */
enum error_code compile_level(struct compiler *k, size_t i, struct node **out);
enum error_code compile_column_range(struct compiler *k, const struct column *column, int64_t lo,
                                     int64_t hi, bool negate, bool absent, struct node **out);
/* The same for a column of birthdays: reserved numbers are neither inside nor outside. */
enum error_code compile_solar_range(struct compiler *k, const struct column *column,
                                    struct range range, bool negate, struct node **out);
enum error_code compile_aggregate_range(struct compiler *k, struct aggregate *a, struct range range,
                                        bool negate, struct node **out);
/* The members whose value of a text trait is (negate: is another one than) one of `texts`. */
enum error_code compile_texts(struct compiler *k, const struct trait_index *t,
                              const struct bytes *texts, size_t n, bool are_labels, bool negate,
                              struct node **out);

/* The members whose value of a text trait is one of those that `passes` takes. */
enum error_code compile_chosen(struct compiler *k, const struct trait_index *t,
                               bool (*passes)(const void *ctx, uint32_t value), const void *ctx,
                               struct node **out);

/* Gives the numbered texts their codes. False: no memory. */
bool compile_codes(struct compiler *k, const struct joined *texts, int64_t *first_code);
/* The step of a measure. Call step_is_read unless only some arms of a case matter. */
enum error_code compile_measure(struct compiler *k, const struct measure *m, struct step **out);
static inline void step_is_read(struct step *s)
{
    s->n_arms_used = s->n_operands;
}
enum error_code compile_formulas(struct compiler *k, const struct measure *const *measures,
                                 size_t n, struct formulas **out);
/* An EXPR_COMPARE. */
enum error_code compile_comparison(struct compiler *k, const struct expr *e, struct node **out);
/* An EXPR_COUNT, SUM, FIRST or LAST as a comparison of measures, which a past moment needs. */
enum error_code compile_as_comparison(struct compiler *k, const struct expr *e, struct node **out);

#endif

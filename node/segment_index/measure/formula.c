#include "formula.h"

#include "compile_internal.h"

struct formulas {
    const struct steps *all;
    size_t n;
    struct step *roots[];
};

enum error_code compile_formulas(struct compiler *k, const struct measure *const *measures,
                                 size_t n, struct formulas **out)
{
    struct formulas *f = arena_alloc(k->arena, sizeof *f + n * sizeof(struct step *));
    if (!f)
        return compiler_nomem(k);
    for (size_t i = 0; i < n; i++) {
        enum error_code code = compile_measure(k, measures[i], &f->roots[i]);
        if (code != ERR_OK)
            return code;
        step_is_read(f->roots[i]);
    }
    f->all = k->steps;
    f->n = n;
    *out = f;
    return compiler_check_cost(k);
}

enum error_code formulas_compile(const struct core *c, const struct index_query *q,
                                 const struct measure *const *measures, size_t n,
                                 struct arena *arena, struct formulas **out, struct error *err)
{
    struct compiler k = compiler_of(c, q, arena, err);
    return compile_formulas(&k, measures, n, out);
}

enum node_cost formulas_cost(const struct formulas *f)
{
    enum node_cost cost = COST_COLUMN;
    for (size_t i = 0; i < f->n; i++)
        cost = f->roots[i]->cost > cost ? f->roots[i]->cost : cost;
    return cost;
}

void formulas_chunk_of(struct run *r, struct formulas *f, size_t i, uint32_t chunk,
                       const uint64_t *among, struct values *out)
{
    step_fill(r, f->all, f->roots[i], chunk, among, out);
}

void formulas_chunk(struct run *r, struct formulas *f, uint32_t chunk, const uint64_t *among,
                    struct values *const *out)
{
    for (size_t i = 0; i < f->n; i++)
        formulas_chunk_of(r, f, i, chunk, among, out[i]);
}

size_t formulas_n_arms(const struct formulas *f, size_t i)
{
    const struct step *s = f->roots[i];
    for (size_t arm = 0; arm < s->n_operands; arm++) {
        if (s->operands[arm]->kind != STEP_CONSTANT)
            return 0;
    }
    return s->kind == STEP_CASE ? s->n_operands : 0;
}

bool formulas_arm_value(const struct formulas *f, size_t i, size_t arm, int64_t *out)
{
    const struct measure_value *v = &f->roots[i]->operands[arm]->value;
    *out = v->is_present ? step_shown(f->roots[i], v) : 0;
    return v->is_present;
}

const uint64_t *formulas_chunk_arms(struct run *r, struct formulas *f, size_t i, uint32_t chunk,
                                    const uint64_t *among)
{
    return step_arms(r, f->all, f->roots[i], chunk, among);
}

bool formulas_chunk_column(struct run *r, struct formulas *f, size_t i, uint32_t chunk,
                           struct formula_column *out)
{
    const struct step *s = f->roots[i];
    struct aggregate_column c = {.unit = 1};
    if (s->kind == STEP_COLUMN)
        c.values = column_chunk_at(s->column, chunk);
    else if (s->kind != STEP_AGGREGATE || !aggregate_column(r, s->aggregate, chunk, &c))
        return false;
    *out = (struct formula_column){c.values, s->number, c.unit, s->is_zero_if_absent};
    return c.values != NULL;
}

bool formulas_member(struct formulas *f, size_t i, uint32_t ordinal, int64_t *out,
                     uint64_t *rows_read)
{
    const struct member m = {.all = f->all, .ordinal = ordinal, .rows_read = rows_read};
    const struct measure_value *v = step_value(f->roots[i], &m);
    *out = v->is_present ? step_shown(f->roots[i], v) : 0;
    return v->is_present;
}

struct bytes formulas_text(const struct formulas *f, size_t i, int64_t code)
{
    (void)i;
    return steps_text(f->all, code);
}

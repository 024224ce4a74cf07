#include "formula.h"

#include "compile_internal.h"

struct formulas {
    const struct steps *all;
    size_t n;
    struct step *roots[];
};

enum error_code formulas_compile(const struct core *c, const struct index_query *q,
                                 const struct measure *const *measures, size_t n,
                                 struct arena *arena, struct formulas **out, struct error *err)
{
    struct compiler k = compiler_of(c, q, arena, err);
    struct formulas *f = arena_alloc(arena, sizeof *f + n * sizeof(struct step *));
    if (!f)
        return compiler_nomem(&k);
    for (size_t i = 0; i < n; i++) {
        enum error_code code = compile_measure(&k, measures[i], &f->roots[i]);
        if (code != ERR_OK)
            return code;
        step_is_read(f->roots[i]);
    }
    f->all = k.steps;
    f->n = n;
    *out = f;
    return compiler_check_cost(&k);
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

#include "watch_program.h"

#include "compile_internal.h"

#include <assert.h>
#include <stdlib.h>

enum {
    PROGRAM_BYTES_MAX = 64 << 20,
    KEPT_BYTES_MAX = 256 << 10,
    USES_MAX = 1024, /* the order of its terms follows estimates, which age */
};

struct watch_program {
    struct arena arena;
    struct node *root;
    struct formulas *formulas;
    struct steps *steps; /* NULL: it has no measure */
    bool may_stay;
    uint32_t uses;
    /* The state that it was compiled for. Loading a file moves the core. */
    uintptr_t core;
    int32_t today;
    uint32_t n_seen;
    uint64_t kept_changes;
    struct compiler_inputs inputs;
};

/* A watch that reads the minute is due when that changes. */
static bool is_current(const struct core *c, const struct watch *w)
{
    const struct watch_program *p = w->program;
    if (!p || w->due || p->uses == USES_MAX || p->core != (uintptr_t)c || p->today != c->today ||
        p->n_seen != c->n_seen || p->kept_changes != c->kept_changes)
        return false;
    for (uint32_t i = 0; i < p->inputs.n_dicts; i++) {
        if (p->inputs.dicts[i].dict->changes != p->inputs.dicts[i].changes)
            return false;
    }
    return true;
}

static enum error_code compile(const struct core *c, struct watch *w, struct error *err)
{
    struct arena arena =
        w->program ? w->program->arena : (struct arena){.limit = PROGRAM_BYTES_MAX};
    struct watch_program *p = w->program = w->program ? w->program : mem_scratch(sizeof *p);
    arena_reset(&arena);
    *p = (struct watch_program){.arena = arena,
                                .core = (uintptr_t)c,
                                .today = c->today,
                                .n_seen = c->n_seen,
                                .kept_changes = c->kept_changes};
    const struct index_query q = watch_query(c, w);
    struct compiler k = compiler_of(c, &q, &p->arena, err);
    k.inputs = &p->inputs;
    enum error_code code = w->expr ? compile_condition(&k, w->expr, &p->root)
                                   : compile_formulas(&k, w->fields, w->n_fields, &p->formulas);
    p->steps = k.steps;
    p->may_stay = code == ERR_OK && !p->inputs.has_more && p->arena.used <= KEPT_BYTES_MAX;
    return code;
}

enum error_code watch_program_begin(struct comparison *k, struct error *err)
{
    struct core *c = k->core;
    enum error_code code = is_current(c, k->watch) ? ERR_OK : compile(c, k->watch, err);
    if (code != ERR_OK)
        return code;
    struct watch_program *p = k->watch->program;
    assert(p && p->uses < USES_MAX);
    p->uses++;
    if (p->steps)
        p->steps->use = p->uses;
    arena_reset(&c->watches.scratch);
    for (uint32_t i = 0; i < p->inputs.n_filters; i++)
        filter_restart(p->inputs.filters[i], &c->watches.scratch);
    k->root = p->root;
    k->formulas = p->formulas;
    return ERR_OK;
}

void watch_program_end(struct watch *w)
{
    if (w->program && !w->program->may_stay)
        watch_program_forget(w);
}

void watch_program_forget(struct watch *w)
{
    if (w->program)
        arena_close(&w->program->arena);
    free(w->program);
    w->program = NULL;
}

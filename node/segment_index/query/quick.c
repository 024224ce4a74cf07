#include <segment_index/quick.h>

#include "session.h"

#include <assert.h>

static bool spend(size_t *budget, size_t work)
{
    if (work > *budget)
        return false;
    *budget -= work;
    return true;
}

/* The budget also ends a cycle of saved segments. */
static bool has_only_sets(const struct index_query *q, const struct expr *e, size_t *budget)
{
    if (!e || !spend(budget, e->kind == EXPR_VALUES ? e->n_values + 1 : 1))
        return false;
    if (e->kind == EXPR_SEGMENT)
        return q->segment && has_only_sets(q, q->segment(q->segment_ctx, e->name), budget);
    if (e->kind == EXPR_AND || e->kind == EXPR_OR || e->kind == EXPR_NOT) {
        size_t i = 0;
        while (i < e->n_children && has_only_sets(q, e->children[i], budget))
            i++;
        return i == e->n_children;
    }
    return e->kind == EXPR_CONST || e->kind == EXPR_TAG || e->kind == EXPR_HAS ||
           e->kind == EXPR_CONSENT || e->kind == EXPR_EXISTS ||
           (e->kind == EXPR_VALUES && e->trait) || (e->kind == EXPR_CHANNEL && e->window_days == 0);
}

bool index_count_quickly(struct index *ix, const struct index_query *q, size_t *budget,
                         struct index_count *out)
{
    struct session s;
    struct node *root = NULL;
    struct error err;
    struct index_query at_once = *q;
    at_once.deadline_mono_ms = 1; /* long past: a shut gate refuses it */
    size_t before = *budget;
    if (q->within || !has_only_sets(q, q->expr, budget) ||
        session_open(&s, ix, &at_once, &root, &err) != ERR_OK)
        return false;
    assert(*budget < before); /* else the chunks would be free */
    s.run.deadline_mono_ms = q->deadline_mono_ms;
    *out = (struct index_count){.population = s.population, .applied = ix->core.applied};
    bool ok = spend(budget, (before - *budget) * ix->core.ids.n_chunks);
    for (uint32_t chunk = 0; ok && chunk < ix->core.ids.n_chunks; chunk++) {
        out->members += run_count_chunk(&s.run, root, chunk);
        ok = run_check(&s.run, &err) == ERR_OK;
    }
    session_close(&s);
    return ok;
}

#include <segment/within.h>

#include <base/hash.h>
#include <cluster/tables.h>
#include <segment/measure.h>

/* The trait of a term such as `store.region in (a, b)`. NULL: the term is another. */
static const struct schema_trait *joined_trait(const struct expr *e)
{
    const struct measure *m = e->subject;
    bool fits = e->kind == EXPR_COMPARE && e->test == TEST_IN && m->kind == MEASURE_JOIN &&
                m->join.column && m->join.column->type == CELL_ENUM;
    for (size_t i = 0; fits && i < e->n_others; i++)
        fits = e->others[i]->kind == MEASURE_CONSTANT;
    return fits ? m->operands[0]->trait : NULL;
}

/* NULL: all terms may stand in a scope. */
static const struct expr *first_unfit(const struct expr *e)
{
    if (e->kind != EXPR_AND && e->kind != EXPR_OR)
        return ((e->kind == EXPR_VALUES && e->trait) || joined_trait(e)) && !e->negate ? NULL : e;
    const struct expr *unfit = NULL;
    for (size_t i = 0; i < e->n_children && !unfit; i++)
        unfit = first_unfit(e->children[i]);
    return unfit;
}

enum error_code within_parse(struct bytes text, const struct schema *schema, struct arena *arena,
                             const struct expr **out, struct error *err)
{
    struct expr *e = NULL;
    enum error_code rc = expr_parse(text, schema, arena, &e, err);
    if (rc != ERR_OK)
        return rc;
    const struct expr *unfit = first_unfit(e);
    if (unfit)
        return error_set(
            err, ERR_INVALID,
            unfit->subject && unfit->subject->kind == MEASURE_JOIN
                ? CODED(
                      bad_scope_join,
                      "column %u: expected '=' or 'in' on an enum column of a stored trait's table")
                : CODED(bad_scope_expression,
                        "column %u: expected '=' or 'in' on a stored enum, string "
                        "or set trait, joined by 'and' or 'or'"),
            unfit->column);
    *out = e;
    return ERR_OK;
}

bool within_reads(const struct expr *within, const struct schema_trait *trait)
{
    for (size_t i = 0; i < within->n_children; i++) {
        if (within_reads(within->children[i], trait))
            return true;
    }
    return trait && (within->trait == trait || joined_trait(within) == trait);
}

bool within_wants(const struct expr *term, struct bytes value)
{
    bool wants = false;
    for (size_t i = 0; value.len > 0 && i < term->n_others; i++)
        wants |= bytes_equal(term->others[i]->text, value);
    return wants;
}

static bool holds(const struct expr *e, within_value_cb value_of, within_row_cb row_passes,
                  const void *ctx)
{
    size_t n = 0;
    if (e->kind == EXPR_COMPARE) {
        const struct bytes key = value_of(ctx, joined_trait(e));
        return key.len > 0 && (!row_passes || row_passes(ctx, e, key));
    }
    for (size_t i = 0; i < e->n_children; i++)
        n += holds(e->children[i], value_of, row_passes, ctx);
    for (size_t i = 0; i < e->n_values; i++) {
        struct bytes wanted = e->values[i];
        if (e->trait->type != TRAIT_STRING)
            wanted = schema_trimmed(wanted);
        n += wanted.len > 0 && bytes_equal(wanted, value_of(ctx, e->trait));
    }
    return e->kind == EXPR_AND ? n == e->n_children : n > 0;
}

bool within_accepts(struct bytes text, const struct schema *schema, within_value_cb value_of,
                    within_row_cb row_passes, const void *ctx)
{
    struct arena scratch = {0};
    const struct expr *within = NULL;
    struct error err;
    if (text.len == 0)
        return true;
    (void)within_parse(text, schema, &scratch, &within, &err);
    bool accepts = within && holds(within, value_of, row_passes, ctx);
    arena_close(&scratch);
    return accepts;
}

uint64_t within_digest(struct bytes text)
{
    return hash64(text) | 1;
}

#include <segment/within.h>

#include <base/hash.h>

/* NULL: all terms may stand in a scope. */
static const struct expr *first_unfit(const struct expr *e)
{
    if (e->kind != EXPR_AND && e->kind != EXPR_OR)
        return e->kind == EXPR_VALUES && e->trait && !e->negate ? NULL : e;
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
        return error_set(err, ERR_INVALID,
                         CODED(bad_scope_expression,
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
    return trait && within->trait == trait;
}

static bool holds(const struct expr *e, within_value_cb value_of, const void *ctx)
{
    size_t n = 0;
    for (size_t i = 0; i < e->n_children; i++)
        n += holds(e->children[i], value_of, ctx);
    for (size_t i = 0; i < e->n_values; i++) {
        struct bytes wanted = e->values[i];
        if (e->trait->type != TRAIT_STRING)
            wanted = schema_trimmed(wanted);
        n += wanted.len > 0 && bytes_equal(wanted, value_of(ctx, e->trait));
    }
    return e->kind == EXPR_AND ? n == e->n_children : n > 0;
}

bool within_accepts(struct bytes text, const struct schema *schema, within_value_cb value_of,
                    const void *ctx)
{
    struct arena scratch = {0};
    const struct expr *within = NULL;
    struct error err;
    if (text.len == 0)
        return true;
    (void)within_parse(text, schema, &scratch, &within, &err);
    bool accepts = within && holds(within, value_of, ctx);
    arena_close(&scratch);
    return accepts;
}

uint64_t within_digest(struct bytes text)
{
    return hash64(text) | 1;
}

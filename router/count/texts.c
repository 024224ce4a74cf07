#include "texts.h"

#include "notes.h"

#include <base/hash.h>
#include <segment/joined.h>
#include <segment/within.h>

enum { PARSE_ARENA_MAX = 16 << 20 };

/* Also a word that names no computed trait: a newer catalogue may have one. */
static const struct measure *look_up(const void *ctx, struct bytes name)
{
    const struct texts *t = ctx;
    const struct measure *m = t->permitted.computed(t->permitted.ctx, name);
    t->g->names_segments = true;
    t->g->has_unknown_word |= !m;
    return m;
}

static void suggest(const void *ctx, struct suggestion *s)
{
    const struct texts *t = ctx;
    t->permitted.suggest(t->permitted.ctx, s);
}

void texts_open(struct texts *t, struct gather *g)
{
    *t = (struct texts){.g = g, .view = {.grant = g->grant, .catalogue = g->catalogue}};
    t->permitted = permit_scope(&t->view, g->schema);
    t->scope = (struct expr_scope){g->schema, look_up, t, suggest, t->permitted.reads_lines};
    arena_init(&t->scratch, PARSE_ARENA_MAX);
}

void texts_close(struct texts *t)
{
    arena_close(&t->scratch);
}

enum error_code texts_parsed(struct texts *t, enum error_code code)
{
    return permit_parsed(&t->view, code, &t->g->err);
}

static void note_joins(struct gather *g, const struct expr *e, const struct measure *m);

/* The catalogue has checked that references end. */
static bool enter_segment(void *gather, const struct expr *e)
{
    struct gather *g = gather;
    const struct expr *saved =
        e->kind == EXPR_SEGMENT && g->catalogue ? catalogue_expr(g->catalogue, e->name) : NULL;
    if (saved)
        note_joins(g, saved, NULL);
    return !g->reads_tables;
}

/* Of `e`, or of `m` where that is NULL. */
static void note_joins(struct gather *g, const struct expr *e, const struct measure *m)
{
    struct measure_walk walk = {.term = enter_segment, .ctx = g, .enters_computed = true};
    if (!g->schema->has_copied_tables || g->reads_tables)
        return;
    g->reads_tables = e ? expr_reads_tables(e) : measure_reads_tables(m);
    (void)(e ? expr_walk(e, &walk) : measure_walk(m, &walk));
}

void texts_take_unnamed(struct texts *t)
{
    struct gather *g = t->g;
    const struct expr *scope = NULL;
    struct error unused; /* the shards refuse a wrong scope */
    if (!g->query || !g->schema->has_copied_tables)
        return;
    if (g->command.within.len > 0 &&
        within_parse(g->command.within, g->schema, &t->scratch, &scope, &unused) == ERR_OK)
        note_joins(g, scope, NULL);
    for (size_t i = 0; g->type == REQUEST_REFRESH && g->catalogue && i < g->catalogue->n; i++) {
        if (g->catalogue->entries[i].code == ERR_OK)
            note_joins(g, segment_expr(g->catalogue->entries[i].segment), NULL);
    }
}

enum error_code texts_take_expr(struct texts *t, struct bytes text)
{
    struct gather *g = t->g;
    struct expr *e = NULL;
    arena_reset(&t->scratch);
    enum error_code rc = texts_parsed(t, expr_parse_in(text, &t->scope, &t->scratch, &e, &g->err));
    if (rc != ERR_OK)
        return rc;
    bool asked = catalogue_is_needed(e);
    g->names_segments |= asked;
    if (asked && !g->catalogue)
        return ERR_OK; /* checked again with the catalogue */
    if (asked)
        rc = catalogue_check(g->catalogue, e, &g->err);
    if (rc == ERR_OK)
        rc = permit_expr(&t->view, e, &g->err);
    if (rc == ERR_OK)
        notes_take_expr(g, e);
    if (rc == ERR_OK)
        note_joins(g, e, NULL);
    if (rc == ERR_OK)
        g->digest = asked ? hash_u64(g->digest ^ catalogue_digest(g->catalogue, e))
                          : hash64_seed(text, g->digest);
    return rc;
}

enum error_code texts_parse_measure(struct texts *t, struct bytes text, struct measure **out)
{
    arena_reset(&t->scratch);
    return texts_parsed(t, measure_parse(text, &t->scope, &t->scratch, out, &t->g->err));
}

enum error_code texts_take_measure(struct texts *t, const struct measure *m)
{
    struct gather *g = t->g;
    bool asked = catalogue_is_needed_by_measure(m);
    g->names_segments |= asked;
    if (asked && !g->catalogue)
        return ERR_OK; /* checked again with the catalogue */
    enum error_code rc = asked ? catalogue_check_measure(g->catalogue, m, &g->err) : ERR_OK;
    if (rc == ERR_OK)
        rc = permit_measure(&t->view, m, &g->err);
    if (rc == ERR_OK)
        notes_take_measure(g, m);
    if (rc == ERR_OK)
        note_joins(g, NULL, m);
    if (rc == ERR_OK && asked) /* all pages of an export have one meaning */
        g->digest = hash_u64(g->digest ^ catalogue_digest_measure(g->catalogue, m));
    return rc;
}

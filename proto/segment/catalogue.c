#include "catalogue_internal.h"

#include <base/hash.h>

#include <stdlib.h>

struct catalogue *catalogue_new(void)
{
    struct catalogue *c = calloc(1, sizeof *c);
    if (!c)
        return NULL;
    c->version = 1;
    c->rules = RULES_OLDEST;
    c->refs = 1;
    return c;
}

struct catalogue *catalogue_keep(struct catalogue *c)
{
    (void)__atomic_add_fetch(&c->refs, 1, __ATOMIC_RELAXED);
    return c;
}

void catalogue_drop(struct catalogue *c)
{
    if (!c || __atomic_sub_fetch(&c->refs, 1, __ATOMIC_ACQ_REL) > 0)
        return;
    for (size_t i = 0; i < catalogue_size(c); i++)
        segment_drop(c->entries[i].segment);
    schema_version_drop(c->schema);
    buf_free(&c->undone_imports);
    buf_free(&c->former_steps);
    free(c->entries);
    free(c);
}

/* --- looking up --- */

const struct schema *catalogue_schema(const struct catalogue *c)
{
    static const struct schema none;
    return catalogue_scope(c, &none).schema;
}

static int by_import(const void *import, const void *entry)
{
    uint32_t a = *(const uint32_t *)import, b = bytes_load_u32(entry);
    return (a > b) - (a < b);
}

bool catalogue_has_undone(const struct catalogue *c, uint32_t import)
{
    const struct buf *all = &c->undone_imports;
    return all->len > 0 &&
           bsearch(&import, all->data, all->len / sizeof import, sizeof import, by_import);
}

static int by_name(const void *name, const void *entry)
{
    const struct catalogue_entry *e = entry;
    return bytes_compare(*(const struct bytes *)name, segment_name(e->segment));
}

const struct catalogue_entry *catalogue_find(const struct catalogue *c, struct bytes name)
{
    return c->n ? bsearch(&name, c->entries, c->n, sizeof *c->entries, by_name) : NULL;
}

const struct catalogue_entry *catalogue_find_trait(const struct catalogue *c, struct bytes name)
{
    return c->n_traits ? bsearch(&name, c->traits, c->n_traits, sizeof *c->traits, by_name) : NULL;
}

const struct expr *catalogue_expr(void *catalogue, struct bytes name)
{
    const struct catalogue_entry *e = catalogue_find(catalogue, name);
    return e && e->code == ERR_OK ? segment_expr(e->segment) : NULL;
}

const struct measure *catalogue_trait(const struct catalogue *c, struct bytes name)
{
    const struct catalogue_entry *e = catalogue_find_trait(c, name);
    return e && e->code == ERR_OK ? segment_measure(e->segment) : NULL;
}

struct bytes catalogue_automation(const struct catalogue *c, struct bytes field)
{
    const struct catalogue_entry *e = catalogue_find_trait(c, field);
    return e ? e->segment->automation : bytes_of(NULL, 0);
}

static const struct measure *computed_of(const void *catalogue, struct bytes name)
{
    return catalogue_trait(catalogue, name);
}

struct expr_scope catalogue_scope(const struct catalogue *c, const struct schema *fallback)
{
    if (!c)
        return (struct expr_scope){.schema = fallback};
    const struct schema *schema = c->schema ? schema_version_schema(c->schema) : fallback;
    return (struct expr_scope){.schema = schema,
                               .computed = computed_of,
                               .ctx = c,
                               .reads_lines = catalogue_reads_lines(c)};
}

/* --- the references of a query --- */

static bool is_no_segment(void *ctx, const struct expr *e)
{
    (void)ctx;
    return e->kind != EXPR_SEGMENT;
}

static bool is_no_trait(void *ctx, const struct measure *m)
{
    (void)ctx;
    return m->kind != MEASURE_COMPUTED;
}

static const struct measure_walk UP_TO_A_REFERENCE = {.term = is_no_segment,
                                                      .measure = is_no_trait};

bool catalogue_is_needed(const struct expr *e)
{
    return !expr_walk(e, &UP_TO_A_REFERENCE);
}

bool catalogue_is_needed_by_measure(const struct measure *m)
{
    return !measure_walk(m, &UP_TO_A_REFERENCE);
}

struct checking {
    const struct catalogue *catalogue;
    uint64_t nodes;
    enum error_code code;
    struct error *err;
};

static bool add_nodes(struct checking *k, uint64_t nodes, uint32_t column)
{
    k->nodes += nodes;
    if (k->nodes > CATALOGUE_NODES_MAX)
        k->code = error_set(k->err, ERR_TOO_LARGE,
                            CODED(too_many_expanded_terms,
                                  "column %u: expected at most %d terms, including those "
                                  "of saved segments and computed traits"),
                            column, CATALOGUE_NODES_MAX);
    return k->code == ERR_OK;
}

static bool check_use(struct checking *k, bool is_trait, struct bytes name, uint32_t column)
{
    const struct catalogue_entry *u =
        k->catalogue ? catalogue_entry(k->catalogue, is_trait, name) : NULL;
    const char *kind = segment_kind_text(is_trait);
    if (u && u->code == ERR_OK)
        return add_nodes(k, 1 + u->nodes, column);
    if (u)
        k->code =
            error_set(k->err, ERR_INVALID,
                      CODED_AROUND(definition_outdated, (2),
                                   "column %u: the %s no longer fits the schema; define it again"),
                      column, kind);
    else
        k->code = error_set(k->err, ERR_UNKNOWN_NAME,
                            CODED_AROUND(unknown_kind, (2), "column %u: unknown %s"), column, kind);
    return false;
}

static bool check_term(void *ctx, const struct expr *e)
{
    return e->kind == EXPR_SEGMENT ? check_use(ctx, false, e->name, e->column)
                                   : add_nodes(ctx, 1, e->column);
}

static bool check_measure(void *ctx, const struct measure *m)
{
    return m->kind == MEASURE_COMPUTED ? check_use(ctx, true, m->text, m->column)
                                       : add_nodes(ctx, 1, m->column);
}

static enum error_code check(const struct catalogue *c, const struct expr *e,
                             const struct measure *m, struct error *err)
{
    struct checking k = {.catalogue = c, .err = err};
    (void)segment_walk(
        e, m, &(struct measure_walk){.term = check_term, .measure = check_measure, .ctx = &k});
    return k.code;
}

enum error_code catalogue_check(const struct catalogue *c, const struct expr *e, struct error *err)
{
    return check(c, e, NULL, err);
}

enum error_code catalogue_check_measure(const struct catalogue *c, const struct measure *m,
                                        struct error *err)
{
    return check(c, NULL, m, err);
}

/* --- digests --- */

/* Hashes the texts of all referenced definitions, recursively. The depth and node limits of
 * catalogue_check bound the work. */
static uint64_t digest_uses(const struct catalogue *c, const struct segment_uses *uses,
                            uint64_t sum)
{
    for (size_t i = 0; i < uses->n; i++) {
        const struct segment_use *use = &uses->list[i];
        const struct catalogue_entry *u = catalogue_entry(c, use->is_trait, use->name);
        if (!u || u->code != ERR_OK)
            continue;
        sum = hash64_seed(segment_name(u->segment), sum);
        sum = hash64_seed(segment_text(u->segment), sum);
        sum = digest_uses(c, &u->segment->uses, sum);
    }
    return sum;
}

static uint64_t digest(const struct catalogue *c, const struct expr *e, const struct measure *m)
{
    struct buf text = {0};
    struct arena arena = {0};
    struct segment_uses uses;
    if (e)
        expr_format(e, &text);
    else
        measure_format(m, &text);
    uint64_t sum = hash64(buf_bytes(&text));
    buf_free(&text);
    if (segment_collect_uses(e, m, &arena, &uses))
        sum = digest_uses(c, &uses, sum);
    arena_close(&arena);
    return sum;
}

uint64_t catalogue_digest(const struct catalogue *c, const struct expr *e)
{
    return digest(c, e, NULL);
}

uint64_t catalogue_digest_measure(const struct catalogue *c, const struct measure *m)
{
    return digest(c, NULL, m);
}

/* A facet mask says which data a change or a term touches: 63 hashed bits, and one for adding and
 * removing a member. A segment is evaluated for a member only if the masks intersect. A hash
 * collision costs only an extra evaluation. */
#include "watch.h"

#include <base/hash.h>
#include <cluster/levels.h>
#include <segment/value.h>

enum facet_kind {
    FACET_TAG = 1,
    FACET_CHANNEL,
    FACET_NAMESPACE,
    FACET_TRAIT,
    FACET_EVENT,
    FACET_CONSENT
};
enum { FACET_BITS = 63 };

static uint64_t facet_of_hash(uint64_t hash)
{
    return UINT64_C(1) << hash % FACET_BITS;
}

static uint64_t facet_of_text(enum facet_kind kind, struct bytes text)
{
    return facet_of_hash(hash64_seed(text, kind));
}

static uint64_t facet_of_name(enum facet_kind kind, name_id name)
{
    return facet_of_hash(hash_u64((uint64_t)kind << 32 | name));
}

uint64_t facets_of_op(const struct index_op *op)
{
    switch (op->kind) {
    case INDEX_ADD:
    case INDEX_REMOVE:
    case INDEX_ERASE:
        return FACET_LIFE;
    case INDEX_TAG:
        return facet_of_text(FACET_TAG, op->text);
    case INDEX_CHANNEL:
        return facet_of_text(FACET_CHANNEL, op->text);
    case INDEX_CONSENT:
        return facet_of_name(FACET_CONSENT, op->name);
    case INDEX_HAS:
    case INDEX_IDS:
        return facet_of_name(FACET_NAMESPACE, op->name);
    case INDEX_VALUE:
    case INDEX_NUMBER:
    case INDEX_LOT:
    case INDEX_PENDING:
        return facet_of_name(FACET_TRAIT, op->name);
    case INDEX_FIRST:
    case INDEX_LAST:
    case INDEX_TOTAL:
    case INDEX_EVENT:
        return facet_of_name(FACET_EVENT, op->name);
    case INDEX_AWAY:
    case INDEX_CROSSED:
    case INDEX_LAPSE:
    case INDEX_CAUSE:
    case INDEX_LEAVING:
    case INDEX_GUEST:
    case INDEX_NARROW:
    case INDEX_SEARCH:
        return 0;
    case INDEX_WALK_IN:
    case INDEX_BACK: /* changes made while it was away were deferred */
        return UINT64_MAX;
    }
    return UINT64_MAX;
}

static uint64_t facets_of_term(const struct expr *e, const struct schema *s)
{
    const struct schema_trait *trait = e->trait;
    switch (e->kind) {
    case EXPR_TAG:
        return facet_of_text(FACET_TAG, e->name) |
               facet_of_text(FACET_TAG, schema_trimmed(e->name));
    case EXPR_CHANNEL:
        return facet_of_text(FACET_CHANNEL, e->name);
    case EXPR_HAS:
        return e->ns ? facet_of_name(FACET_NAMESPACE, e->ns->id) : 0;
    case EXPR_CONSENT:
        return facet_of_name(FACET_CONSENT, e->consent->id);
    case EXPR_VALUES:
        if (!trait)
            trait = levels_indexed_by(s);
        return trait ? facet_of_name(FACET_TRAIT, trait->id) : 0;
    case EXPR_EXISTS:
    case EXPR_RANGE:
    case EXPR_EXPIRING:
        return trait ? facet_of_name(FACET_TRAIT, trait->id) : 0;
    case EXPR_COUNT:
    case EXPR_SUM:
    case EXPR_FIRST:
    case EXPR_LAST:
        return e->event ? facet_of_name(FACET_EVENT, e->event->id) : 0;
    case EXPR_AND:
    case EXPR_OR:
    case EXPR_NOT:
    case EXPR_CONST:
    case EXPR_SEGMENT:
    case EXPR_COMPARE:
        return 0;
    }
    return UINT64_MAX;
}

/* All that the terms and measures of a tree depend on. */
struct needs {
    const struct schema *schema; /* NULL: the facets are not wanted */
    uint64_t facets;
    bool day, minute;
};

static bool note_term(void *ctx, const struct expr *e)
{
    struct needs *n = ctx;
    n->facets |= n->schema ? facets_of_term(e, n->schema) : 0;
    n->day |= e->kind == EXPR_COUNT || e->kind == EXPR_SUM || e->kind == EXPR_EXPIRING ||
              e->relative || e->window_days > 0;
    return true;
}

static bool note_measure(void *ctx, const struct measure *m)
{
    struct needs *n = ctx;
    const struct schema_trait *trait = m->kind == MEASURE_TRAIT ? m->trait : NULL;
    if (m->kind == MEASURE_LEVEL && n->schema)
        trait = levels_indexed_by(n->schema);
    if (m->kind == MEASURE_EXPIRING)
        trait = m->condition->trait;
    n->facets |= trait ? facet_of_name(FACET_TRAIT, trait->id) : 0;
    n->facets |= m->kind == MEASURE_IDS ? facet_of_name(FACET_NAMESPACE, m->ns->id) : 0;
    if (m->kind == MEASURE_EVENTS) {
        n->facets |= facet_of_name(FACET_EVENT, m->events.event->id);
        n->day |= m->events.period.kind != PERIOD_EVER;
        n->minute |= m->events.period.kind == PERIOD_SECONDS;
    }
    const struct value_function *f = value_function_of(m->kind);
    n->day |= m->kind == MEASURE_TODAY || m->kind == MEASURE_AT || m->kind == MEASURE_EXPIRING ||
              (f && f->reads_today) || m->kind == MEASURE_NOW;
    n->minute |= m->kind == MEASURE_NOW;
    return true;
}

/* One of `e` and `m` is NULL. */
static struct needs needs_of(const struct expr *e, const struct measure *m, const struct schema *s)
{
    struct needs n = {.schema = s, .facets = FACET_LIFE};
    const struct measure_walk walk = {note_term, note_measure, &n, .enters_computed = true};
    (void)(e ? expr_walk(e, &walk) : measure_walk(m, &walk));
    return n;
}

uint64_t facets_of_expr(const struct expr *e, const struct schema *s)
{
    return needs_of(e, NULL, s).facets;
}

uint64_t facets_of_measure(const struct measure *m, const struct schema *s)
{
    return needs_of(NULL, m, s).facets;
}

bool expr_is_timed(const struct expr *e)
{
    return needs_of(e, NULL, NULL).day;
}

bool measure_is_timed(const struct measure *m)
{
    return needs_of(NULL, m, NULL).day;
}

bool expr_reads_minute(const struct expr *e)
{
    return needs_of(e, NULL, NULL).minute;
}

bool measure_reads_minute(const struct measure *m)
{
    return needs_of(NULL, m, NULL).minute;
}

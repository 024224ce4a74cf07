/* Finds the watches whose members a new version of the look-up tables may change. Replicas know
 * different unused keys, and so may disagree. That does no harm: a needless comparison finds no
 * transition. */
#include "core.h"
#include "watch_program.h"

struct review {
    const struct core *core;
    struct table_change *change;
    bool has_changed; /* a column that the watch reads, for any key */
    bool is_affected;
};

static void review_join(struct review *r, struct expr_join join, const struct dict *keys)
{
    if (!join.table)
        return;
    r->has_changed |= table_change_affects(r->change, join, NULL);
    r->is_affected = r->is_affected || table_change_affects(r->change, join, keys);
}

static bool review_for_all_keys(void *ctx, struct expr_join join)
{
    review_join(ctx, join, NULL);
    return true;
}

static const struct dict *keys_of_field(const struct core *c, const struct schema_event *event,
                                        const struct schema_field *field)
{
    const struct event_index *e = core_event(c, event->id);
    const int place = e && field ? metric_field_place(&e->metric, field) : -1;
    return place < 0 || e->metric.enum_of[place] < 0 ? NULL
                                                     : &e->metric.values[e->metric.enum_of[place]];
}

/* NULL: the measure may also give keys that no dictionary has. */
static const struct dict *keys_of_measure(const struct core *c, const struct measure *m)
{
    if (m->kind == MEASURE_COMPUTED || m->kind == MEASURE_AT)
        return keys_of_measure(c, m->operands[0]);
    if (m->kind == MEASURE_EVENTS)
        return keys_of_field(c, m->events.event, m->events.field);
    const struct trait_index *t = m->kind == MEASURE_TRAIT ? core_trait(c, m->trait->id) : NULL;
    return t ? &t->dict : NULL;
}

static void review_wheres(struct review *r, const struct schema_event *event,
                          const struct expr_where *wheres, size_t n)
{
    for (size_t i = 0; i < n; i++)
        review_join(r, wheres[i].join, keys_of_field(r->core, event, wheres[i].field));
}

static bool review_term(void *ctx, const struct expr *e)
{
    review_wheres(ctx, e->event, e->wheres, e->n_wheres);
    return true;
}

static bool review_measure(void *ctx, const struct measure *m)
{
    struct review *r = ctx;
    if (m->kind == MEASURE_JOIN) {
        review_join(r, m->join, keys_of_measure(r->core, m->operands[0]));
    } else if (m->kind == MEASURE_EVENTS) {
        review_wheres(r, m->events.event, m->events.wheres, m->events.n_wheres);
        review_join(r, m->events.join, keys_of_measure(r->core, m));
    } else {
        return measure_own_joins(m, review_for_all_keys, r);
    }
    return true;
}

void watches_tables_changed(struct core *c, struct table_change *change)
{
    for (uint32_t i = 0; i < INDEX_WATCHES_MAX; i++) {
        struct watch *w = c->watches.slots[i];
        if (!w || !w->reads_tables)
            continue;
        struct review r = {.core = c, .change = change};
        const struct measure_walk walk = {review_term, review_measure, &r, .enters_computed = true};
        if (w->expr)
            (void)expr_walk(w->expr, &walk);
        for (size_t k = 0; k < w->n_fields; k++)
            (void)measure_walk(w->fields[k], &walk);
        w->has_new_rows |= r.is_affected;
        c->watches.has_changed_joins |= r.has_changed;
        c->watches.is_changed |= r.is_affected;
        watch_program_forget(w); /* it points into the old version */
    }
}

#include <segment/value.h>

bool expr_walk(const struct expr *e, const struct measure_walk *w)
{
    if (w->term && !w->term(w->ctx, e))
        return false;
    for (size_t i = 0; i < e->n_children; i++) {
        if (!expr_walk(e->children[i], w))
            return false;
    }
    if (e->subject && !measure_walk(e->subject, w))
        return false;
    for (size_t i = 0; i < e->n_others; i++) {
        if (!measure_walk(e->others[i], w))
            return false;
    }
    return true;
}

bool measure_walk(const struct measure *m, const struct measure_walk *w)
{
    if (w->measure && !w->measure(w->ctx, m))
        return false;
    if (m->kind == MEASURE_COMPUTED && !w->enters_computed)
        return true;
    if (m->condition && !expr_walk(m->condition, w))
        return false;
    for (size_t i = 0; i < m->n_operands; i++) {
        if (m->conditions && m->conditions[i] && !expr_walk(m->conditions[i], w))
            return false;
        if (m->operands[i] && !measure_walk(m->operands[i], w))
            return false;
    }
    return true;
}

static bool raise_rules(void *ctx, bool is_used, uint32_t rules)
{
    uint32_t *least = ctx;
    *least = is_used && rules > *least ? rules : *least;
    return true;
}

static bool note_events(void *ctx, const struct schema_event *event,
                        const struct expr_where *wheres, size_t n)
{
    for (size_t i = 0; i < n; i++)
        (void)raise_rules(ctx, wheres[i].test == WHERE_LIKE, RULES_TABLES);
    return raise_rules(ctx, event && event->reversal, RULES_PROGRAMME);
}

static bool note_term(void *ctx, const struct expr *e)
{
    return raise_rules(ctx, e->test == TEST_LIKE, RULES_TABLES) &&
           note_events(ctx, e->event, e->wheres, e->n_wheres);
}

static bool note_measure(void *ctx, const struct measure *m)
{
    const struct measure_events *e = &m->events;
    return raise_rules(ctx,
                       m->kind == MEASURE_IDS || m->kind == MEASURE_SOLAR ||
                           value_is_first_day(m->kind) || e->fold >= FOLD_MEDIAN ||
                           e->period.kind >= PERIOD_WEEK,
                       RULES_PROGRAMME) &&
           raise_rules(ctx, m->kind == MEASURE_SINCE_ANNIVERSARY || m->kind == MEASURE_MINUTE_OF,
                       RULES_RUNS) &&
           raise_rules(ctx, e->gives_instant || m->kind == MEASURE_CHANCE, RULES_CAMPAIGNS) &&
           note_events(ctx, e->event, e->wheres, e->n_wheres);
}

uint32_t expr_least_rules(const struct expr *e)
{
    uint32_t least = e->has_bare_keyword ? RULES_PROGRAMME
                     : e->is_new         ? RULES_MEASURES
                                         : RULES_OLDEST;
    (void)expr_walk(e, &(struct measure_walk){note_term, note_measure, &least, false});
    return least;
}

uint32_t measure_least_rules(const struct measure *m)
{
    uint32_t least = m->has_bare_keyword ? RULES_PROGRAMME : RULES_OLDEST;
    (void)measure_walk(m, &(struct measure_walk){note_term, note_measure, &least, false});
    return least;
}

#include <segment/measure.h>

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

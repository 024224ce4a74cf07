/* Resolves the fields, the conditions and the period of a measure. */
#include "fold.h"

#include <assert.h>

/* -1: the field has no such column. */
static int column_of(const struct metric *x, const int8_t *columns, const struct schema_field *f)
{
    int place = metric_field_place(x, f);
    return place < 0 ? -1 : columns[place];
}

static bool add_condition(struct selection *s, const struct expr_where *w)
{
    int column = column_of(s->metric, s->metric->sum_of, w->field);
    s->numbers[s->n_numbers++] =
        (struct number_condition){(uint8_t)column, w->negate, w->lo, w->hi};
    s->lacks |= column < 0 ? 0 : UINT64_C(1) << (METRIC_SECOND_BITS + column);
    return column >= 0;
}

/* A fold of a joined number takes only the rows that have one. */
static enum error_code compile_filter(const struct measure_events *e, struct table_versions tables,
                                      struct arena *arena, struct selection *s)
{
    if (!e->join.table || fold_is_by_value(e->fold))
        return filter_new(s->metric, tables, e->wheres, e->n_wheres, arena, &s->filter);
    struct expr_where *wheres = arena_alloc(arena, (e->n_wheres + 1) * sizeof *wheres);
    if (!wheres)
        return ERR_NOMEM;
    for (size_t i = 0; i < e->n_wheres; i++)
        wheres[i] = e->wheres[i];
    wheres[e->n_wheres] =
        (struct expr_where){.field = e->field, .test = WHERE_EXISTS, .join = e->join};
    return filter_new(s->metric, tables, wheres, e->n_wheres + 1, arena, &s->filter);
}

static enum error_code compile_conditions(const struct measure_events *e,
                                          struct table_versions tables, struct arena *arena,
                                          struct selection *s)
{
    const struct expr_where has_field = {.field = e->field, .lo = INT64_MIN, .hi = INT64_MAX};
    bool has_enums = e->join.table && !fold_is_by_value(e->fold), is_known = true;
    s->numbers = arena_alloc(arena, (e->n_wheres + 1) * sizeof *s->numbers);
    if (!s->numbers)
        return ERR_NOMEM;
    for (size_t i = 0; i < e->n_wheres; i++) {
        if (e->wheres[i].field->type == FIELD_NUMBER)
            is_known &= add_condition(s, &e->wheres[i]);
        else
            has_enums = true;
    }
    if (measure_picks_number(e))
        is_known &= add_condition(s, &has_field);
    assert(s->n_numbers <= e->n_wheres + 1);
    if (!is_known)
        return ERR_UNKNOWN_NAME;
    return has_enums ? compile_filter(e, tables, arena, s) : ERR_OK;
}

enum error_code fold_compile(const struct metric *x, struct table_versions tables,
                             const struct measure_events *e, struct arena *arena, struct fold *out)
{
    const bool by_number = e->fold == FOLD_SUM || measure_picks_number(e);
    const struct schema_field *number = by_number ? e->field : e->fold == FOLD_TOP ? e->by : NULL;
    const int place = e->field && !by_number ? column_of(x, x->enum_of, e->field) : 0;
    struct selection *s = &out->rows;
    *out = (struct fold){
        .kind = e->fold,
        .gives_instant = e->gives_instant,
        .rows = {.metric = x, .span = SPAN_OPEN, .days_after = period_days_after(&e->period)},
        .sum = column_of(x, x->sum_of, number),
        .place = (uint8_t)place};
    if (e->gives_instant && !measure_counts_orders(e))
        out->kind = e->fold == FOLD_FIRST ? FOLD_MIN : FOLD_MAX;
    if (place < 0 || (number && out->sum < 0))
        return ERR_UNKNOWN_NAME;
    if (e->field && !by_number)
        out->values = joined_open(tables, &x->values[place], e->join);
    enum error_code code = compile_conditions(e, tables, arena, s);
    s->needs_singles = s->n_numbers > 0 || e->period.kind == PERIOD_SECONDS;
    s->takes_totals = fold_is_additive(e->fold) && !s->filter && !s->needs_singles &&
                      e->period.kind != PERIOD_OWN;
    return code;
}

enum error_code fold_set_period(struct fold *f, const struct measure_events *e,
                                const struct moment *moment, uint32_t column, struct error *err)
{
    struct period_span *span = &f->rows.span;
    enum error_code code =
        period_resolve(&e->period, e->event, e->needs_history, moment, column, span, err);
    assert(e->event->keep_days < UINT32_MAX >> METRIC_SECOND_BITS); /* for a ranked fold's keys */
    f->rows.timed_from = period_timed_from(e->event, moment);
    if (e->period.kind != PERIOD_EVER)
        return code;
    span->day_from = (int64_t)moment->real_today - e->event->keep_days + 1;
    if (fold_is_additive(e->fold)) {
        span->day_from = (int64_t)moment->today + 1;
        span->day_to = INT64_MAX;
    }
    return code;
}

struct measure_events fold_events_of_term(const struct expr *e)
{
    struct measure_events events = {.fold = e->kind == EXPR_SUM ? FOLD_SUM : FOLD_COUNT,
                                    .event = e->event,
                                    .field = e->kind == EXPR_SUM ? e->field : NULL,
                                    .wheres = e->wheres,
                                    .n_wheres = e->n_wheres};
    if (e->window_days)
        events.period = (struct period){
            .kind = PERIOD_DAYS, .from = {true, 1 - (int32_t)e->window_days}, .to = {true, 0}};
    return events;
}

static bool numbers_equal(const struct selection *a, const struct selection *b)
{
    bool same = a->n_numbers == b->n_numbers;
    for (size_t i = 0; same && i < a->n_numbers; i++) {
        const struct number_condition *x = &a->numbers[i], *y = &b->numbers[i];
        same = x->column == y->column && x->negate == y->negate && x->lo == y->lo && x->hi == y->hi;
    }
    return same;
}

bool fold_equal(const struct fold *a, const struct fold *b)
{
    const struct selection *x = &a->rows, *y = &b->rows;
    return a->kind == b->kind && a->gives_instant == b->gives_instant && a->sum == b->sum &&
           a->place == b->place && joined_equal(&a->values, &b->values) && x->metric == y->metric &&
           memcmp(&x->span, &y->span, sizeof x->span) == 0 && numbers_equal(x, y) &&
           filter_equal(x->filter, y->filter);
}

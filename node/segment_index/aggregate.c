#include "aggregate.h"

#include "expiry.h"
#include "fold.h"
#include "refill.h"

/* With PERIOD_EVER, the value is that of one of the event's columns. At a past moment, the fold
 * then takes the later events out of it. */
struct aggregate {
    struct fold fold;
    bool has_fold;
    const struct column *column;
    const struct event_index *event;
    int64_t until; /* the last day that counts in `column` */
};

/* --- compiling --- */

static enum error_code nomem(struct error *err)
{
    return error_set(err, ERR_NOMEM, "no memory left for the query");
}

static enum error_code unknown(struct error *err, const char *what)
{
    return error_set(err, ERR_UNKNOWN_NAME, "the index has no such %s", what);
}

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
    return column >= 0;
}

static enum error_code compile_conditions(const struct measure_events *e, struct arena *arena,
                                          struct selection *s, struct error *err)
{
    const struct expr_where has_field = {.field = e->field, .lo = INT64_MIN, .hi = INT64_MAX};
    bool has_enums = false, is_known = true;
    s->numbers = arena_alloc(arena, (e->n_wheres + 1) * sizeof *s->numbers);
    if (!s->numbers)
        return nomem(err);
    for (size_t i = 0; i < e->n_wheres; i++) {
        if (e->wheres[i].field->type == FIELD_NUMBER)
            is_known &= add_condition(s, &e->wheres[i]);
        else
            has_enums = true;
    }
    if (e->fold == FOLD_MIN || e->fold == FOLD_MAX)
        is_known &= add_condition(s, &has_field);
    const struct expr term = {.wheres = e->wheres, .n_wheres = e->n_wheres};
    enum error_code code = has_enums ? filter_new(s->metric, &term, arena, &s->filter) : ERR_OK;
    if (code == ERR_NOMEM)
        return nomem(err);
    return code == ERR_OK && is_known ? ERR_OK : unknown(err, "field");
}

static bool find_fields(const struct measure_events *e, struct fold *f)
{
    const struct metric *x = f->rows.metric;
    const bool by_value = e->fold == FOLD_DISTINCT || e->fold == FOLD_TOP;
    const bool by_number = e->fold == FOLD_SUM || e->fold == FOLD_MIN || e->fold == FOLD_MAX;
    const struct schema_field *number = by_number ? e->field : e->fold == FOLD_TOP ? e->by : NULL;
    const int place = by_value ? column_of(x, x->enum_of, e->field) : 0;
    f->sum = column_of(x, x->sum_of, number);
    f->place = (uint8_t)place;
    return place >= 0 && (!number || f->sum >= 0);
}

static enum error_code compile_ever(const struct measure *m, struct aggregate *a, struct error *err)
{
    const struct event_index *e = a->event;
    struct period_span *span = &a->fold.rows.span;
    const bool is_time = m->type == AS_TIME;
    a->until = span->day_to;
    a->has_fold = a->until != INT64_MAX && a->fold.kind != FOLD_FIRST;
    if (a->fold.kind == FOLD_FIRST)
        a->column = is_time ? &e->first_second : &e->first;
    else if (a->fold.kind == FOLD_LAST)
        a->column = is_time ? &e->last_second : &e->last;
    else
        a->column = a->fold.sum < 0 ? &e->count : &e->sums[a->fold.sum];
    if (a->has_fold && is_time)
        return error_set(err, ERR_INVALID, "column %u: within 'at', last() is a day and not a time",
                         m->column);
    if (a->has_fold && fold_is_additive(a->fold.kind)) {
        span->day_from = a->until + 1;
        span->day_to = INT64_MAX;
    }
    return ERR_OK;
}

static enum error_code compile_events(const struct core *c, const struct measure *m,
                                      const struct moment *moment, struct arena *arena,
                                      struct aggregate *a, struct error *err)
{
    const struct measure_events *e = &m->events;
    struct selection *s = &a->fold.rows;
    a->event = core_event(c, e->event->id);
    if (!a->event)
        return unknown(err, "event");
    a->fold.kind = e->fold;
    s->metric = &a->event->metric;
    enum error_code code = refill_check(c, NULL, e->event, err);
    if (code == ERR_OK)
        code = period_resolve(&e->period, e->event, e->needs_history, moment, m->column, &s->span,
                              err);
    if (code == ERR_OK)
        code =
            find_fields(e, &a->fold) ? compile_conditions(e, arena, s, err) : unknown(err, "field");
    if (code != ERR_OK)
        return code;
    s->needs_singles = s->n_numbers > 0 || e->period.kind == PERIOD_SECONDS;
    s->takes_totals = fold_is_additive(e->fold) && !s->filter && !s->needs_singles;
    if (e->period.kind != PERIOD_EVER)
        return ERR_OK;
    if (e->fold == FOLD_LAST)
        s->span.day_from = (int64_t)moment->real_today - e->event->keep_days + 1;
    return compile_ever(m, a, err);
}

static enum error_code compile_expiring(const struct core *c, const struct expr *e, int32_t today,
                                        struct aggregate *a, struct error *err)
{
    const struct trait_index *t = core_trait(c, e->trait->id);
    struct selection *s = &a->fold.rows;
    if (!t)
        return unknown(err, "trait");
    a->fold.kind = FOLD_SUM;
    s->metric = &t->lots;
    s->span = (struct period_span){.second_from = INT64_MIN, .second_to = INT64_MAX};
    expiry_period(e, today, &s->span.day_from, &s->span.day_to);
    return refill_check(c, e->trait, NULL, err);
}

enum error_code aggregate_compile(const struct core *c, const struct measure *m,
                                  const struct moment *moment, struct arena *arena,
                                  struct aggregate **out, struct error *err)
{
    struct aggregate *a = *out = arena_alloc(arena, sizeof *a);
    if (!a)
        return nomem(err);
    *a = (struct aggregate){.has_fold = true, .until = INT64_MAX};
    if (m->kind == MEASURE_EXPIRING)
        return compile_expiring(c, m->condition, moment->today, a, err);
    return compile_events(c, m, moment, arena, a, err);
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

bool aggregate_equal(const struct aggregate *a, const struct aggregate *b)
{
    const struct selection *x = &a->fold.rows, *y = &b->fold.rows;
    return a->column == b->column && a->until == b->until && a->fold.kind == b->fold.kind &&
           a->fold.sum == b->fold.sum && a->fold.place == b->fold.place && x->metric == y->metric &&
           memcmp(&x->span, &y->span, sizeof x->span) == 0 && numbers_equal(x, y) &&
           filter_equal(x->filter, y->filter);
}

enum node_cost aggregate_cost(const struct aggregate *a)
{
    return a->has_fold ? COST_METRIC : COST_COLUMN;
}

/* A watch may ask for each entry, so a few chunks stand for all. */
uint64_t aggregate_rows(const struct aggregate *a)
{
    enum { SAMPLES = 4 };
    const uint32_t n = a->fold.rows.metric->n_chunks, step = n / SAMPLES + 1;
    uint64_t rows = 0;
    for (uint32_t chunk = 0; aggregate_cost(a) == COST_METRIC && chunk < n; chunk += step)
        rows += selection_rows(&a->fold.rows, chunk) * (n - chunk < step ? n - chunk : step);
    return rows;
}

const struct dict *aggregate_texts(const struct aggregate *a)
{
    return a->fold.kind == FOLD_TOP ? &a->fold.rows.metric->values[a->fold.place] : NULL;
}

/* --- the event's columns at a past moment --- */

/* `*value` comes in as the fold's, if `has_value`. False: no value. */
static bool as_of_then(const struct aggregate *a, uint32_t ordinal, bool has_value, int64_t *value)
{
    int64_t day;
    if (a->fold.kind == FOLD_LAST && column_get(&a->event->last, ordinal, &day) &&
        day <= a->until) {
        *value = day;
        return true;
    }
    if (has_value || !column_get(&a->event->first, ordinal, &day) || day > a->until)
        return has_value;
    *value = day;
    return a->fold.kind == FOLD_LAST || column_get(a->column, ordinal, value);
}

/* `later` is the clamped sum of the events after the moment. */
static int64_t total_then(const struct aggregate *a, uint32_t ordinal, int64_t later,
                          uint64_t *rows_read)
{
    const struct scan_scope scope = {
        .chunk = chunk_of(ordinal), .low = (uint16_t)low_of(ordinal), .rows_read = rows_read};
    int64_t total = 0;
    (void)column_get(a->column, ordinal, &total);
    bool is_clamped = later == INT64_MAX || later == INT64_MIN;
    return wide_bounded(total - (is_clamped ? fold_total(&a->fold, &scope) : (wide_t)later));
}

/* --- values --- */

static void column_values(const struct run *r, const struct column_chunk *c, bool is_total,
                          const uint64_t *among, struct values *out)
{
    for (uint32_t w = 0; w < CHUNK_WORDS; w++) {
        uint64_t exists = c ? c->exists[w] : 0;
        out->present[w] = is_total ? among[w] : among[w] & exists;
        if (out->present[w] && exists)
            r->kernels->widen(c->data + (size_t)w * 64 * c->width, c->width, c->base, 1, exists,
                              out->at + (size_t)w * 64);
        else if (out->present[w])
            memset(out->at + (size_t)w * 64, 0, 64 * sizeof *out->at);
    }
}

void aggregate_chunk(struct run *r, struct aggregate *a, uint32_t chunk, const uint64_t *among,
                     struct values *out)
{
    const struct scan_scope scope = {
        .chunk = chunk, .among = among, .run = r, .rows_read = &r->rows_read};
    if (a->has_fold)
        fold_chunk(&a->fold, &scope, out);
    else
        column_values(r, column_chunk_at(a->column, chunk), fold_is_total(a->fold.kind), among,
                      out);
    if (a->until == INT64_MAX)
        return;
    for (struct positions p = positions_of(among); positions_next(&p);) {
        const uint32_t low = p.low;
        uint32_t ordinal = chunk << CHUNK_BITS | low;
        if (fold_is_additive(a->fold.kind))
            out->at[low] = total_then(a, ordinal, out->at[low], &r->rows_read);
        else if (as_of_then(a, ordinal, a->has_fold && bit_get(out->present, low), &out->at[low]))
            bit_set(out->present, low);
        else
            bit_clear(out->present, low);
    }
}

bool aggregate_member(struct aggregate *a, uint32_t ordinal, int64_t *out, uint64_t *rows_read)
{
    const struct scan_scope scope = {
        .chunk = chunk_of(ordinal), .low = (uint16_t)low_of(ordinal), .rows_read = rows_read};
    *out = 0;
    if (a->column && a->until == INT64_MAX)
        return column_get(a->column, ordinal, out) || fold_is_total(a->fold.kind);
    bool has_value = a->has_fold && fold_member(&a->fold, &scope, out);
    if (!a->column)
        return has_value;
    if (!fold_is_additive(a->fold.kind))
        return as_of_then(a, ordinal, has_value, out);
    *out = total_then(a, ordinal, *out, rows_read);
    return true;
}

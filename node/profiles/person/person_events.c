/* Folds one person's events, as segment/measure.h defines it. */
#include "person_internal.h"

#include <segment/joined.h>

#include <stdlib.h>

/* The steps for an event that is sorted. */
enum { SORT_STEPS = 16 };
enum { SECONDS_A_DAY = 86400 };

static const struct measure_value NO_VALUE;

/* The rows that a fold takes. */
struct choice {
    const struct measure_events *e;
    struct period_span span;
    struct labels *labels; /* by condition */
    struct person_rows rows;
    const struct lookup *tables;
    int64_t timed_from; /* period_timed_from */
    int64_t start;      /* the instant after which the window begins, if it is such a one */
};

static int64_t instant_of(const struct choice *c, const struct person_row *row)
{
    const int64_t second = row->second - ((int64_t)row->day - 1) * SECONDS_A_DAY;
    const bool is_timed =
        row->second != 0 && row->day >= c->timed_from && second > 0 && second < PERIOD_DAY_INSTANTS;
    return period_instant(row->day, is_timed ? (uint32_t)second : 0);
}

static size_t place_of(const struct measure_events *e, const struct schema_field *f)
{
    return (size_t)(f - e->event->fields);
}

static bool has_field(const struct person_row *row, size_t place)
{
    return row->present >> place & 1;
}

/* The number of each of the row's events. */
static int64_t number_of(const struct person_row *row, size_t place)
{
    return row->count == 1 ? row->fields[place].sum
                           : wide_bounded((wide_t)row->fields[place].sum / row->count);
}

static bool passes(const struct choice *c, size_t condition, const struct person_row *row)
{
    const struct expr_where *w = &c->e->wheres[condition];
    size_t place = place_of(c->e, w->field);
    if (!has_field(row, place))
        return false;
    if (!where_is_plain(w))
        return where_passes_text(w, c->tables, row->fields[place].text);
    if (w->field->type != FIELD_NUMBER)
        return labels_have(c->labels[condition], row->fields[place].text) != w->negate;
    int64_t number = number_of(row, place);
    return (w->lo <= number && number <= w->hi) != w->negate;
}

static bool takes(const struct choice *c, const struct person_row *row)
{
    if (row->day < c->span.day_from || row->day > c->span.day_to)
        return false;
    const uint32_t days_after = period_days_after(&c->e->period);
    if (days_after && !period_is_after(c->start, days_after, instant_of(c, row)))
        return false;
    if (c->e->needs_history &&
        (row->second == 0 || row->second < c->span.second_from || row->second > c->span.second_to))
        return false;
    for (size_t i = 0; i < c->e->n_wheres; i++) {
        if (!passes(c, i, row))
            return false;
    }
    return true;
}

/* Without rows after a failure. */
static struct choice choose(struct person *p, const struct measure_events *e,
                            struct period_span span)
{
    struct choice c = {.e = e,
                       .span = span,
                       .rows = person_rows_of(p, e->event),
                       .tables = machine_tables(p->m),
                       .timed_from = period_timed_from(e->event, &p->moment)};
    if (c.rows.n == 0 || !person_spend(p, c.rows.n * (1 + e->n_wheres)))
        return (struct choice){.e = e};
    if (e->n_wheres > 0)
        c.labels = arena_must(&p->arena, e->n_wheres * sizeof *c.labels);
    for (size_t i = 0; i < e->n_wheres; i++)
        c.labels[i] = labels_of(p, e->wheres[i].values, e->wheres[i].n_values);
    return c;
}

/* --- counts and sums --- */

static wide_t add_up(const struct choice *c)
{
    bool is_sum = c->e->fold == FOLD_SUM;
    size_t place = is_sum ? place_of(c->e, c->e->field) : 0;
    wide_t total = 0;
    for (const struct person_row *row = c->rows.first; row; row = row->next) {
        if (takes(c, row))
            total += is_sum ? row->fields[place].sum : row->count;
    }
    return total;
}

static struct measure_value total_value(const struct measure_events *e, wide_t total)
{
    return (e->fold == FOLD_SUM ? value_of_millionths : value_of_whole)(wide_bounded(total));
}

static struct period_span days_between(int64_t from, int64_t to)
{
    return (struct period_span){from, to, INT64_MIN, INT64_MAX};
}

static struct measure_value total_ever(struct person *p, const struct measure_events *e,
                                       int64_t last_day)
{
    name_id field = e->fold == FOLD_SUM ? e->field->id : 0;
    const struct person_fact *f = person_first(p, INDEX_TOTAL, e->event->id);
    while (f && f->field != field)
        f = person_next(p, f);
    wide_t total = f ? f->number : 0;
    if (last_day != INT64_MAX) {
        struct choice later = choose(p, e, days_between(last_day + 1, INT64_MAX));
        total -= add_up(&later);
    }
    return total_value(e, total);
}

/* --- days, values and numbers that occur --- */

/* The events of one day, value or number. */
struct group {
    int64_t day, second; /* FOLD_FIRST_VALUE, and negated for FOLD_LAST_VALUE */
    int64_t number;
    struct bytes text;
    int64_t count;
    wide_t weight; /* FOLD_TOP */
};

static int by_key(const void *a, const void *b)
{
    const struct group *x = a, *y = b;
    if (x->day != y->day)
        return x->day < y->day ? -1 : 1;
    if (x->second != y->second)
        return x->second < y->second ? -1 : 1;
    if (x->number != y->number)
        return x->number < y->number ? -1 : 1;
    return bytes_compare(x->text, y->text);
}

/* Puts the column's value in place of the key. False: there is none. */
static bool join_group(const struct person *p, struct expr_join join, struct group *g)
{
    const struct join_reader r = join_open(machine_tables(p->m), join);
    const struct measure_value v = join_value(&r, g->text);
    g->text = v.text;
    g->number = (int64_t)v.above;
    return v.is_present;
}

/* False: the row lacks the field. */
static bool group_of(const struct person *p, const struct choice *c, const struct person_row *row,
                     struct group *out)
{
    const struct measure_events *e = c->e;
    *out = (struct group){.count = row->count, .weight = row->count};
    if (e->fold == FOLD_DAYS || e->fold == FOLD_FIRST || e->fold == FOLD_LAST) {
        out->number = e->gives_instant ? instant_of(c, row) : row->day;
        if (measure_counts_orders(e))
            out->number = out->number * INDEX_TAGS + row->tag;
        return true;
    }
    size_t place = place_of(e, e->field);
    if (!has_field(row, place))
        return false;
    if (e->field->type == FIELD_NUMBER)
        out->number = number_of(row, place);
    else
        out->text = row->fields[place].text;
    if (fold_is_end_value(e->fold)) {
        const int64_t sign = e->fold == FOLD_FIRST_VALUE ? 1 : -1;
        out->day = sign * row->day;
        out->second = row->day >= c->timed_from ? sign * row->second : 0;
    }
    if (e->by)
        out->weight = row->fields[place_of(e, e->by)].sum;
    return !e->join.table || join_group(p, e->join, out);
}

/* Leaves the groups that occur, sorted, and returns their number. */
static size_t find_groups(struct person *p, const struct choice *c, struct group *groups)
{
    size_t n = 0, kept = 0;
    for (const struct person_row *row = c->rows.first; row; row = row->next)
        n += takes(c, row) && group_of(p, c, row, &groups[n]);
    if (!person_spend(p, n * SORT_STEPS))
        return 0;
    qsort(groups, n, sizeof *groups, by_key);
    for (size_t i = 0; i < n;) {
        struct group sum = groups[i++];
        for (; i < n && by_key(&sum, &groups[i]) == 0; i++) {
            sum.count += groups[i].count;
            sum.weight += groups[i].weight;
        }
        if (sum.count > 0)
            groups[kept++] = sum;
    }
    return kept;
}

static int64_t median_of(const struct group *groups, size_t n)
{
    int64_t events = 0;
    for (size_t i = 0; i < n; i++)
        events += groups[i].count;
    for (int64_t rank = (events + 1) / 2; rank > groups->count; groups++)
        rank -= groups->count;
    return groups->number;
}

static struct measure_value value_of_groups(const struct measure_events *e,
                                            const struct group *groups, size_t n)
{
    const enum events_fold fold = e->fold;
    if (fold == FOLD_DAYS || fold == FOLD_DISTINCT)
        return value_of_whole((int64_t)n);
    if (n == 0)
        return NO_VALUE;
    if (measure_picks_number(e) || join_type(e->join) != AS_TEXT) {
        const int64_t number = fold == FOLD_MEDIAN ? median_of(groups, n)
                                                   : groups[fold == FOLD_MAX ? n - 1 : 0].number;
        return join_type(e->join) == AS_DATE ? value_of_whole(number) : value_of_millionths(number);
    }
    if (fold_is_end_value(fold))
        return value_of_text(groups->text);
    if (fold != FOLD_TOP)
        return value_of_whole(groups[fold == FOLD_FIRST ? 0 : n - 1].number);
    const struct group *best = groups;
    for (const struct group *g = groups; g < groups + n; g++)
        best = g->weight > best->weight ? g : best;
    return value_of_text(best->text);
}

static struct measure_value fold_rows(struct person *p, struct choice c)
{
    const struct measure_events *e = c.e;
    if (e->fold == FOLD_COUNT || e->fold == FOLD_SUM)
        return total_value(e, add_up(&c));
    struct arena_mark mark = arena_mark(&p->m->scratch);
    struct group *groups = arena_must(&p->m->scratch, (c.rows.n + 1) * sizeof *groups);
    struct measure_value v = value_of_groups(e, groups, find_groups(p, &c, groups));
    arena_rewind(&p->m->scratch, mark);
    return v;
}

static struct measure_value fold_once(struct person *p, const struct measure_events *e,
                                      struct period_span span)
{
    if (e->n_wheres > 0 || e->by || e->join.table || e->period.kind == PERIOD_SECONDS ||
        e->gives_instant)
        return fold_rows(p, choose(p, e, span));
    struct person_key key = {e->event, e->field, e->fold, span.day_from, span.day_to};
    const struct measure_value *known = person_recall(p, &key);
    if (known)
        return *known;
    struct measure_value v = fold_rows(p, choose(p, e, span));
    person_remember(p, &key, v);
    return v;
}

/* --- the profile's first and last --- */

static struct measure_value value_of_end(const struct person_fact *f, enum measure_type type)
{
    return value_of_whole(type == AS_TIME ? f->second : f->number);
}

static struct measure_value end_ever(struct person *p, const struct measure_events *e,
                                     enum measure_type type, int64_t last_day)
{
    const struct person_fact *first = person_first(p, INDEX_FIRST, e->event->id);
    const struct person_fact *last = person_first(p, INDEX_LAST, e->event->id);
    if (!first || !last || first->number > last_day)
        return NO_VALUE;
    if (e->fold == FOLD_FIRST || last->number <= last_day)
        return value_of_end(e->fold == FOLD_FIRST ? first : last, type);
    int64_t oldest = (int64_t)p->moment.real_today - e->event->keep_days + 1;
    struct measure_value kept = fold_rows(p, choose(p, e, days_between(oldest, last_day)));
    return kept.is_present ? kept : value_of_end(first, type);
}

struct measure_value person_fold(struct person *p, const struct measure_events *e,
                                 enum measure_type type, const struct moment *at, uint32_t column)
{
    struct period_span span;
    if (p->err.code != ERR_OK || period_resolve(&e->period, e->event, e->needs_history, at, column,
                                                &span, &p->err) != ERR_OK)
        return NO_VALUE;
    /* The row of an unused coupon lies on its last day. */
    if (p->is_past && span.day_to > p->last_day && e->event->reversal != REVERSAL_UNUSED)
        span.day_to = p->last_day;
    if (e->period.kind == PERIOD_EVER)
        return e->fold == FOLD_COUNT || e->fold == FOLD_SUM ? total_ever(p, e, span.day_to)
                                                            : end_ever(p, e, type, span.day_to);
    return fold_once(p, e, span);
}

static struct measure_value fold_after(struct person *p, const struct measure_events *e,
                                       struct period_span span, int64_t start)
{
    const int64_t day = period_day_of_instant(start);
    if (!period_narrow(&span, day, day + period_days_after(&e->period)))
        return NO_VALUE;
    struct choice c = choose(p, e, span);
    c.start = start;
    return fold_rows(p, c);
}

struct measure_value person_fold_own(struct person *p, const struct measure *m,
                                     const struct measure_value *ends, const struct moment *at)
{
    const struct measure_events *e = &m->events;
    struct period_span span;
    if (p->err.code != ERR_OK || period_resolve(&e->period, e->event, e->needs_history, at,
                                                m->column, &span, &p->err) != ERR_OK)
        return NO_VALUE;
    if (ends[0].is_present && period_days_after(&e->period))
        return fold_after(p, e, span, value_shown(ends, AS_WHOLE));
    if (!ends[0].is_present || !ends[1].is_present ||
        !period_narrow(&span, value_shown(&ends[0], AS_DATE), value_shown(&ends[1], AS_DATE)))
        return NO_VALUE;
    return fold_once(p, e, span);
}

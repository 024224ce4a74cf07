#include <segment/joined.h>

#include "words.h"

/* --- what is read --- */

static bool visit_join(struct expr_join join, join_visit *visit, void *ctx)
{
    return !join.table || visit(ctx, join);
}

static bool visit_wheres(const struct expr_where *wheres, size_t n, join_visit *visit, void *ctx)
{
    for (size_t i = 0; i < n; i++) {
        if (!visit_join(wheres[i].join, visit, ctx))
            return false;
    }
    return true;
}

bool expr_own_joins(const struct expr *e, join_visit *visit, void *ctx)
{
    return visit_wheres(e->wheres, e->n_wheres, visit, ctx);
}

bool measure_own_joins(const struct measure *m, join_visit *visit, void *ctx)
{
    const struct schema_table *t = m->join.table;
    if (!visit_wheres(m->events.wheres, m->events.n_wheres, visit, ctx))
        return false;
    if (m->kind == MEASURE_NEAREST)
        return visit(ctx, (struct expr_join){t, t->lat}) &&
               visit(ctx, (struct expr_join){t, t->lon});
    return visit_join(m->join, visit, ctx) && visit_join(m->events.join, visit, ctx);
}

struct visitor {
    join_visit *visit;
    void *ctx;
};

static bool visit_term(void *ctx, const struct expr *e)
{
    const struct visitor *v = ctx;
    return expr_own_joins(e, v->visit, v->ctx);
}

static bool visit_measure(void *ctx, const struct measure *m)
{
    const struct visitor *v = ctx;
    return measure_own_joins(m, v->visit, v->ctx);
}

bool expr_joins(const struct expr *e, join_visit *visit, void *ctx)
{
    struct visitor v = {visit, ctx};
    return expr_walk(e, &(struct measure_walk){visit_term, visit_measure, &v, true});
}

bool measure_joins(const struct measure *m, join_visit *visit, void *ctx)
{
    struct visitor v = {visit, ctx};
    return !m || measure_walk(m, &(struct measure_walk){visit_term, visit_measure, &v, true});
}

bool report_key_joins(const struct report_key *key, join_visit *visit, void *ctx)
{
    return visit_join(key->field.join, visit, ctx) && measure_joins(key->measure, visit, ctx);
}

bool report_joins(const struct report *r, join_visit *visit, void *ctx)
{
    bool goes_on = measure_joins(r->of, visit, ctx);
    for (size_t i = 0; goes_on && i < r->n_keys; i++)
        goes_on = report_key_joins(&r->keys[i], visit, ctx);
    for (size_t i = 0; goes_on && i < r->n_totals; i++)
        goes_on = measure_joins(r->totals[i].measure, visit, ctx);
    return goes_on;
}

static bool stop(void *ctx, struct expr_join join)
{
    (void)ctx;
    (void)join;
    return false;
}

bool expr_reads_tables(const struct expr *e)
{
    return !expr_joins(e, stop, NULL);
}

bool measure_reads_tables(const struct measure *m)
{
    return !measure_joins(m, stop, NULL);
}

bool report_reads_tables(const struct report *r)
{
    return !report_joins(r, stop, NULL);
}

/* --- whose keys --- */

/* All choices that are no constants must agree. */
static const struct schema_table *table_of_choices(const struct measure *m)
{
    const struct schema_table *table = NULL;
    for (size_t i = 0; i < m->n_operands; i++) {
        if (!m->operands[i] || measure_defined(m->operands[i])->kind == MEASURE_CONSTANT)
            continue;
        const struct schema_table *own = measure_table(m->operands[i]);
        if (!own || (table && own != table))
            return NULL;
        table = own;
    }
    return table;
}

const struct schema_table *measure_table(const struct measure *m)
{
    if (m->type != AS_TEXT)
        return NULL;
    switch ((int)m->kind) {
    case MEASURE_TRAIT:
        return m->trait->table;
    case MEASURE_EVENTS:
    case MEASURE_OF_EVENT:
        return m->events.join.table ? NULL : m->events.field->table;
    case MEASURE_JOIN:
    case MEASURE_NEAREST:
        return m->join.column ? NULL : m->join.table;
    default:
        return table_of_choices(m);
    }
}

const struct schema_table *report_key_table(const struct report_key *key)
{
    if (key->by == REPORT_BY_FIELD)
        return key->field.join.table ? NULL : key->field.field->table;
    return key->measure ? measure_table(key->measure) : NULL;
}

/* --- values --- */

enum measure_type join_type(struct expr_join join)
{
    enum cell_type type = join.column ? join.column->type : CELL_ENUM;
    return type == CELL_NUMBER ? AS_DECIMAL : type == CELL_DATE ? AS_DATE : AS_TEXT;
}

struct join_reader join_open(const struct lookup *v, struct expr_join join)
{
    const struct lookup_table *t = lookup_table(v, join.table->id);
    return (struct join_reader){join, t, join.column ? lookup_column(t, join.column) : NULL};
}

uint64_t join_stamp(const struct lookup *v, struct expr_join join)
{
    const struct join_reader r = join_open(v, join);
    return join.column ? lookup_stamp(r.column) : lookup_rows_stamp(r.table);
}

struct measure_value join_row_value(const struct join_reader *r, uint32_t row)
{
    const struct measure_value none = {0};
    const enum measure_type type = join_type(r->join);
    int64_t number = 0;
    if (!r->join.column)
        return lookup_is_listed(r->table, row) ? value_of_text(lookup_key(r->table, row)) : none;
    if (type == AS_TEXT) {
        const struct bytes text = lookup_text(r->column, row);
        return text.len ? value_of_text(text) : none;
    }
    if (!lookup_number(r->column, row, &number))
        return none;
    return type == AS_DATE ? value_of_whole(number) : value_of_millionths(number);
}

struct measure_value join_value(const struct join_reader *r, struct bytes key)
{
    return join_row_value(r, lookup_find(r->table, key));
}

static bool is_listed(const struct expr_where *w, struct bytes text)
{
    size_t from = 0, to = w->n_values;
    while (from < to) {
        const size_t middle = from + (to - from) / 2;
        const int order = bytes_compare(w->values[middle], text);
        if (order == 0)
            return true;
        if (order < 0)
            from = middle + 1;
        else
            to = middle;
    }
    return false;
}

bool where_passes(const struct expr_where *w, const struct measure_value *v)
{
    if (w->test == WHERE_EXISTS)
        return v->is_present != w->negate;
    if (!v->is_present)
        return false;
    if (w->test == WHERE_LIKE)
        return value_is_like(v->text, w->values[0]) != w->negate;
    return (w->n_values ? is_listed(w, v->text) : v->above >= w->lo && v->above <= w->hi) !=
           w->negate;
}

bool where_passes_text(const struct expr_where *w, const struct lookup *v, struct bytes text)
{
    struct measure_value value = value_of_text(text);
    if (w->join.table) {
        const struct join_reader r = join_open(v, w->join);
        value = join_value(&r, text);
    }
    return where_passes(w, &value);
}

#include <segment/row_names.h>

#include <base/coded.h>
#include <segment/joined.h>

struct search {
    struct row_names names;
    struct error *err; /* NULL: the first comparison with keys ends the walk */
};

/* `texts` are sorted. */
static bool is_among(struct bytes name, const struct bytes *texts, size_t n)
{
    const struct expr_where w = {.values = (struct bytes *)(uintptr_t)texts, .n_values = n};
    const struct measure_value v = value_of_text(name);
    return name.len > 0 && where_passes(&w, &v);
}

static bool are_keys(const struct lookup_table *t, const struct bytes *texts, size_t n)
{
    for (size_t i = 0; i < n; i++) {
        if (lookup_find(t, texts[i]) == LOOKUP_NONE)
            return false;
    }
    return true;
}

static bool check_texts(const struct search *s, const struct schema_table *table,
                        const struct bytes *texts, size_t n, uint32_t column)
{
    if (!table || n == 0)
        return true;
    if (!s->err)
        return false;
    const struct lookup_table *t = lookup_table(s->names.tables, table->id);
    const struct lookup_column *names = lookup_column(t, &table->columns[TABLE_NAME_COLUMN]);
    const uint32_t end = are_keys(t, texts, n) ? 0 : lookup_places(t);
    for (uint32_t row = 0; row < end; row++) {
        const struct bytes name = lookup_text(names, row);
        if (!is_among(name, texts, n) || !lookup_has_row(t, row) || are_keys(t, &name, 1))
            continue;
        if (s->names.is_stored && s->names.is_stored(s->names.ctx, table, name))
            continue;
        const struct bytes key = lookup_key(t, row);
        (void)error_set(s->err, ERR_INVALID,
                        CODED(row_name_for_key, "column %u: this is the name of a row in the table "
                                                "'%s'; write its key '%.*s'"),
                        column, table->name, (int)key.len, (const char *)key.data);
        return false;
    }
    return true;
}

static bool check_wheres(const struct search *s, const struct expr_where *wheres, size_t n,
                         uint32_t column)
{
    for (size_t i = 0; i < n; i++) {
        const struct expr_where *w = &wheres[i];
        if (w->field && where_is_plain(w) &&
            !check_texts(s, w->field->table, w->values, w->n_values, column))
            return false;
    }
    return true;
}

static bool check_pair(const struct search *s, const struct measure *keys,
                       const struct measure *text)
{
    return text->kind != MEASURE_CONSTANT || text->type != AS_TEXT ||
           check_texts(s, measure_table(keys), &text->text, 1, text->column);
}

static bool on_term(void *ctx, const struct expr *e)
{
    for (size_t i = 0; e->kind == EXPR_COMPARE && e->test != TEST_LIKE && i < e->n_others; i++) {
        if (!check_pair(ctx, e->subject, e->others[i]) ||
            !check_pair(ctx, e->others[i], e->subject))
            return false;
    }
    return check_texts(ctx, e->trait ? e->trait->table : NULL, e->values, e->n_values, e->column) &&
           check_wheres(ctx, e->wheres, e->n_wheres, e->column);
}

static bool on_measure(void *ctx, const struct measure *m)
{
    return check_wheres(ctx, m->events.wheres, m->events.n_wheres, m->column);
}

static bool walk(const struct expr *e, const struct measure *m, struct search s)
{
    const struct measure_walk w = {.term = on_term, .measure = on_measure, .ctx = &s};
    return (!e || expr_walk(e, &w)) && (!m || measure_walk(m, &w));
}

bool row_names_matter(const struct expr *e)
{
    return !walk(e, NULL, (struct search){0});
}

enum error_code row_names_check(const struct expr *e, const struct measure *m,
                                struct row_names names, struct error *err)
{
    return walk(e, m, (struct search){names, err}) ? ERR_OK : ERR_INVALID;
}

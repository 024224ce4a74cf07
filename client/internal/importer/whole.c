#include <importer/whole.h>

#include <formats/value.h>

#include <string.h>

struct values {
    struct oneid_value *all;
    size_t n;
};

static struct values copy_of(const struct oneid_value *all, size_t n, size_t more,
                             struct arena *arena)
{
    struct values out = {arena_alloc(arena, (n + more) * sizeof *all), n};
    if (out.all && n > 0)
        memcpy(out.all, all, n * sizeof *all);
    return out;
}

/* False: it has a value of that name. */
static bool add_null(struct values *to, const char *name)
{
    if (oneid_find_value(to->all, to->n, name))
        return false;
    to->all[to->n++] = (struct oneid_value){.name = name, .type = ONEID_NULL};
    return true;
}

bool whole_state(const struct column_map *m, bool knows_lines, struct arena *arena,
                 struct oneid_event *e)
{
    enum { MARKS = 3 };
    if (oneid_find_value(e->fields, e->n_fields, "refund") ||
        oneid_find_value(e->fields, e->n_fields, "exchange") ||
        oneid_find_value(e->fields, e->n_fields, "void"))
        return true;
    const size_t more = m->n_columns + MARKS;
    struct values fields = copy_of(e->fields, e->n_fields, more, arena);
    struct values counters = copy_of(e->counters, e->n_counters, more, arena);
    struct values spends = copy_of(e->spends, e->n_spends, more, arena);
    if (!fields.all || !counters.all || !spends.all)
        return false;
    for (const struct column *c = m->columns; c < m->columns + m->n_columns; c++) {
        const bool is_unknown = (!knows_lines || m->keeps_lines) && c->is_per_line;
        if (c->role == COLUMN_FIELD)
            (void)add_null(&fields, c->target);
        else if (c->role == COLUMN_ADD && !is_unknown)
            (void)add_null(&counters, c->trait->name);
        else if (c->role == COLUMN_SPEND && !m->keeps_spend && add_null(&spends, c->trait->name))
            e->keeps &= ~(uint64_t)(ONEID_KEEPS_SPEND | ONEID_KEEPS_OTHER_SPENDS);
    }
    if (knows_lines && !m->keeps_lines && e->n_lines == 0 && column_map_find(m, COLUMN_LINE)) {
        (void)add_null(&fields, "lines");
        (void)add_null(&fields, "amount");
        e->keeps &= ~(uint64_t)ONEID_KEEPS_LINES;
    }
    if ((!m->event || !schema_any_field_by_name(m->event, bytes_of_str("corrects"))) &&
        !oneid_find_value(e->fields, e->n_fields, "corrects"))
        fields.all[fields.n++] =
            (struct oneid_value){.name = "corrects", .type = ONEID_INTEGER, .integer = 1};
    e->fields = fields.all;
    e->n_fields = fields.n;
    e->counters = counters.all;
    e->n_counters = counters.n;
    e->spends = spends.all;
    e->n_spends = spends.n;
    return true;
}

bool whole_end_refund(struct arena *arena, struct oneid_event *e)
{
    struct values fields = copy_of(e->fields, e->n_fields, 1, arena);
    if (!fields.all)
        return false;
    (void)add_null(&fields, "refunded");
    e->fields = fields.all;
    e->n_fields = fields.n;
    return true;
}

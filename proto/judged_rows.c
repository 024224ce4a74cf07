#include <proto/judged_rows.h>

#include <base/alloc.h>
#include <cluster/coupon.h>
#include <cluster/earn_where.h>

#include <stdlib.h>

void judged_rows_close(struct judged_rows *r)
{
    lookup_release(r->copy);
    free(r->columns);
    *r = (struct judged_rows){0};
}

bool judged_rows_want(struct judged_rows *r, const struct schema_column *column)
{
    for (size_t i = 0; i < r->n_columns; i++) {
        if (r->columns[i].table == column->table->id && r->columns[i].column == column->id)
            return i < r->n_held;
    }
    r->columns = grow_or_abort(r->columns, r->n_columns, &r->capacity, sizeof *r->columns);
    r->columns[r->n_columns++] = (struct judged_column){column->table->id, column->id};
    return false;
}

static void want_rule(struct judged_rows *r, const struct schema_earn *rule)
{
    for (size_t i = 0; i < rule->n_where; i++) {
        if (rule->where[i].column)
            (void)judged_rows_want(r, rule->where[i].column);
    }
}

void judged_rows_want_schema(struct judged_rows *r, const struct schema *s)
{
    for (size_t i = 0; i < s->n_events; i++) {
        for (size_t k = 0; k < s->events[i].n_earn; k++)
            want_rule(r, &s->events[i].earn[k]);
    }
    for (size_t i = 0; i < s->n_traits; i++) {
        if (s->traits[i].coupon)
            want_rule(r, &s->traits[i].coupon->condition);
    }
}

struct lookup_cell judged_rows_read(struct judged_rows *r, const struct schema_column *column,
                                    struct bytes key)
{
    if (!r || key.len == 0)
        return (struct lookup_cell){0};
    const struct lookup_cell cell = lookup_read(r->copy, column, key);
    r->lacks_column |= !judged_rows_want(r, column);
    r->lacks_value |= !cell.has_value;
    r->is_unsure |= r->lacks_column || r->doubts_all || (r->doubts_missing && !cell.has_value);
    return cell;
}

/* An order has one value of an enum such as `category`, and each of its lines has its own. So a
 * measure of orders that reads such a field reads their lines (docs/reference/paid.md). */
#include "parser.h"

const struct schema_field *measure_field_of_lines(const struct schema *s,
                                                  const struct schema_event *order,
                                                  const struct schema_field *f)
{
    const struct schema_event *lines = schema_event_by_id(s, order->lines);
    if (!lines || !schema_spread_field(lines) || !f || f->type != FIELD_ENUM)
        return NULL;
    const struct bytes name = bytes_of_str(f->name);
    const struct schema_event *refunds = schema_reversal_of(s, order->id, REVERSAL_REFUND);
    const struct schema_field *own = schema_field_by_name(lines, name);
    const bool is_carried = refunds && schema_indexed_field_by_name(refunds, name);
    return own && own->type == FIELD_ENUM && !is_carried ? own : NULL;
}

/* What the lines have in place of their order's field. NULL: nothing. */
static const struct schema_field *counterpart(const struct schema_event *lines,
                                              const struct schema_field *f, bool is_joined)
{
    if (f->type != FIELD_ENUM)
        return strcmp(f->name, "amount") == 0 ? schema_spread_field(lines) : NULL;
    const struct schema_field *own = schema_indexed_field_by_name(lines, bytes_of_str(f->name));
    return own && own->type == FIELD_ENUM && (!is_joined || own->table == f->table) ? own : NULL;
}

bool of_lines_turn(const struct parser *p, struct measure_events *e)
{
    const struct schema_event *lines = schema_event_by_id(p->schema, e->event->lines);
    if (!p->scope || !p->scope->reads_lines || !lines || measure_picks_number(e))
        return false;
    const bool is_end = fold_is_end_value(e->fold);
    bool is_wanted = !is_end && measure_field_of_lines(p->schema, e->event, e->field);
    for (const struct expr_where *w = e->wheres; w && w < e->wheres + e->n_wheres; w++) {
        if (w->field->type != FIELD_ENUM || !counterpart(lines, w->field, w->join.table))
            return false;
        is_wanted = is_wanted || measure_field_of_lines(p->schema, e->event, w->field);
    }
    struct measure_events turned = *e;
    turned.event = lines;
    turned.field = e->field ? counterpart(lines, e->field, is_end || e->join.table) : NULL;
    turned.by = e->by ? counterpart(lines, e->by, false) : NULL;
    if (!is_wanted || (e->field && !turned.field) || (e->by && !turned.by))
        return false;
    for (size_t i = 0; e->wheres && i < e->n_wheres; i++)
        e->wheres[i].field = counterpart(lines, e->wheres[i].field, false);
    *e = turned;
    if (e->fold == FOLD_COUNT)
        of_lines_count_orders(e);
    return true;
}

void of_lines_count_orders(struct measure_events *e)
{
    e->fold = FOLD_DAYS;
    e->gives_instant = true;
}

void of_lines_simplify(struct measure *subject, const struct comparison *cmp)
{
    if (subject->kind != MEASURE_EVENTS || !measure_counts_orders(&subject->events) ||
        cmp->kind != COMPARE_SIGN)
        return;
    const struct operand *bound = cmp->values.items;
    const bool is_at_one = cmp->op.kind == TOKEN_LT || cmp->op.kind == TOKEN_GE;
    if (!operand_is_literal(bound) || bound->token.kind != TOKEN_NUMBER ||
        !bytes_equal(bound->token.text, bytes_of_str(is_at_one ? "1" : "0")))
        return;
    subject->events.fold = FOLD_COUNT;
    subject->events.gives_instant = false;
}

/* Stops for a file that is read as a list of people, but looks like orders or changes. */
#include "judging.h"

static const struct bytes NO_VALUE;

static bool has_order_numbers(const struct reconcile *r)
{
    for (struct evidence *c = r->columns; c < r->end; c++) {
        if (judging_is_named_key(r, c) && cells_filled(c) > 0 &&
            (c->is_skipped || role_of(c) == COLUMN_ID))
            return true;
    }
    return false;
}

static bool maps_only_identities(const struct reconcile *r)
{
    const struct evidence *c = r->columns;
    while (c < r->end && (role_of(c) == COLUMN_SKIP || role_of(c) == COLUMN_ID))
        c++;
    return c == r->end;
}

static bool is_any_money(const struct reconcile *r, const struct evidence *c)
{
    (void)r;
    return cells_are_money(c) && !(c->hints & CSV_NAME_ASIDE);
}

/* A row's place in the file is none. */
static bool is_figure(const struct reconcile *r, const struct evidence *c)
{
    return judging_is_number(r, c) && !(c->hints & CSV_NAME_THING) && c->least != c->greatest;
}

static bool is_odd_money(const struct reconcile *r, const struct evidence *c)
{
    return is_figure(r, c) && cells_are_money(c);
}

static bool is_event_time(const struct reconcile *r, const struct evidence *c)
{
    return judging_is_time(r, c) && !(c->hints & (CSV_NAME_LIFETIME | CSV_NAME_OPT_OUT));
}

/* NULL: the schema has no event for orders. */
static const struct schema_event *find_order_event(const struct reconcile *r)
{
    const struct schema_event *e = schema_event_by_name(r->map->schema, bytes_of_str("order"));
    return e ? e : schema_event_by_name(r->map->schema, bytes_of_str("purchase"));
}

/* Makes orders of the rows, with each column that may be their amount. */
static void choose_orders(struct reconcile *r, const struct evidence *time, column_cb fits)
{
    const struct schema_event *e = find_order_event(r);
    if (!e || !schema_field_by_name(e, bytes_of_str("amount")))
        return;
    const struct evidence *key = e->key ? judging_find_skipped(r, judging_is_key) : NULL;
    bool has_lines = key && key->stays > 0 && judging_has_line_amounts(r, e);
    size_t n = 0;
    for (struct evidence *c = r->columns; c < r->end; c++) {
        if (!c->is_skipped || c->name.len == 0 || c == key || !fits(r, c) ||
            (c->hints & (CSV_NAME_REFUND | CSV_NAME_CENTS)) || n++ >= CANDIDATES_MAX)
            continue;
        stop_choose(r, "use_column", c);
        stop_edit_key(r, "event", e->name);
        if (!r->time)
            stop_edit_role(r, time, "time");
        if (key && key != time)
            stop_edit_role(r, key,
                           reconcile_print(r, "field %s", schema_any_field_by_id(e, e->key)->name));
        stop_edit_role(r, c, has_lines ? "line amount" : "field amount");
    }
}

/* Makes a ledger of the rows, for each counter that `c` may change. */
static void choose_changes(struct reconcile *r, const struct evidence *time,
                           const struct evidence *c)
{
    const struct schema *s = r->map->schema;
    for (const struct schema_trait *t = s->traits; t < s->traits + s->n_traits; t++) {
        if (t->merge != MERGE_SUM || (r->balance && (c != r->balance || t != c->column->trait)))
            continue;
        stop_choose(r, "use_column", c);
        if (!r->time)
            stop_edit_role(r, time, "time");
        stop_edit_role(r, c, reconcile_print(r, "add %s", t->name));
    }
}

/* Such a list may have a row for each day on which some of a person's points end. */
static void judge_last_days(struct reconcile *r)
{
    if (r->returning == 0 || !column_map_find(r->map, COLUMN_LAST_DAY))
        return;
    for (const struct evidence *c = r->columns; c < r->end; c++) {
        if (role_of(c) != COLUMN_BALANCE || c->column->trait->expires.months == 0)
            continue;
        stop_begin(
            r, "several_balances", c, NO_VALUE, &r->sales,
            "is a balance with a last day, but somebody has several rows, and only one would "
            "count; if they add up, map it as 'add NAME' and import only this one list");
        stop_choose(r, "use_column", c);
        stop_edit_role(r, c, reconcile_print(r, "add %s", c->column->target));
        stop_end(r, true);
    }
}

static bool is_status(const struct reconcile *r, const struct evidence *c)
{
    (void)r;
    return (c->hints & CSV_NAME_STATUS) && cells_filled(c) > 0;
}

/* A member's card or invoice may have a number and a state too, so the name must say "order". The
 * guess takes such a column for an identity, if the schema has one. NULL: none. */
static const struct evidence *find_order_number(const struct reconcile *r)
{
    for (const struct evidence *c = r->columns; c < r->columns + r->n_cells; c++) {
        if ((c->is_skipped || role_of(c) == COLUMN_ID) && judging_is_named_key(r, c) &&
            cells_filled(c) > 0 && csv_look_is_order_number(c->name))
            return c;
    }
    return NULL;
}

/* Of orders without an amount, only the buyers would come in. */
static void judge_lost_orders(struct reconcile *r)
{
    const struct evidence *key = find_order_number(r);
    const struct evidence *time = r->time ? r->time : judging_find_skipped(r, is_event_time);
    const struct evidence *status = judging_find_skipped(r, is_status);
    const struct schema_event *e = find_order_event(r);
    if (!key || (!time && !status))
        return;
    if (status)
        stop_withdraw(r, "closed_accounts", status);
    stop_begin(r, "orders_not_recorded", key, NO_VALUE, &r->sales,
               "has numbers of orders, but no order is recorded: each row is read as a person. To "
               "record them, add `event:`, and map their number, time, status and amount");
    if (e && e->key && time) {
        stop_choose(r, "as_orders", NULL);
        stop_edit_key(r, "event", e->name);
        if (time != r->time)
            stop_edit_role(r, time, "time");
        stop_edit_role(r, key,
                       reconcile_print(r, "field %s", schema_any_field_by_id(e, e->key)->name));
        if (status)
            stop_edit_role(r, status, "void");
    }
    stop_end(r, true);
}

/* A list of people has each of them once, says something of them, has no order numbers, and its
 * times are those of their lives. */
void judging_list(struct reconcile *r)
{
    const struct evidence *money = judging_find_skipped(r, is_any_money);
    const struct evidence *when = judging_find_skipped(r, is_event_time);
    const struct evidence *time = when ? when : judging_find_skipped(r, judging_is_time);
    bool is_log = time && 4 * r->returning >= r->n_sales && r->returning >= 2;
    bool are_sales =
        money && (when || is_log || has_order_numbers(r) || (time && maps_only_identities(r)));
    const struct evidence *c = are_sales ? money : is_log ? r->balance : NULL;
    if (!c && when && (is_log || maps_only_identities(r)))
        c = judging_find_skipped(r, is_odd_money);
    if (!c && when && is_log)
        c = judging_find_skipped(r, is_figure);
    if (!c) {
        judge_last_days(r);
        judge_lost_orders(r);
        return;
    }
    stop_begin(r, "no_event", c, NO_VALUE, &r->sales,
               c == r->balance
                   ? "is a balance, but people have several rows; map the change as 'add NAME', "
                     "and its time"
                   : "is skipped, but the rows look like orders, refunds or changes; add "
                     "`event:`, and map their time and amount");
    if (time && c != r->balance)
        choose_orders(r, time, are_sales ? is_any_money : is_figure);
    if (time && !are_sales && (c == r->balance || !cells_are_money(c)))
        choose_changes(r, time, c);
    stop_end(r, true);
}

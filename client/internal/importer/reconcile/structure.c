/* Two layouts that count money twice, found by their sums: a key that numbers an order's parts, and
 * a first row that has the order's total (docs/reference/csv-orders.md#refunded-lines-and-amounts).
 */
#include "reconcile_internal.h"

#include <base/hash.h>

enum { ROW_NUMBER_MIN = 6 }; /* bytes; a shorter one may begin again in each export */

static bool is_usual(const struct pattern *p)
{
    return p->fits > 0 && p->all.rows > 0 && 10 * p->fits >= 9 * p->cases;
}

/* --- a key that is finer than the orders --- */

static void end_streak(struct evidence *c)
{
    const struct streak *s = &c->streak;
    c->grouping.cases += s->orders > 1;
    if (s->orders > 1 && !s->varies && s->amount > 0 &&
        is_about(s->amount, s->lines, s->all.rows)) {
        c->grouping.fits++;
        if (s->counted > 1)
            share_add(&c->grouping.all, s->all.rows, s->all.money, s->all.line);
    }
    c->streak = (struct streak){0};
}

static wide_t sum_lines(const struct reconcile *r, const struct order *o)
{
    wide_t sum = r->line_amount ? r->line_amount->now.sum : 0;
    for (size_t k = 0; !r->line_amount && k < o->n_rows; k++)
        sum += (wide_t)r->lines[k].price * r->lines[k].qty / DECIMAL_ONE;
    wide_t discount = r->discount ? r->discount->now.sum : 0;
    return discount < 0 ? sum + discount : sum - discount;
}

static bool may_be_key(const struct evidence *c)
{
    return c->is_skipped && c->name.len > 0 &&
           ((c->hints & CSV_NAME_KEY) ||
            !(c->recurs || (c->hints & (CSV_NAME_THING | CSV_NAME_MONEY))));
}

static void follow_streaks(struct reconcile *r, const struct order *o)
{
    wide_t lines = sum_lines(r, o);
    for (struct evidence *c = r->columns; c < r->end; c++) {
        if (!may_be_key(c) || c->now.filled == 0)
            continue;
        struct streak *s = &c->streak;
        uint64_t hash = hash64(c->now.first);
        if (hash != s->hash)
            end_streak(c);
        s->varies |= s->orders++ > 0 && s->amount != r->amount->now.own;
        s->varies |= o->counts && s->counted++ > 0 && s->person != o->person;
        s->person = o->counts ? o->person : s->person;
        s->hash = hash;
        s->amount = r->amount->now.own;
        s->lines += lines;
        share_add(&s->all, o->n_rows, o->account.money, o->rows->line);
    }
}

/* Of two numbers, the one that has fewer exceptions: a split order has one number in the shop. */
static bool is_better_key(const struct evidence *a, const struct evidence *b)
{
    if ((a->hints ^ b->hints) & CSV_NAME_KEY)
        return a->hints & CSV_NAME_KEY;
    return a->grouping.cases - a->grouping.fits < b->grouping.cases - b->grouping.fits;
}

static bool judge_key(struct reconcile *r)
{
    const struct evidence *best = NULL;
    for (struct evidence *c = r->columns; c < r->end; c++) {
        end_streak(c);
        if (may_be_key(c) && is_usual(&c->grouping) && !cells_are_money(c) &&
            ((c->hints & CSV_NAME_KEY) || cells_are(c, CSV_KIND_NUMBER, CSV_KIND_CODE)) &&
            (!best || is_better_key(c, best)))
            best = c;
    }
    if (!best)
        return false;
    stop_begin(r, "finer_key", r->key, (struct bytes){0}, &best->grouping.all,
               reconcile_print(r,
                               "numbers the parts of an order, so its total would count for each "
                               "part; use '%.*s', and first undo any import with the old key",
                               NAME_OF(best)));
    stop_choose_column(r, "use_column", best, orders_key_role(r), r->key);
    stop_choose(r, "skip", r->amount);
    stop_edit_role(r, r->amount, "skip");
    stop_end(r, true);
    return true;
}

/* --- head rows --- */

static bool sums_others(const struct reconcile *r, const struct order *o, const struct evidence *c)
{
    return c && c->now.filled > 1 && c->now.own != 0 &&
           is_about(c->now.sum, 2 * (wide_t)c->now.own, o->n_rows) &&
           cell_of(r, o->rows, c).len > 0;
}

static bool lacks_first_item(const struct reconcile *r, const struct order *o)
{
    bool lacks = false;
    for (const struct evidence *c = r->columns; c < r->end; c++) {
        bool is_sku = role_of(c) == COLUMN_LINE ? strcmp(c->column->target, "sku") == 0
                                                : c->is_skipped && (c->hints & CSV_NAME_SKU);
        if (c->now.filled == 0 || !(is_sku || (c->is_skipped && (c->hints & CSV_NAME_THING))))
            continue;
        bool is_empty = cell_of(r, o->rows, c).len == 0;
        if (is_sku && !c->is_skipped)
            return is_empty;
        lacks |= is_empty;
    }
    return lacks;
}

/* After a discount on the whole slip, only the pieces still add up. */
static bool is_discounted_sum(const struct reconcile *r, const struct order *o)
{
    wide_t own = r->amount->now.own, others = r->amount->now.sum - own;
    return sums_others(r, o, r->qty) && cell_of(r, o->rows, r->amount).len > 0 && own <= others &&
           2 * own >= others;
}

/* Two rows of one piece each fit by chance, so they alone prove nothing. */
static void compare_first_row(struct reconcile *r, const struct order *o)
{
    bool is_misread =
        role_of(r->amount) == COLUMN_LINE || (o->why && o->why->kind != COMPLAINT_NO_IDENTITY);
    bool is_sum = sums_others(r, o, r->amount);
    r->heads.cases++;
    if ((is_sum || is_discounted_sum(r, o)) && lacks_first_item(r, o)) {
        r->heads.fits++;
        if (is_misread && (is_sum || o->n_rows > 2))
            share_add(&r->heads.all, o->n_rows, o->account.money, o->rows->line);
    }
}

static void edit_line(struct reconcile *r, const struct schema_event *line, uint32_t hint,
                      const char *name)
{
    const struct evidence *c = r->columns;
    while (c < r->end && !(c->is_skipped && (c->hints & hint) && !(c->hints & CSV_NAME_REFUND)))
        c++;
    if (c < r->end && schema_line_input(line, bytes_of_str(name)))
        stop_edit_role(r, c, reconcile_print(r, "line %s", name));
}

static bool judge_heads(struct reconcile *r)
{
    if (!is_usual(&r->heads))
        return false;
    const struct schema_event *line = schema_event_by_id(r->map->schema, r->sale->lines);
    stop_begin(r, "head_rows", r->amount, (struct bytes){0}, &r->heads.all,
               "has an order's total in its first row, and its items below; say that this row is "
               "the order, and no item");
    stop_choose(r, "first_row", NULL);
    stop_edit_key(r, "first_row", "order");
    if (line && !r->line_amount && schema_field_by_name(line, bytes_of_str("amount")))
        stop_edit_role(r, r->amount, "line amount");
    if (line && !r->has_lines) {
        edit_line(r, line, CSV_NAME_SKU, "sku");
        edit_line(r, line, CSV_NAME_QUANTITY, "qty");
    }
    stop_end(r, true);
    return true;
}

/* --- rows without a key --- */

/* Such a row is known by all its text, so it counts again if a later export writes a cell anew. */
static void judge_row_numbers(struct reconcile *r)
{
    const struct column_map *m = r->map;
    if (!(r->has_events || r->adds || column_map_has_spend(m)) || r->key || r->has_changes ||
        orders_key_role(r) || m->n_key > 0 || column_map_find(m, COLUMN_MESSAGE_ID))
        return;
    for (const struct evidence *c = r->columns; c < r->end; c++) {
        if (!c->is_skipped || !(c->hints & CSV_NAME_KEY) || csv_look_is_order_number(c->name) ||
            c->recurs || c->stays > 0 || c->strays > 0 || c->shortest < ROW_NUMBER_MIN ||
            r->n_sales < 2)
            continue;
        stop_begin(r, "no_key", c, (struct bytes){0}, &r->sales,
                   "is skipped, but looks like the rows' number; without one, a row counts again "
                   "whenever its text changes. Map it, unless earlier imports had these rows");
        stop_choose_column(r, "use_column", c, "message_id", NULL);
        stop_end(r, true);
        return;
    }
}

void structure_judge_repeats(struct reconcile *r)
{
    const struct reconciled_stop *stops = (const void *)r->stops.data;
    for (size_t i = 0; i < r->stops.len / sizeof *stops; i++) {
        if (strcmp(stops[i].kind, "no_key") == 0)
            return;
    }
    if (!column_map_risks_repeats(r->map) || r->outcomes[RECONCILED_COUNTED].rows == 0)
        return;
    stop_begin(r, "no_key", NULL, (struct bytes){0}, &r->outcomes[RECONCILED_COUNTED],
               "nothing names the rows, so a row counts again if its text changes, and is skipped "
               "if an earlier file had an equal one; unless earlier imports had these rows, map "
               "their number as 'message_id', or list the columns that name a row under 'key'");
    stop_end(r, true);
}

/* --- all --- */

void structure_add(struct reconcile *r, const struct order *o)
{
    if (!r->sale || !r->key || !r->amount || o->rows->change || o->account.outcome >= CSV_LEFT_OUT)
        return;
    if (r->amount->now.filled > 1 && !r->map->has_head_rows && !r->map->items.match.n)
        compare_first_row(r, o);
    if (role_of(r->amount) == COLUMN_FIELD && (r->line_amount || r->price)) {
        if (!r->items)
            follow_streaks(r, o);
        former_key_add(r, o);
    }
}

bool structure_judge(struct reconcile *r)
{
    former_key_judge(r);
    judge_row_numbers(r);
    return judge_heads(r) || judge_key(r);
}

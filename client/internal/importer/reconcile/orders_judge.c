/* Stops for orders whose amount, time or key is missing or in doubt, and for rows of totals. */
#include "judging.h"

enum { KEY_MIN = 6 }; /* bytes of a number that does not begin again each day */

static const struct bytes NO_VALUE;

const struct evidence *judging_find_skipped(const struct reconcile *r, column_cb fits)
{
    for (struct evidence *c = r->columns; c < r->end; c++) {
        if (c->is_skipped && c->name.len > 0 && fits(r, c))
            return c;
    }
    return NULL;
}

/* `old` may be NULL. */
static void choose_each(struct reconcile *r, column_cb fits, const char *role,
                        const struct evidence *old)
{
    size_t n = 0;
    for (struct evidence *c = r->columns; c < r->end; c++) {
        if (c->is_skipped && c->name.len > 0 && fits(r, c) && n++ < CANDIDATES_MAX)
            stop_choose_column(r, "use_column", c, role, old);
    }
}

/* --- amounts --- */

bool judging_is_number(const struct reconcile *r, const struct evidence *c)
{
    (void)r;
    return cells_are(c, CSV_KIND_NUMBER, CSV_KIND_NUMBER) && c->filled.rows > 0 &&
           !(c->hints & (CSV_NAME_KEY | CSV_NAME_REFUND | CSV_NAME_CENTS));
}

static bool is_payment(const struct reconcile *r, const struct evidence *c)
{
    return judging_is_number(r, c) && cells_are_money(c) && !(c->hints & CSV_NAME_ASIDE);
}

static bool supplies_amount(const struct reconcile *r, const struct evidence *c)
{
    return is_payment(r, c) && (c->supplies.rows > 0 || r->with_money == 0);
}

/* A price times a quantity knows no discount, and "total" is less than "paid". */
static bool is_better_amount(const struct reconcile *r, const struct evidence *c)
{
    if (!judging_is_number(r, c) || (c->hints & (CSV_NAME_ASIDE | CSV_NAME_QUANTITY)) ||
        c->different.rows == 0 || (c->is_per_piece && r->amount))
        return false;
    bool is_near = 5 * c->near >= 4 * r->with_money;
    if (!r->amount)
        return (c->hints & (CSV_NAME_MONEY | CSV_NAME_ACTUAL)) || (is_near && cells_are_money(c));
    return (c->hints & CSV_NAME_ACTUAL) && !(r->amount->hints & (CSV_NAME_ACTUAL | CSV_NAME_NET)) &&
           2 * c->near >= r->with_money;
}

static bool is_quantity(const struct reconcile *r, const struct evidence *c)
{
    bool is_count = c->hints == 0 && !cells_are_money(c) && c->least == DECIMAL_ONE;
    return judging_is_number(r, c) && ((c->hints & CSV_NAME_QUANTITY) || is_count) &&
           c->several.rows > 0;
}

bool judging_has_line_amounts(const struct reconcile *r, const struct schema_event *sale)
{
    const struct schema_event *lines =
        sale ? schema_event_by_id(r->map->schema, sale->lines) : NULL;
    return lines && schema_field_by_name(lines, bytes_of_str("amount"));
}

/* An order's own amount stands alike in its rows, and that of a line does not. */
static void choose_amounts(struct reconcile *r, column_cb fits)
{
    bool has_lines = r->key && judging_has_line_amounts(r, r->sale);
    size_t n = 0;
    for (struct evidence *c = r->columns; c < r->end; c++) {
        if (!c->is_skipped || c->name.len == 0 || !fits(r, c) || n++ >= CANDIDATES_MAX)
            continue;
        stop_choose_column(r, "use_column", c,
                           has_lines && c->split.rows > 0 ? "line amount" : "field amount",
                           r->amount);
        if (c->hints & CSV_NAME_CENTS)
            stop_edit_cents(r, c);
    }
}

static bool is_payment_in_cents(const struct reconcile *r, const struct evidence *c)
{
    (void)r;
    return cells_are_money(c) && (c->hints & CSV_NAME_CENTS) &&
           !(c->hints & (CSV_NAME_REFUND | CSV_NAME_ASIDE));
}

static bool is_paid_in_cents(const struct reconcile *r, const struct evidence *c)
{
    return is_payment_in_cents(r, c) && (c->hints & CSV_NAME_ACTUAL);
}

static void judge_cents(struct reconcile *r, const struct share *rows)
{
    for (const struct evidence *c = r->columns; c < r->end; c++) {
        if (!(c->hints & CSV_NAME_CENTS) || !c->column || c->column->scale || c->fractions > 0)
            continue;
        const struct schema_field *f = column_number_field(r->map, c->column);
        if (!(f ? f->is_money || c == r->amount || c == r->line_amount || c == r->price
                : column_role_is_money(role_of(c))))
            continue;
        stop_begin(r, "in_cents", c, NO_VALUE, rows,
                   "is in cents by its name, so it counts a hundredfold; give it a scale");
        stop_choose(r, "scale", NULL);
        stop_edit_cents(r, c);
        stop_end(r, true);
    }
}

static const char *name_cents(struct reconcile *r)
{
    const char *text = "";
    size_t n = 0;
    for (struct evidence *c = r->columns; c < r->end; c++) {
        if (c->is_skipped && (c->hints & CSV_NAME_CENTS) && n++ < CANDIDATES_MAX)
            text = reconcile_print(r, "%s. '%.*s' is in cents", text, NAME_OF(c));
    }
    return n ? reconcile_print(r, "%s: map it, and add scale: {COLUMN: 0.01}", text) : text;
}

static void judge_missing_amount(struct reconcile *r)
{
    const struct evidence *own = r->amount ? r->amount : r->price;
    const struct evidence *c = judging_find_skipped(r, supplies_amount);
    if (!own) {
        stop_begin(
            r, "no_amount", NULL, NO_VALUE, &r->sales,
            reconcile_print(r, "the orders have no amount; name its column%s", name_cents(r)));
        if (judging_find_skipped(r, is_paid_in_cents))
            choose_amounts(r, is_paid_in_cents);
        else if (!c)
            choose_amounts(r, is_payment_in_cents);
        choose_amounts(r, c ? is_payment : judging_is_number);
        stop_end(r, true);
    } else if (c || !r->has_money) {
        stop_begin(r, "empty_amount", own, NO_VALUE,
                   c && c->supplies.rows ? &c->supplies : &r->sales,
                   "gives some orders no amount; fill it in, or name another column");
        choose_amounts(r, supplies_amount);
        stop_end(r, true);
    }
}

static bool may_be_refunded(const struct reconcile *r, const struct evidence *c)
{
    (void)r;
    return cells_are(c, CSV_KIND_NUMBER, CSV_KIND_NUMBER) &&
           !(c->hints & (CSV_NAME_KEY | CSV_NAME_QUANTITY));
}

/* Among sales, judge_missing_amount asks the same question. */
static void judge_whole_refunds(struct reconcile *r)
{
    if (r->n_refunds == 0 || (r->sale && r->sales.rows > 0) ||
        !column_map_risks_whole_refunds(r->map))
        return;
    stop_begin(r, "no_amount", NULL, NO_VALUE, &r->outcomes[RECONCILED_REFUNDS],
               "the refunds have no amount, so each would refund its whole order; name its "
               "column, or accept that they are whole");
    choose_amounts(r, may_be_refunded);
    stop_end(r, true);
}

static bool is_discount(const struct reconcile *r, const struct evidence *c)
{
    return judging_is_number(r, c) && csv_look_is_discount(c->name);
}

static void judge_discount(struct reconcile *r)
{
    const struct evidence *c = judging_find_skipped(r, is_discount);
    if (!c || r->amount || r->discount || !r->price || (r->price->hints & CSV_NAME_ACTUAL))
        return;
    stop_begin(r, "other_amount", c, NO_VALUE, &c->filled,
               "is skipped, so the orders count at their prices; subtract it, unless the prices "
               "are net of it");
    if (judging_has_line_amounts(r, r->sale) && !c->exceeds && !(c->hints & CSV_NAME_WHOLE) &&
        (c->split.rows > 0 || r->with_rows == 0))
        stop_choose_column(r, "use_column", c, "line_discount", NULL);
    stop_end(r, true);
}

static void judge_other_amount(struct reconcile *r)
{
    const struct evidence *c = judging_find_skipped(r, is_better_amount);
    const struct evidence *qty = r->amount || r->qty ? NULL : judging_find_skipped(r, is_quantity);
    if (!c && !qty) {
        judge_discount(r);
        return;
    }
    stop_begin(r, "other_amount", c ? c : qty, NO_VALUE, c ? &c->different : &qty->several,
               "is skipped, but gives these orders another amount; say which one was paid");
    if (c)
        choose_amounts(r, is_better_amount);
    else
        choose_each(r, is_quantity, "line qty", NULL);
    stop_end(r, true);
}

/* Without prices, a repeated amount is the order's total if its name says so, if the quantities
 * differ, or if orders of several rows cost more than those of one. Without orders of one row, it
 * is the total if the items are only numbered. */
static bool may_be_of_lines(const struct reconcile *r)
{
    for (struct evidence *c = r->columns; c < r->end; c++) {
        if (c != r->amount && c->split.rows > 0 && (c == r->line_amount || cells_are_money(c)))
            return false; /* the lines have amounts of their own */
    }
    if ((r->amount->hints & CSV_NAME_WHOLE) || !r->has_lines || r->has_totals)
        return false;
    if (r->singles.rows == 0)
        return r->n_numbered < r->n_repeated;
    return 4 * (r->repeated.money / r->n_repeated) < 5 * (r->singles.money / r->singles.rows);
}

static bool is_only_line(const struct reconcile *r, const struct evidence *c)
{
    const struct column_map *m = r->map;
    for (const struct column *other = m->columns; other < m->columns + m->n_columns; other++) {
        if (other != c->column && (other->role == COLUMN_LINE || other->is_per_line))
            return false;
    }
    return true;
}

/* Equal amounts in one order happen. In nearly all orders they are no chance. */
static void judge_repeated_amount(struct reconcile *r)
{
    bool is_of_lines = role_of(r->amount) == COLUMN_LINE;
    bool differs = r->amount->split.rows > 0;
    if (!is_of_lines && !differs && csv_look_is_order_total(r->amount->name))
        return; /* it equals each row's price if the second item was a gift */
    if (r->repeated.rows == 0 ||
        (is_of_lines
             ? 10 * r->n_repeated < 9 * r->with_rows
             : !differs && (r->price ? 2 * r->n_repeated < r->with_rows : !may_be_of_lines(r))))
        return;
    stop_begin(r, "repeated_amount", r->amount, NO_VALUE, &r->repeated,
               is_of_lines ? "counts for each line, but the rows of an order repeat it; say "
                             "whether it is the order's total"
                           : "counts once for each order, but seems to be that of each line; say "
                             "whether it is");
    if (is_of_lines || r->sale->lines) {
        stop_choose_column(r, "use_column", r->amount, is_of_lines ? "field amount" : "line amount",
                           NULL);
        stop_edit_accept(r);
        if (is_of_lines && is_only_line(r, r->amount))
            stop_edit_repeated_totals(r); /* without lines, the order would be refused */
    }
    stop_end(r, true);
}

static void judge_echoes(struct reconcile *r)
{
    if (r->n_echoes < 2 || 10 * r->n_echoes < 9 * r->n_continued ||
        r->amount->least == r->amount->greatest)
        return;
    stop_begin(r, "repeated_amount", r->amount, NO_VALUE, &r->echoes,
               "counts for each row, but rows of one person and time repeat it like an order's "
               "total; map the order's number, or the amount of each row");
    choose_amounts(r, is_payment);
    stop_end(r, true);
}

static void judge_negative(struct reconcile *r)
{
    if (r->negative.rows == 0)
        return;
    stop_begin(
        r, "negative_amount", r->amount ? r->amount : r->price, NO_VALUE, &r->negative,
        "or its quantity is negative, and such returns name no sale; export them with their "
        "sales' numbers. Left out, they lower no sales; accepted, they do, but count as purchases");
    if (r->below_zero > 0) {
        stop_choose(r, "leave_out", NULL);
        stop_edit_key(r, "negative", "leave_out");
    }
    stop_end(r, true);
}

static void judge_lost_returns(struct reconcile *r)
{
    if (r->lost_returns.rows == 0)
        return;
    stop_begin(
        r, "return_without_sale", r->key, NO_VALUE, &r->lost_returns,
        "has returns that name no sale, so they would lower neither sales nor points; export "
        "each with its sale's number, or accept that they are left out");
    stop_end(r, true);
}

static bool is_foreign(const struct reconcile *r, const char *currency)
{
    return currency && strcmp(currency, r->map->schema->currency) != 0;
}

static const struct value *find_foreign(const struct reconcile *r, const struct evidence *c)
{
    const struct value *found = NULL;
    for (size_t i = 0; i < c->n_values && !c->has_more; i++) {
        const char *currency = csv_look_currency(c->values[i]->text, false);
        if (!currency)
            return NULL;
        found = !found && is_foreign(r, currency) ? c->values[i] : found;
    }
    return found;
}

static bool has_currencies(const struct reconcile *r, const struct evidence *c)
{
    return find_foreign(r, c) != NULL;
}

static void judge_currency(struct reconcile *r)
{
    const struct evidence *own = r->amount ? r->amount : r->price;
    if (!own || !r->map->schema->currency || r->map->currency[0] ||
        column_map_find(r->map, COLUMN_CURRENCY))
        return;
    const char *named = csv_look_currency(own->name, false);
    const struct evidence *c = named ? NULL : judging_find_skipped(r, has_currencies);
    const struct value *v = c ? find_foreign(r, c) : NULL;
    if (!v && !is_foreign(r, named))
        return;
    stop_begin(r, "other_currency", v ? c : own, NO_VALUE, v ? &v->all : &r->sales,
               "names another currency, but the amounts would count in the schema's; say which "
               "they are in");
    if (v) {
        stop_choose_column(r, "use_column", c, "currency", NULL);
    } else {
        stop_choose(r, "currency", NULL);
        stop_edit_key(r, "currency", named);
    }
    stop_end(r, true);
}

/* The role `refund` holds ids. Many refunds with the id 1, and no other, are rather a yes. */
static void judge_refund_ids(struct reconcile *r)
{
    for (const struct evidence *c = r->columns; c < r->columns + r->n_cells; c++) {
        if ((role_of(c) != COLUMN_REFUND && role_of(c) != COLUMN_EXCHANGE) || c->column->is_flag ||
            c->has_more)
            continue;
        const struct value *one = NULL;
        bool has_others = false;
        for (size_t i = 0; i < c->n_values; i++) {
            const struct value *v = c->values[i];
            if (v->look.kind == CSV_KIND_NUMBER && v->look.number == DECIMAL_ONE)
                one = v;
            else
                has_others |= csv_look_sense(v->text, false) != CSV_SENSE_NO;
        }
        if (!one || has_others || (r->n_refunds < 2 && !(c->hints & CSV_NAME_FLAG)))
            continue;
        const char *role = reconcile_print(r, "is_%s", column_role_name(role_of(c)));
        stop_begin(r, "refund_flag", c, NO_VALUE, &one->all,
                   reconcile_print(r,
                                   "is read as ids, but has only 1, so an order's second one would "
                                   "replace its first; if 1 means yes, map it as '%s'",
                                   role));
        stop_choose_column(r, "use_column", c, role, NULL);
        stop_end(r, true);
    }
}

/* --- times --- */

bool judging_is_time(const struct reconcile *r, const struct evidence *c)
{
    (void)r;
    return cells_are(c, CSV_KIND_DAY, CSV_KIND_MOMENT) && !(c->hints & CSV_NAME_KEY);
}

static bool is_clock(const struct reconcile *r, const struct evidence *c)
{
    (void)r;
    return cells_are(c, CSV_KIND_CLOCK, CSV_KIND_CLOCK) &&
           c->kinds[CSV_KIND_EMPTY] <= cells_filled(c);
}

static void judge_times(struct reconcile *r)
{
    const struct evidence *c = judging_find_skipped(r, r->time ? is_clock : judging_is_time);
    if (c && !r->time) {
        stop_begin(
            r, "no_time", c, NO_VALUE, &r->sales,
            "is skipped, so all events would count for today; name the column of their time");
        choose_each(r, judging_is_time, "time", NULL);
        stop_end(r, true);
    } else if (c && cells_are(r->time, CSV_KIND_DAY, CSV_KIND_DAY)) {
        stop_begin(r, "no_time_of_day", c, NO_VALUE, &r->sales,
                   "is skipped, so all events would happen at midnight; join it to the date");
        stop_choose_join(r, r->time, c, "time", r->time);
        stop_end(r, true);
    }
}

/* --- keys --- */

bool judging_is_named_key(const struct reconcile *r, const struct evidence *c)
{
    (void)r;
    return (c->hints & CSV_NAME_KEY) && c->kinds[CSV_KIND_EMPTY] <= cells_filled(c) &&
           !cells_are(c, CSV_KIND_WORDS, CSV_KIND_WORDS);
}

/* Short numbers without letters begin again each day. They matter only if they join rows. */
bool judging_is_key(const struct reconcile *r, const struct evidence *c)
{
    if (c->hints & (CSV_NAME_REFUND | CSV_NAME_REMARK))
        return false;
    if (judging_is_named_key(r, c))
        return r->key || c->stays > 0 || c->shortest >= KEY_MIN ||
               (!c->recurs && strchr(c->shapes[0].shape.text, 'a'));
    return !r->key && !(c->hints & CSV_NAME_THING) && c->n_shapes == 1 && !c->recurs &&
           c->n_values > 1 && 20 * c->strays <= r->n_sales &&
           cells_are(c, CSV_KIND_CODE, CSV_KIND_CODE) && !strchr(c->shapes[0].shape.text, '@') &&
           c->shortest >= KEY_MIN;
}

static bool is_shop(const struct evidence *c)
{
    bool is_field = role_of(c) == COLUMN_FIELD && strcmp(c->column->target, "shop") == 0;
    return (c->is_skipped && (c->hints & CSV_NAME_SHOP) && !cells_are_money(c)) || is_field ||
           role_of(c) == COLUMN_SOURCE;
}

const char *orders_key_role(struct reconcile *r)
{
    const struct schema_event *e = r->map->event;
    if (r->key && role_of(r->key) == COLUMN_FIELD)
        return reconcile_print(r, "field %s", r->key->column->target);
    return e && e->key ? reconcile_print(r, "field %s", schema_any_field_by_id(e, e->key)->name)
                       : NULL;
}

/* It joins each sale with the rows of its goods, which name no buyer. */
static bool is_slip_key(const struct reconcile *r, const struct evidence *c)
{
    return judging_is_named_key(r, c) && !(c->hints & (CSV_NAME_REFUND | CSV_NAME_REMARK)) &&
           c->nameless > 0 && 10 * c->nameless >= 9 * r->with_money;
}

static void judge_missing_key(struct reconcile *r, const char *role)
{
    bool is_of_layout = !judging_find_skipped(r, judging_is_key);
    const struct evidence *c = judging_find_skipped(r, is_of_layout ? is_slip_key : judging_is_key);
    if (!c || !role || r->map->n_key > 0 || column_map_find(r->map, COLUMN_MESSAGE_ID))
        return;
    stop_begin(r, "no_key", c, NO_VALUE, &r->sales,
               "is skipped, but looks like the orders' number; without one, each row is an order, "
               "and no later file can correct it");
    if (r->time && (c->recurs || c->shortest < KEY_MIN))
        stop_choose_join(r, r->time, c, role, NULL);
    choose_each(r, is_of_layout ? is_slip_key : judging_is_key, role, NULL);
    stop_end(r, true);
}

static void judge_reused_key(struct reconcile *r, const char *role)
{
    const struct share *rows = r->reused.rows ? &r->reused : NULL;
    for (struct evidence *c = r->columns; c < r->end; c++)
        rows = !rows && is_shop(c) && c->split.rows ? &c->split : rows;
    if (!rows)
        return;
    stop_begin(
        r, "reused_key", r->key, NO_VALUE, rows,
        "has one number with several times or shops, so different orders would become "
        "one; join it with a column that tells them apart, or add the shop to the schema's key");
    bool may_join = role_of(r->key) == COLUMN_FIELD && r->key < r->columns + r->n_cells;
    for (struct evidence *c = r->columns; c < r->end; c++) {
        if (may_join && !(r->map->event && r->map->event->n_scopes) && is_shop(c) &&
            c->n_values > 1 && c->name.len > 0)
            stop_choose_join(r, c, r->key, role, r->key);
    }
    if (may_join && r->reused.rows && r->time)
        stop_choose_join(r, r->time, r->key, role, r->key);
    stop_end(r, true);
}

static bool names_shops(const struct reconcile *r, const struct evidence *c)
{
    return is_shop(c) && cells_filled(c) > 0 && !(c->hints & CSV_NAME_ASIDE) &&
           !judging_is_time(r, c);
}

static bool is_mapped(const struct reconcile *r, const struct schema_field *f)
{
    for (const struct evidence *c = r->columns; c < r->end; c++) {
        if (role_of(c) == COLUMN_FIELD && strcmp(c->column->target, f->name) == 0)
            return true;
    }
    return false;
}

/* A file of the default shop alone is right without its column. */
static bool may_have_other_shops(const struct reconcile *r, const struct schema_key_scope *s)
{
    for (const struct evidence *c = r->columns; c < r->end; c++) {
        if (is_shop(c) && c->n_values == 1 && bytes_equal(c->values[0]->text, s->fallback))
            return false;
    }
    return judging_find_skipped(r, names_shops) != NULL;
}

static void judge_scope(struct reconcile *r, const struct schema_key_scope *s)
{
    if (r->file.rows == 0 || is_mapped(r, s->field) ||
        (s->fallback.len > 0 && !may_have_other_shops(r, s)))
        return;
    const char *role = reconcile_print(r, "field %s", s->field->name);
    stop_begin(
        r, "no_shop", r->key, NO_VALUE, &r->file,
        reconcile_print(
            r,
            "is only a part of the orders' key; map a column to '%s', or add constants: {%s: NAME}",
            role, role));
    choose_each(r, names_shops, role, NULL);
    stop_end(r, true);
}

static void judge_keys(struct reconcile *r)
{
    const char *role = orders_key_role(r);
    if (!r->key) {
        judge_missing_key(r, role);
        return;
    }
    if (r->keyless.rows > 0) {
        stop_begin(r, "empty_key", r->key, NO_VALUE, &r->keyless,
                   "is empty in some rows, so each of them would be an order of its own; fill it "
                   "in, or name another column");
        if (role)
            choose_each(r, judging_is_key, role, r->key);
        stop_end(r, true);
    }
    judge_reused_key(r, role);
    if (r->scattered.rows > 0) {
        stop_begin(
            r, "scattered_rows", r->key, NO_VALUE, &r->scattered,
            "names an order that is further up too, so these rows would be lost; if they "
            "are further lines, give --sort, and if they are newer copies, remove the older");
        stop_end(r, true);
    }
    if (r->unreadable.rows > 0 && r->has_lines) {
        stop_begin(r, "unreadable_row", r->key, NO_VALUE, &r->unreadable,
                   "cannot be read, so some order would lack a line; correct the row");
        stop_end(r, true);
    }
    if (r->returns.rows > 0 && r->returns.rows < r->sales.rows) {
        stop_begin(r, "return_key", r->key, NO_VALUE, &r->returns,
                   "has numbers that begin like those of returns; remove the rows, or give them a "
                   "column of types");
        if (r->n_returns <= GROUPS_MAX && r->key < r->columns + r->n_cells) {
            stop_choose(r, "leave_out", NULL);
            for (size_t i = 0; i < r->n_returns; i++)
                stop_edit_value(r, r->key, r->return_keys[i], "leave_out");
        }
        stop_end(r, true);
    }
}

/* --- the whole file --- */

static void judge_totals(struct reconcile *r)
{
    for (const struct total_row *t = r->totals; t < r->totals + r->n_totals; t++) {
        if (t->figure && r->n_sums == 1 && t->sum < t->figure->greatest)
            continue; /* chance: other rows are larger, and no sum follows them */
        stop_begin(r, "total_row", t->column, t->cell, &t->all,
                   "is that of a footer, or of a sum of the rows above, which would count like "
                   "them; leave it out");
        meanings_choose(r, t->column, t->cell, READING_LEAVE_OUT);
        stop_end(r, true);
    }
}

/* A layout that explains a stop takes its place, because it has the better offer. */
static void judge_repeats(struct reconcile *r, void (*judge)(struct reconcile *), bool is_explained)
{
    size_t before = r->stops.len;
    judge(r);
    if (is_explained)
        r->stops.len = before;
}

void orders_judge(struct reconcile *r)
{
    bool is_explained = structure_judge(r);
    judge_totals(r);
    judge_refund_ids(r);
    judge_whole_refunds(r);
    for (size_t k = 0; r->key && r->map->event && k < r->map->event->n_scopes; k++)
        judge_scope(r, &r->map->event->scopes[k]);
    if (r->sale && r->amount)
        judge_repeats(r, judge_repeated_amount, is_explained);
    if (r->amount && r->multiplied.rows > 0) {
        stop_begin(
            r, "repeated_lines", r->amount, NO_VALUE, &r->multiplied,
            "is far below the sum of lines that all repeat, as after a join with payments or "
            "shipments; export each line once");
        stop_end(r, true);
    }
    if (r->sales.rows == 0) {
        if (r->sale && r->key && orders_key_role(r)) /* two shops in one order refuse it */
            judge_reused_key(r, orders_key_role(r));
        if (r->n_refunds > 0)
            judge_cents(r, &r->outcomes[RECONCILED_REFUNDS]);
        return;
    }
    if (r->sale)
        judge_missing_amount(r);
    if (r->sale && r->with_money > 0)
        judge_other_amount(r);
    if (r->sale && r->amount && r->repeated.rows == 0)
        judge_repeats(r, judge_echoes, is_explained);
    judge_negative(r);
    judge_lost_returns(r);
    judge_currency(r);
    judge_cents(r, &r->sales);
    if (r->has_events) {
        judge_times(r);
        judge_keys(r);
    } else if (!r->adds && !column_map_has_spend(r->map)) {
        judging_list(r);
    }
}

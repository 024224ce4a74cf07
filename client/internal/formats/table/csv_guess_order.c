/* Finds the parts of an order: its number, its lines, and what changes or cancels it. */
#include "csv_cell.h"
#include "csv_guess.h"
#include "csv_internal.h"

#include <base/coded.h>
#include <base/wide.h>
#include <formats/csv_look.h>

#include <ctype.h>

/* --- the key --- */

bool guess_is_order(const struct schema_event *e)
{
    return strcmp(e->name, "order") == 0 || strcmp(e->name, "purchase") == 0;
}

static bool has_hash_sign(struct bytes cell)
{
    return cell.len > 1 && cell.data[0] == '#' && isdigit(cell.data[cell.len - 1]);
}

static bool is_code(struct bytes cell)
{
    size_t digits = 0;
    for (size_t i = 0; i < cell.len; i++)
        digits += isdigit(cell.data[i]) != 0;
    return digits >= 4 && !memchr(cell.data, ' ', cell.len);
}

/* Shopify calls an order's number its name: #1001, or with the shop's own prefix. */
static bool has_order_names(struct guess *g, size_t i)
{
    return csv_name_is(&g->columns[i].name, "name") &&
           (guess_fit(g, i, has_hash_sign) == FIT_WELL ||
            (guess_choose(g, "payment status", NULL) && guess_fit(g, i, is_code) == FIT_WELL));
}

struct proposal *guess_order_number(struct guess *g)
{
    struct proposal *best = g->is_of_refunds ? guess_choose(g, "original", NULL) : NULL;
    int best_rank = 0;
    if (best)
        return best;
    for (struct proposal *p = g->columns; p < g->columns + g->n_columns; p++) {
        int rank = p->note ? 0 : csv_name_rank(&p->name, "order");
        if (rank > best_rank) {
            best = p;
            best_rank = rank;
        }
    }
    for (size_t i = 0; !best && i < g->n_columns; i++) {
        if (!g->columns[i].note && has_order_names(g, i)) {
            best = &g->columns[i];
            guess_skip(best, NULL);
        }
    }
    if (!best)
        best = guess_choose(g, "suborder", NULL);
    return best ? best : guess_choose(g, "receipt", NULL);
}

static struct proposal *find_key(struct guess *g, const char *key)
{
    for (size_t i = 0; i < g->n_columns; i++) {
        if (!g->columns[i].note && csv_name_is(&g->columns[i].name, key))
            return &g->columns[i];
    }
    if (g->number && (guess_is_order(g->event) || csv_name_means(&g->number->name, key)))
        return g->number;
    return guess_choose(g, key, NULL);
}

/* --- lines --- */

/* Of the pairs of neighbouring rows with one key. */
struct pairs {
    size_t all, filled; /* both rows have a value */
    size_t own;         /* these differ, or each is its row's price times its quantity */
    size_t differing;
    size_t shared; /* they are equal, although the rows' prices times their quantities are not */
};

static bool number_at(const struct guess *g, size_t row, const char *target, decimal_t *out)
{
    for (size_t i = 0; i < g->n_columns; i++) {
        const struct column *c = &g->columns[i].column;
        if (c->role != COLUMN_LINE || strcmp(c->target, target) != 0)
            continue;
        if (csv_cell_number(g->rows[row][i], &(struct notation){0}, out))
            return false;
        *out = (decimal_t)guess_number(g, row, &g->columns[i]);
        return true;
    }
    return false;
}

/* The row's price times its quantity. False: it has no price. */
static bool worth_at(const struct guess *g, size_t row, wide_t *out)
{
    decimal_t price, qty = DECIMAL_ONE;
    (void)(number_at(g, row, "qty", &qty) || number_at(g, row, "quantity", &qty));
    if (!number_at(g, row, "price", &price))
        return false;
    *out = (wide_t)price * qty;
    return true;
}

static bool is_worth(const struct guess *g, size_t row, const struct proposal *p, wide_t worth)
{
    return guess_is_number(guess_cell(g, row, p)) && worth == guess_number(g, row, p) * DECIMAL_ONE;
}

/* Merged cells leave an order's later rows without its key. A row of sums has no item either. */
static bool has_item(const struct guess *g, const struct bytes *row)
{
    for (size_t i = 0; i < g->n_columns; i++) {
        if (row[i].len > 0 && csv_name_means(&g->columns[i].name, "sku"))
            return true;
    }
    return false;
}

static struct pairs compare_rows(const struct guess *g, const struct proposal *column,
                                 bool skips_walk_ins)
{
    struct pairs p = {0};
    size_t key = guess_place(g, g->key), i = guess_place(g, column), first = 0;
    for (size_t r = 1; r < g->n_rows && !g->has_changes; r++) {
        const struct bytes *a = g->rows[r - 1], *b = g->rows[r];
        if (a[key].len == 0 || !(b[key].len > 0 ? bytes_equal(a[key], b[key]) : has_item(g, b)) ||
            guess_changes_scope(g, r)) {
            first = r;
            continue;
        }
        if (skips_walk_ins && guess_begins_walk_in(g, first))
            continue;
        p.all++;
        if (a[i].len == 0 || b[i].len == 0)
            continue;
        p.filled++;
        wide_t worth_a = 0, worth_b = 0;
        bool has_prices = worth_at(g, r - 1, &worth_a) && worth_at(g, r, &worth_b);
        bool differs = !csv_cell_is_same_number(a[i], b[i], &(struct notation){0});
        p.own += differs || (has_prices && is_worth(g, r - 1, column, worth_a) &&
                             is_worth(g, r, column, worth_b));
        p.differing += differs;
        p.shared += !differs && has_prices && worth_a != worth_b;
    }
    return p;
}

static struct pairs compare_neighbours(const struct guess *g, const struct proposal *column)
{
    return compare_rows(g, column, false);
}

/* A schema without walk-ins refuses the orders that name no member, so these do not decide. */
bool guess_varies_in_order(const struct guess *g, const struct proposal *p)
{
    const bool knows_members = guess_find_role(g, COLUMN_ID, NULL) != NULL;
    return compare_rows(g, p, knows_members && !g->schema->has_walk_ins).own > 0;
}

/* The order's own number stands in its first row, or alike in all of them. */
static bool is_of_order(struct pairs p)
{
    return p.all > 0 && p.own == 0 && (p.filled == 0 || p.filled >= 3 || p.shared > 0);
}

bool guess_is_fee(const struct proposal *p)
{
    return csv_cell_mentions(p->name.text, "shipping|freight|postage|tax|运费|邮费|快递费|配送费|"
                                           "包装费|打包|税费|税额|");
}

/* Beside a product, a plain amount is that product's, also on a day when each order has only one.
 * Beside a fee or a refund it may be the order's, so only the rows can tell. */
static bool is_plain_amount(struct guess *g, const struct proposal *column, struct pairs p)
{
    if (strcmp(column->column.target, "amount") != 0 || g->has_changes || g->is_of_refunds ||
        !guess_find_role(g, COLUMN_LINE, "sku") || guess_choose(g, "line amount", NULL) ||
        csv_cell_mentions(column->name.text, "order|total|订单|整单|本单|单据|小票|总|合计|"))
        return false;
    bool is_of_rows = p.differing > 0 && p.shared == 0;
    for (size_t i = 0; !is_of_rows && i < g->n_columns; i++) {
        if (guess_is_fee(&g->columns[i]) || csv_name_means(&g->columns[i].name, "refunded"))
            return false;
    }
    return is_of_rows || p.all == 0;
}

/* A total is the order's, unless its rows often differ, or each is an order of its own kind. A
 * plain amount is the line's. With "buy one, get one", the order's total is also the price of each
 * row, so the column's name and the other orders count for more than that. */
static bool is_of_line(struct guess *g, const struct proposal *column)
{
    struct pairs p = compare_neighbours(g, column);
    bool is_repeated = p.filled > 0 && p.differing == 0;
    if (is_repeated && strcmp(column->column.target, "amount") == 0 &&
        csv_look_is_order_total(bytes_of_str(column->name.text)))
        return false;
    return is_plain_amount(g, column, p) ||
           (4 * p.own > p.filled && !(is_repeated && p.shared > 0)) ||
           csv_name_means(&column->name, "line amount") || csv_name_means(&column->name, "qty") ||
           (guess_choose(g, "suborder", NULL) && !is_of_order(p));
}

static void take_line_amount(struct guess *g)
{
    struct proposal *p = guess_take(g, "line amount", guess_is_number, COLUMN_LINE, "amount");
    if (p && is_of_order(compare_neighbours(g, p)))
        guess_skip(p, CODED(amount_from_lines, "the sum of the order's lines"));
}

static void take_line_field(struct guess *g, const struct schema_field *f)
{
    guess_cell_cb fits = f->type == FIELD_NUMBER ? guess_is_number : NULL;
    for (struct proposal *p = g->columns; p < g->columns + g->n_columns; p++) {
        if (p != g->key && p->column.role == COLUMN_FIELD &&
            strcmp(p->column.target, f->name) == 0 && (!fits || is_of_line(g, p)))
            p->column.role = COLUMN_LINE;
    }
    if (strcmp(f->name, "amount") == 0)
        take_line_amount(g);
    else
        guess_take(g, f->name, fits, COLUMN_LINE, f->name);
}

/* Some exports call a line's amount its price. Then an article's price grows with its quantity. */
static bool prices_are_amounts(const struct guess *g)
{
    size_t sku = 0, growing = 0, steady = 0,
           n = g->n_rows < JUDGED_CELLS ? g->n_rows : JUDGED_CELLS;
    while (sku < g->n_columns && strcmp(g->columns[sku].column.target, "sku") != 0)
        sku++;
    for (size_t a = 0; sku < g->n_columns && a < n; a++) {
        decimal_t price_a, price_b, qty_a, qty_b;
        size_t b = a + 1;
        while (b < n && !bytes_equal(g->rows[a][sku], g->rows[b][sku]))
            b++;
        if (b == n || g->rows[a][sku].len == 0 || !number_at(g, a, "price", &price_a) ||
            !number_at(g, b, "price", &price_b) || !number_at(g, a, "qty", &qty_a) ||
            !number_at(g, b, "qty", &qty_b) || qty_a == qty_b || price_a == 0)
            continue;
        growing += (wide_t)price_a * qty_b == (wide_t)price_b * qty_a;
        steady += price_a == price_b;
    }
    return growing > steady;
}

/* Amounts come last: prices and quantities tell whose they are. */
static void take_lines(struct guess *g, const struct schema_event *line)
{
    const struct schema_field *amount = schema_field_by_name(line, bytes_of_str("amount"));
    for (const struct schema_field *f = line->fields; f < line->fields + line->n_fields; f++) {
        if (f != amount)
            take_line_field(g, f);
    }
    for (size_t i = 0; i < line->n_texts; i++)
        take_line_field(g, &line->texts[i]);
    struct proposal *price = schema_line_input(line, bytes_of_str("price"))
                                 ? guess_take(g, "price", guess_is_number, COLUMN_LINE, "price")
                                 : NULL;
    if (!guess_find_role(g, COLUMN_LINE, "quantity") &&
        schema_line_input(line, bytes_of_str("qty")))
        guess_take(g, "qty", guess_is_number, COLUMN_LINE, "qty");
    if (amount)
        take_line_field(g, amount);
    if (amount && price && !guess_find_role(g, COLUMN_LINE, "amount") && prices_are_amounts(g))
        price->column.target = "amount";
}

static void take_inner(struct guess *g, const struct schema_event *line, const char *target)
{
    for (struct proposal *p = g->columns; p < g->columns + g->n_columns; p++) {
        if (p->is_inner && p->column.role == COLUMN_SKIP && csv_name_means(&p->name, target) &&
            schema_line_input(line, bytes_of_str(target)) &&
            !guess_find_role(g, COLUMN_LINE, target)) {
            p->column = (struct column){.role = COLUMN_LINE, .target = target};
            p->note = NULL;
        }
    }
}

/* A message has its lines in a column of JSON. */
static void take_inner_lines(struct guess *g, const struct schema_event *line)
{
    for (size_t i = 0; i < line->n_fields; i++)
        take_inner(g, line, line->fields[i].name);
    for (size_t i = 0; i < line->n_texts; i++)
        take_inner(g, line, line->texts[i].name);
    take_inner(g, line, "price");
}

static void find_line_counters(struct guess *g)
{
    for (struct proposal *p = g->columns; p < g->columns + g->n_columns; p++) {
        struct pairs pairs =
            p->column.role == COLUMN_ADD ? compare_neighbours(g, p) : (struct pairs){0};
        if (4 * pairs.own <= pairs.filled)
            continue;
        p->column.is_per_line = true;
        p->note = CODED(lines_add_up, "each line's own; they add up over the order");
    }
}

/* Does a skipped column number or name the items of each order? These are no codes of products, so
 * they make no lines. */
static bool numbers_items(struct guess *g, const struct proposal *p)
{
    static const char NAMES[] =
        "item|itemid|itemno|itemnumber|line|lineid|lineno|linenumber|lineitemid|orderitemid|"
        "orderlineid|序号|行号|项次|商品序号|商品编号|明细id|明细序号|明细编号|明细行号|订单行号|";
    if (!proposal_is_free(p) ||
        !(p == guess_item(g) || csv_cell_is_among(bytes_of_str(p->name.text), NAMES)))
        return false;
    struct pairs pairs = compare_neighbours(g, p);
    return pairs.own == pairs.all;
}

/* Only if the amount's name says that it is the whole order's, and nothing else explains the rows:
 * lines, prices, sub-orders or versions. */
static bool repeats_totals(struct guess *g)
{
    const struct proposal *total = guess_with_role(g, COLUMN_FIELD, "amount");
    if (!total || !csv_cell_mentions(total->name.text, "order|total|订单|整单|总|") ||
        csv_cell_mentions(total->name.text, "price|line|item|sub|价|商品|子|") ||
        guess_find_role(g, COLUMN_LINE, NULL) || guess_choose(g, "price", NULL) ||
        guess_choose(g, "suborder", NULL) || guess_find_role(g, COLUMN_UPDATED, NULL))
        return false;
    bool is_numbered = false;
    for (const struct proposal *p = g->columns; p < g->columns + g->n_columns; p++) {
        if (p->column.is_per_line)
            return false;
        is_numbered |= numbers_items(g, p);
    }
    struct pairs pairs = compare_neighbours(g, total);
    return is_numbered && pairs.filled > 0 && pairs.own == 0;
}

/* --- changes --- */

bool guess_is_status_code(struct bytes cell)
{
    return csv_cell_is_among(cell, CSV_YES) || (cell.len > 0 && guess_is_number(cell));
}

static bool is_closed(struct bytes cell)
{
    return csv_cell_is_among(cell, "closed|");
}

void guess_void(struct proposal *p, const char *words, const char *note)
{
    p->column = (struct column){.role = COLUMN_VOID, .target = words};
    p->note = note;
}

/* A till closes each sale, and a web shop the orders that it gives up. */
static bool closes_sales(const struct guess *g, const struct proposal *status)
{
    return csv_name_means(&g->key->name, "receipt")
               ? guess_any(g, status, is_closed)
               : g->n_rows >= CROWD && guess_fit(g, guess_place(g, status), is_closed) == FIT_WELL;
}

/* A status of 1 or "yes" usually says that the order is paid. */
static void take_status(struct guess *g, const char *word)
{
    struct proposal *p = guess_choose(g, word, NULL);
    if (!p)
        return;
    if (guess_any(g, p, guess_is_status_code)) {
        guess_skip(p, CODED(name_cancel_codes, "name the codes that cancel, as in 'void 4;5'"));
        return;
    }
    guess_void(p, "",
               CODED(void_orders_left_out, "cancelled, refunded and unpaid orders do not count"));
    if (closes_sales(g, p)) {
        guess_translate(p, bytes_of_str("Closed"), column_reading_name(READING_STANDS));
        guess_translate(p, bytes_of_str("*"), "known");
    }
}

static void take_cancellations(struct guess *g)
{
    struct proposal *time = guess_choose(g, "cancelled", guess_is_time);
    take_status(g, "status");
    take_status(g, "payment status");
    if (time && guess_fit(g, guess_place(g, time), guess_is_time) != FIT_BADLY)
        guess_void(time, "*", NULL);
}

/* Of orders without any amount, the only column of money that is not known to be something else. */
static void find_amount(struct guess *g)
{
    static const char MONEY[] = "amount|amt|total|sales|revenue|spent|额|合计|总价|货款|实收|实付|";
    static const char OTHER[] =
        "discount|coupon|tax|fee|ship|cost|profit|balance|point|refund|return|tip|qty|quantity|"
        "items|count|lifetime|优惠|折扣|券|税额|费|成本|利|余额|积分|退|定金|抵|佣|补贴|数|累计|"
        "储值|充值|红包|额度|原价|吊牌|";
    struct proposal *found = guess_with_role(g, COLUMN_FIELD, "amount");
    size_t n = 0;
    if (found && found->name.whose == WHOSE_OTHER && /* Sales may be a person */
        guess_fit(g, guess_place(g, found), guess_is_number) == FIT_BADLY)
        guess_skip(found, NULL);
    if (guess_find_role(g, COLUMN_FIELD, "amount") || guess_choose(g, "line amount", NULL) ||
        guess_choose(g, "price", NULL) || !schema_field_by_name(g->event, bytes_of_str("amount")))
        return;
    for (struct proposal *p = g->columns; p < g->columns + g->n_columns; p++) {
        if (proposal_is_free(p) && csv_cell_mentions(p->name.text, MONEY) &&
            !csv_cell_mentions(p->name.text, OTHER) &&
            guess_fit(g, guess_place(g, p), guess_is_number) == FIT_WELL) {
            found = p;
            n++;
        }
    }
    if (n != 1)
        return;
    found->column = (struct column){.role = COLUMN_FIELD, .target = "amount"};
    found->note = CODED(only_amount_column, "the only column that may be it; is it what was paid?");
}

/* No column can be the amount. In a cluster with orders, the file may be meant to update them. */
static bool lacks_amounts(struct guess *g)
{
    for (const struct proposal *p = g->columns; p < g->columns + g->n_columns; p++) {
        if (p != g->key && !p->column.ns && p->column.role != COLUMN_TIME &&
            ((csv_look_name(g->head->cells[guess_place(g, p)]) & CSV_NAME_MONEY) ||
             guess_any(g, p, guess_is_number)))
            return false;
    }
    return guess_is_order(g->event) && g->past.orders == CSV_ORDERS_NONE && !g->has_changes;
}

/* A message replaces its whole order, so a plain column cannot be a line. */
static void skip_plain_lines(struct guess *g)
{
    for (struct proposal *p = g->columns; p < g->columns + g->n_columns; p++) {
        if (p->column.role != COLUMN_LINE || p->is_inner)
            continue;
        guess_skip(p, "of an item, but each row replaces its whole order");
        g->problem =
            "these rows have single items, so they may be no whole orders; map their table under "
            "'items', send lines as a JSON array, or write the mapping yourself";
    }
}

static bool take_key(struct guess *g, struct proposal *key, const struct schema_field *field)
{
    for (struct proposal *p = g->columns; p < g->columns + g->n_columns; p++) {
        if (p->column.ns && csv_name_means(&p->name, "order"))
            guess_skip(p, NULL);
    }
    g->key = guess_is_order(g->event) && !g->is_of_refunds ? guess_whole_number(g, key) : key;
    if (g->key != key)
        guess_skip(key, NULL);
    g->key->column = (struct column){.role = COLUMN_FIELD, .target = field->name};
    g->key->note = CODED(column_is_order_key, "the key: rows with one number are one order");
    if (guess_daily_key(g))
        return true;
    guess_skip(g->key, NULL);
    g->key = NULL;
    return false;
}

void guess_order(struct guess *g)
{
    const struct schema_field *field = schema_any_field_by_id(g->event, g->event->key);
    const struct schema_event *line = schema_event_by_id(g->schema, g->event->lines);
    struct proposal *key = field ? find_key(g, field->name) : NULL;
    if (g->schema->currency && !guess_find_role(g, COLUMN_FIELD, "currency"))
        guess_take(g, "currency", NULL, COLUMN_CURRENCY, "");
    if (guess_is_order(g->event) && !g->is_of_refunds)
        find_amount(g);
    if (!key || !take_key(g, key, field)) {
        struct proposal *status = guess_choose(g, "status", NULL);
        if (status)
            status->note = CODED(cancelled_need_key, "without a key, cancelled orders count too");
        return;
    }
    key = g->key;
    bool is_of_lines = guess_choose(g, "sku", NULL) || guess_choose(g, "price", NULL) ||
                       (compare_neighbours(g, key).filled > 0 && !guess_choose(g, "updated", NULL));
    if (g->has_changes && line)
        take_inner_lines(g, line);
    if (is_of_lines && line && !guess_find_role(g, COLUMN_LINE, NULL))
        take_lines(g, line);
    if (g->has_changes)
        skip_plain_lines(g);
    if (line && !g->is_of_refunds)
        guess_head_rows(g, line);
    if (is_of_lines)
        find_line_counters(g);
    guess_take(g, "updated", guess_is_time, COLUMN_UPDATED, "");
    guess_order_details(g);
    if (g->is_of_refunds) {
        guess_refunds(g);
        guess_moments(g);
        return;
    }
    guess_paid(g);
    bool has_returns = guess_returns(g);
    take_cancellations(g);
    if (!has_returns)
        guess_refunded(g);
    guess_moments(g);
    g->lacks_amounts = lacks_amounts(g);
    g->repeats_totals = !has_returns && repeats_totals(g);
}

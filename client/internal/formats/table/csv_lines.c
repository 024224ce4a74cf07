/* Head rows, the discounts of lines, and refunded lines
 * (docs/reference/csv-orders.md#refunded-lines-and-amounts). All money here is in the row's own
 * currency. */
#include "csv_cell.h"
#include "csv_internal.h"
#include "order_line.h"

#include <base/coded.h>
#include <base/wide.h>

#include <assert.h>

enum { CENT = DECIMAL_ONE / 100 };

static decimal_t unsigned_of(decimal_t number)
{
    return wide_bounded(number < 0 ? -(wide_t)number : number);
}

/* Shops write discounts and refunds with either sign. 0: there is none, or it cannot be read. */
static decimal_t size_of(const struct csv_events *e, const struct csv_row *row,
                         enum column_role role)
{
    decimal_t number;
    size_t i = e->first_of[role];
    return i < e->n_places && csv_number(e, csv_value(e, row, i), &number) ? unsigned_of(number)
                                                                           : 0;
}

/* --- head rows and discounts --- */

bool csv_is_head(const struct csv_events *e, const struct csv_row *rows, const struct csv_row *row)
{
    return e->map->has_head_rows && row == rows && !row->change &&
           (row->next || !csv_has_item(e, e->map->event, row));
}

static decimal_t less(decimal_t money, wide_t discount)
{
    return wide_bounded(money < 0 ? money + discount : money - discount);
}

bool csv_line_money(const struct csv_events *e, const struct csv_row *row, decimal_t *out)
{
    if (!csv_line_gross(e, row, out))
        return false;
    *out = less(*out, size_of(e, row, COLUMN_LINE_DISCOUNT));
    return true;
}

static struct bytes field_amount(const struct csv_events *e, const struct csv_row *rows)
{
    return csv_first_value(e, rows, csv_place_of(e, COLUMN_FIELD, "amount"));
}

struct bytes csv_head_amount(const struct csv_events *e, const struct csv_row *rows)
{
    if (!csv_is_head(e, rows, rows) || field_amount(e, rows).len > 0)
        return bytes_of(NULL, 0);
    size_t i = csv_place_of(e, COLUMN_LINE, "amount");
    return i < e->n_places ? csv_value(e, rows, i) : bytes_of(NULL, 0);
}

bool csv_head_money(const struct csv_events *e, const struct csv_row *rows, decimal_t *out)
{
    if (!csv_number(e, csv_head_amount(e, rows), out))
        return false;
    wide_t own = size_of(e, rows, COLUMN_LINE_DISCOUNT), others = 0;
    for (const struct csv_row *row = rows->next; row; row = row->next)
        others += size_of(e, row, COLUMN_LINE_DISCOUNT);
    *out = less(*out, own ? own : others);
    return true;
}

void csv_line_lower(const struct csv_events *e, const struct csv_row *row,
                    struct oneid_value *values, size_t n)
{
    decimal_t money;
    if (size_of(e, row, COLUMN_LINE_DISCOUNT) == 0 || !csv_line_money(e, row, &money))
        return;
    for (struct oneid_value *v = values; v < values + n; v++) {
        if (strcmp(v->name, "amount") == 0 && v->type != ONEID_LIST)
            *v = order_line_number(v->name, money);
    }
}

/* --- refunds --- */

bool csv_says_refunded(const struct csv_events *e, const struct csv_row *row)
{
    for (size_t i = e->first_of[COLUMN_VOID]; i < e->n_places; i++) {
        const struct column_value *v = csv_listed(e, row, i);
        if (v && v->is_refunded)
            return true;
    }
    return false;
}

static bool is_marked(const struct csv_events *e, const struct csv_row *rows,
                      const struct csv_row *row)
{
    return csv_says_refunded(e, row) || (csv_is_head(e, rows, rows) && csv_says_refunded(e, rows));
}

static wide_t charges_of(const struct csv_events *e, const struct csv_row *rows)
{
    wide_t sum = 0;
    const struct schema_event *order = e->map->event;
    for (const struct schema_field *f = order->fields; f < order->fields + order->n_fields; f++) {
        decimal_t charge;
        if (f->is_charge &&
            csv_number(e, csv_first_value(e, rows, csv_place_of(e, COLUMN_FIELD, f->name)),
                       &charge))
            sum += charge;
    }
    return sum;
}

/* An order that cost less than its lines had a discount, which they share. */
static decimal_t paid_for(const struct csv_refunds *r, decimal_t money)
{
    if (r->goods >= r->listed)
        return money;
    assert(r->listed > 0);
    return wide_bounded(((wide_t)money * r->goods / r->listed + CENT / 2) / CENT * CENT);
}

static decimal_t lost_since(const struct csv_events *e, const struct csv_row *rows)
{
    decimal_t before, after;
    if (!csv_number(e, csv_role_value(e, rows, COLUMN_AFTER_REFUNDS), &after) ||
        !csv_number(e, field_amount(e, rows), &before) || after == 0)
        return 0;
    return after < 0 || after > before ? -1 : before - after;
}

struct csv_refunds csv_refunds_of(struct csv_events *e, const struct csv_row *rows)
{
    assert(e->derives_refund && e->map->event);
    if (e->first_of[COLUMN_AFTER_REFUNDS] < e->n_places)
        return (struct csv_refunds){.total = lost_since(e, rows)};
    wide_t all = 0, listed = 0, named = 0, marked = 0;
    bool has_head = csv_is_head(e, rows, rows), is_whole = true, lacks_price = false;
    bool drops_lines = rows->next && csv_outcome_of(e, rows) != CSV_LEFT_OUT;
    for (const struct csv_row *row = has_head && rows->next ? rows->next : rows; row;
         row = row->next) {
        if (drops_lines && csv_is_dropped(e, rows, row))
            continue;
        decimal_t money = 0, back = size_of(e, row, COLUMN_LINE_REFUNDED);
        bool has_price = csv_line_money(e, row, &money);
        bool is_by_price = back == 0 && is_marked(e, rows, row);
        all += money;
        listed += money > 0 ? money : 0;
        marked += is_by_price && money > 0 ? money : 0;
        named += back;
        is_whole &= is_by_price;
        lacks_price |= is_by_price && !has_price;
    }
    decimal_t own;
    wide_t charges = charges_of(e, rows);
    if (csv_number(e, field_amount(e, rows), &own) || csv_head_money(e, rows, &own))
        all = own - charges;
    struct csv_refunds r = {.goods = all > 0 ? wide_bounded(all) : 0,
                            .listed = wide_bounded(listed)};
    if (has_head && size_of(e, rows, COLUMN_LINE_REFUNDED) > 0)
        r.total = size_of(e, rows, COLUMN_LINE_REFUNDED);
    else if (is_whole)
        r.total = wide_bounded(r.goods + (charges > 0 ? charges : 0));
    else
        r.total = lacks_price ? -1 : wide_bounded(named + paid_for(&r, wide_bounded(marked)));
    return r;
}

decimal_t csv_line_returned(const struct csv_events *e, const struct csv_refunds *r,
                            const struct csv_row *rows, const struct csv_row *row)
{
    decimal_t money, back = size_of(e, row, COLUMN_LINE_REFUNDED);
    bool is_all = back > 0 && csv_line_money(e, row, &money) && money > 0 &&
                  back >= paid_for(r, money) - CENT;
    return is_all || (back == 0 && is_marked(e, rows, row)) ? CSV_WHOLE_LINE : back;
}

/* --- lines that a join has multiplied --- */

/* Does each row occur a multiple of `n` times? Skipped cells count, so an id tells lines apart. */
static bool repeat(const struct csv_row *rows, size_t n)
{
    size_t equal = 0;
    for (const struct csv_row *a = rows; a && equal % n == 0; a = a->next) {
        equal = 0;
        for (const struct csv_row *b = rows; b; b = b->next) {
            size_t i = 0;
            while (i < a->n_cells && bytes_equal(a->cells[i], b->cells[i]))
                i++;
            equal += i == a->n_cells;
        }
    }
    return equal % n == 0;
}

/* An amount may include shipping that no column names. So one copy need be only three quarters of
 * it, which lets two equal lines pass with up to a third off. */
bool csv_events_repeat_lines(struct csv_events *e, const struct csv_row *rows, bool if_unpriced)
{
    size_t n = 0, copies = 2;
    for (const struct csv_row *row = rows; row; row = row->next)
        n++;
    while (copies <= n && (n % copies != 0 || !repeat(rows, copies)))
        copies++;
    if (copies > n || !e->map->event || !e->has_lines)
        return false;
    const struct csv_account a = csv_events_account(e, rows);
    if (a.outcome != CSV_COUNTED && a.outcome != CSV_REFUND)
        return false;
    decimal_t own, money;
    wide_t listed = 0;
    for (const struct csv_row *row = rows; row; row = row->next) {
        if (!csv_line_money(e, row, &money))
            return if_unpriced && csv_has_item(e, e->map->event, row);
        listed += csv_is_dropped(e, rows, row) ? 0 : a.is_refund ? unsigned_of(money) : money;
    }
    const struct bytes refund = csv_role_value(e, rows, COLUMN_REFUND_AMOUNT);
    if (!csv_number(e, a.is_refund && refund.len ? refund : field_amount(e, rows), &own))
        return if_unpriced && listed != 0;
    const wide_t goods = unsigned_of(own) - charges_of(e, rows);
    return goods > 0 && 4 * listed >= 3 * goods * (wide_t)copies;
}

/* --- reading --- */

static bool check_money(const struct csv_events *e, const struct csv_row *rows,
                        const struct csv_row *row, size_t i, struct complaint *why)
{
    static const struct schema_field MONEY = {.type = FIELD_NUMBER, .is_money = true};
    if (i == e->n_places)
        return true;
    struct bytes text = csv_value(e, row, i);
    const char *reason = NULL;
    if (text.len == 0 && csv_cell_is_error(csv_cell_trim(row->cells[i])))
        reason = CSV_FAILED_FORMULA;
    else if (text.len > 0 && !csv_cell_is_no_value(text))
        reason = csv_read_field(e, rows, &MONEY, text, &(struct oneid_value){0});
    return !reason || csv_refuse_cell(e, i, reason, why);
}

bool csv_line_check(const struct csv_events *e, const struct csv_row *rows,
                    const struct csv_row *row, struct complaint *why)
{
    size_t i = e->first_of[COLUMN_LINE_DISCOUNT];
    decimal_t gross, discount = size_of(e, row, COLUMN_LINE_DISCOUNT);
    if (e->is_void)
        return true;
    if (discount > 0 && csv_line_gross(e, row, &gross) && discount > unsigned_of(gross))
        return csv_refuse_cell(
            e, i,
            CODED(discount_over_line,
                  "the discount is greater than its line; correct it, or skip the "
                  "column if it is the whole order's"),
            why);
    return check_money(e, rows, row, i, why) &&
           check_money(e, rows, row, e->first_of[COLUMN_LINE_REFUNDED], why);
}

bool csv_head_read(struct csv_events *e, const struct csv_row *rows, struct complaint *why)
{
    decimal_t money;
    if (!check_money(e, rows, rows, csv_place_of(e, COLUMN_LINE, "amount"), why))
        return false;
    if (e->out.is_exchange || !csv_head_money(e, rows, &money) ||
        (e->out.is_refund && e->first_of[COLUMN_REFUND_AMOUNT] < e->n_places))
        return true;
    struct oneid_value amount = order_line_number("amount", money);
    buf_put(&e->fields, &amount, sizeof amount);
    return true;
}

bool csv_refunds_read(struct csv_events *e, const struct csv_row *rows, struct complaint *why)
{
    size_t after = e->first_of[COLUMN_AFTER_REFUNDS];
    e->refunds = (struct csv_refunds){0};
    buf_reset(&e->returned);
    if (!e->derives_refund || e->is_void || e->out.is_refund)
        return true;
    for (const struct csv_row *row = rows; row; row = row->next) {
        if (!check_money(e, rows, row, after, why))
            return false;
    }
    e->refunds = csv_refunds_of(e, rows);
    if (e->refunds.total == 0)
        return true;
    if (e->refunds.total < 0 && after < e->n_places)
        return csv_refuse_cell(
            e, after,
            CODED(net_amount_out_of_range,
                  "the amount after refunds is below 0 or above the order's; correct it"),
            why);
    if (e->refunds.total < 0)
        return csv_refuse_cell(e, e->first_of[COLUMN_VOID],
                               CODED(refunded_line_lacks_price,
                                     "a refunded line has no price; give it a 'line amount', a "
                                     "'line price' or a 'line_refunded'"),
                               why);
    e->out.refunded = order_line_number("amount", e->refunds.total);
    return e->out.record ||
           csv_refuse_cell(
               e, csv_key_place(e, e->behaviour),
               CODED(refund_lacks_order, "a refund needs its order's number; fill it in"), why);
}

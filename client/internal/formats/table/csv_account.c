/* The money of an order's rows, whatever becomes of them. */
#include "csv_cell.h"
#include "csv_internal.h"

#include <base/wide.h>
#include <formats/csv_look.h>

static decimal_t times(decimal_t a, decimal_t b)
{
    if (b == DECIMAL_ONE)
        return a;
    wide_t product = (wide_t)a * b;
    return wide_bounded((product + (product < 0 ? -DECIMAL_ONE : DECIMAL_ONE) / 2) / DECIMAL_ONE);
}

decimal_t csv_rate_of(const struct schema *s, struct bytes code)
{
    if (csv_cell_is_among(code, "rmb|人民币|"))
        code = bytes_of_str("CNY");
    if (code.len == 0 || !s->currency ||
        (code.len == CURRENCY_LEN && csv_cell_take(&code, s->currency)))
        return DECIMAL_ONE;
    for (size_t i = 0; code.len == CURRENCY_LEN && i < s->n_rates; i++) {
        if (csv_cell_take(&code, s->rates[i].currency))
            return s->rates[i].rate;
    }
    return 0;
}

struct bytes csv_currency_of(const struct csv_events *e, const struct csv_row *rows)
{
    struct bytes text = csv_role_value(e, rows, COLUMN_CURRENCY);
    const char *code = text.len > CURRENCY_LEN ? csv_look_currency(text, true) : NULL;
    return code && strcmp(code, "CNY") != 0 ? bytes_of_str(code) : text;
}

static decimal_t rate_of(const struct csv_events *e, const struct csv_row *rows)
{
    struct bytes code = csv_currency_of(e, rows);
    return csv_rate_of(e->map->schema, code.len > 0 ? code : bytes_of_str(e->map->currency));
}

bool csv_number(const struct csv_events *e, struct bytes text, decimal_t *out)
{
    return text.len > 0 && !csv_cell_number(text, &e->map->notation, out);
}

static struct bytes line_value(const struct csv_events *e, const struct csv_row *row,
                               const char *name)
{
    size_t i = csv_place_of(e, COLUMN_LINE, name);
    return i < e->n_places ? csv_value(e, row, i) : bytes_of(NULL, 0);
}

bool csv_line_gross(const struct csv_events *e, const struct csv_row *row, decimal_t *out)
{
    decimal_t price, qty = DECIMAL_ONE;
    struct bytes amount = line_value(e, row, "amount");
    if (amount.len > 0)
        return csv_number(e, amount, out);
    struct bytes pieces = line_value(e, row, "qty");
    pieces = pieces.len > 0 ? pieces : line_value(e, row, "quantity");
    if (!csv_number(e, line_value(e, row, "price"), &price) ||
        (pieces.len > 0 && !csv_number(e, pieces, &qty)))
        return false;
    *out = times(price, qty);
    return true;
}

bool csv_line_leaves(const struct csv_events *e, const struct csv_row *row)
{
    static const char *const NAMES[] = {"qty", "quantity", "amount", "price"};
    for (size_t i = 0; i < sizeof NAMES / sizeof *NAMES; i++) {
        decimal_t number;
        if (csv_number(e, line_value(e, row, NAMES[i]), &number) && number < 0)
            return true;
    }
    return false;
}

/* The parts that all of an order's rows share. */
struct pricing {
    struct bytes own; /* the amount of the order itself */
    decimal_t rate;
    bool is_refund, is_exchange;
    bool has_head, is_of_head; /* the first row is no line; `own` is its `line amount` */
};

static struct pricing pricing_of(const struct csv_events *e, const struct csv_row *rows)
{
    struct pricing p = {.rate = rate_of(e, rows), .is_refund = csv_refund_of(e, rows).len > 0};
    size_t i = e->first_of[COLUMN_REFUND_AMOUNT];
    p.is_exchange = p.is_refund && csv_is_exchange(e, rows);
    p.has_head = csv_is_head(e, rows, rows);
    if (p.is_exchange)
        return p;
    p.own = csv_first_value(
        e, rows, p.is_refund && i < e->n_places ? i : csv_place_of(e, COLUMN_FIELD, "amount"));
    p.is_of_head = p.has_head && p.own.len == 0;
    p.own = p.is_of_head ? csv_head_amount(e, rows) : p.own;
    return p;
}

static bool share_of(const struct csv_events *e, const struct pricing *p, bool is_first,
                     const struct csv_row *row, decimal_t *out)
{
    decimal_t money = 0;
    *out = 0;
    bool is_known = true;
    if (p->own.len == 0)
        is_known = !(is_first && p->has_head) && csv_line_money(e, row, &money);
    else if (is_first)
        is_known = p->is_of_head ? csv_head_money(e, row, &money) : csv_number(e, p->own, &money);
    if (p->rate == 0 || !is_known)
        return false;
    *out = times(money, p->is_refund && money < 0 ? -p->rate : p->rate);
    if (p->is_exchange && !csv_line_leaves(e, row))
        *out = -*out;
    return true;
}

bool csv_events_money(const struct csv_events *e, const struct csv_row *rows,
                      const struct csv_row *row, decimal_t *out)
{
    struct pricing p = pricing_of(e, rows);
    return share_of(e, &p, row == rows, row, out);
}

static struct csv_account account_for(struct csv_events *e, const struct csv_row *rows,
                                      enum csv_outcome outcome)
{
    const struct schema_event *event = csv_event_of(e, rows);
    struct csv_account a = {.outcome = outcome,
                            .key = csv_key_of(e, event, rows),
                            .scope = csv_scope_hash(e, event, rows)};
    struct pricing p = pricing_of(e, rows);
    a.is_refund = p.is_refund;
    bool drops_lines =
        rows->next && p.own.len == 0 && (a.outcome == CSV_COUNTED || a.outcome == CSV_REFUND);
    for (const struct csv_row *row = rows; row; row = row->next, a.n_rows++) {
        decimal_t share;
        if ((p.own.len > 0 && row != rows) || !share_of(e, &p, row == rows, row, &share))
            continue;
        decimal_t *sum = drops_lines && csv_is_dropped(e, rows, row) ? &a.cancelled : &a.money;
        *sum = wide_bounded((wide_t)*sum + share);
        a.has_money = true;
    }
    decimal_t back;
    bool may_be_sale = a.outcome == CSV_COUNTED || a.outcome == CSV_LEFT_OUT;
    if (may_be_sale && csv_number(e, csv_role_value(e, rows, COLUMN_REFUNDED), &back))
        a.refunded = times(back, back < 0 ? -p.rate : p.rate);
    if (may_be_sale && e->derives_refund) {
        back = csv_refunds_of(e, rows).total;
        back = back > 0 ? times(back, p.rate) : 0;
        a.refunded = back > a.money && a.money > 0 ? a.money : back;
    }
    return a;
}

struct csv_account csv_events_account(struct csv_events *e, const struct csv_row *rows)
{
    struct csv_account a = account_for(e, rows, csv_outcome_of(e, rows));
    a.lacks_sale = a.outcome == CSV_LEFT_OUT && csv_is_lost_return(e, rows);
    return a;
}

static bool is_about_refunds(const struct column *c)
{
    bool is = c && (c->role == COLUMN_REFUNDED || c->role == COLUMN_LINE_REFUNDED);
    for (size_t i = 0; c && c->role == COLUMN_VOID && i < c->n_values; i++)
        is |= c->values[i].is_refunded;
    return is || (c && c->role == COLUMN_AFTER_REFUNDS);
}

bool csv_events_is_unrefunded(struct csv_events *e, const struct csv_row *rows, bool is_whole)
{
    bool says = is_whole;
    if ((!e->derives_refund && e->first_of[COLUMN_REFUNDED] == e->n_places) || e->is_void)
        return false;
    for (const struct csv_row *row = rows; row && !says; row = row->next) {
        for (size_t i = 0; i < e->n_places && !says; i++)
            says = is_about_refunds(e->places[i].column) && csv_value(e, row, i).len > 0;
    }
    return says;
}

bool csv_is_negative(struct csv_events *e, const struct csv_row *rows)
{
    bool all_leave = true; /* some tills give returned goods no price, or a positive one */
    for (const struct csv_row *row = rows; row && all_leave; row = row->next)
        all_leave = csv_line_leaves(e, row);
    return all_leave || account_for(e, rows, CSV_COUNTED).money < 0;
}

/* Compares the orders that stand with the user's own figures, and counts those that are too old
 * for any window. */
#include "reconcile_internal.h"

#include <base/text.h>
#include <cluster/walk_in.h>
#include <base/coded.h>

#include <ctype.h>
#include <inttypes.h>

enum { CENT = DECIMAL_ONE / 100, SECONDS_A_DAY = 86400 };

/* --- the user's figures --- */

/* A comma before a digit groups thousands. */
static bool take_number(struct bytes *text, decimal_t *out)
{
    size_t len = 0;
    while (len < text->len &&
           (text->data[len] != ',' || len + 1 == text->len || isdigit(text->data[len + 1])))
        len++;
    bool is_number = len > 0 && decimal_parse_grouped(bytes_of(text->data, len), out);
    *text = bytes_of(text->data + len, text->len - len);
    return is_number;
}

enum error_code expected_parse(struct bytes text, struct expected *out, struct error *err)
{
    struct expected e = {0};
    decimal_t orders = 0;
    bool is_sound;
    do {
        if (!e.has_amount && text_take(&text, "amount="))
            is_sound = e.has_amount = take_number(&text, &e.amount);
        else if (!e.has_orders && text_take(&text, "orders="))
            is_sound = e.has_orders = take_number(&text, &orders);
        else
            is_sound = false;
    } while (is_sound && (text_take(&text, ", ") || text_take(&text, ",")));
    if (!is_sound || !e.has_amount || orders < 0 || orders % DECIMAL_ONE != 0)
        return error_set(
            err, ERR_USAGE,
            CODED(expected_total_form,
                  "write the total as amount=56136.50, or amount=56136.50,orders=313"));
    e.orders = (uint64_t)(orders / DECIMAL_ONE);
    *out = e;
    return ERR_OK;
}

/* --- rows --- */

static wide_t magnitude(wide_t money)
{
    return money < 0 ? -money : money;
}

static bool has_no_name(struct bytes cell)
{
    size_t i = 0;
    while (i < cell.len && cell.data[i] < 0x80 && !isalnum(cell.data[i]))
        i++;
    return i == cell.len || walk_in_is(cell);
}

/* Does `values` leave the order out as that of a walk-in customer? */
static bool is_left_out_walk_in(const struct reconcile *r, const struct order *o)
{
    for (const struct evidence *c = r->columns; c < r->end; c++) {
        if (role_of(c) != COLUMN_ID)
            continue;
        struct bytes cell = cell_of(r, o->rows, c);
        const struct column_value *v = csv_listed(r->events, o->rows, (size_t)(c - r->columns));
        if (v && v->reading == READING_LEAVE_OUT && has_no_name(cell))
            return true;
    }
    return false;
}

/* The account that such an order would have with a buyer. */
static struct csv_account account_left_out(struct reconcile *r, const struct order *o)
{
    struct csv_account a = {.outcome = CSV_LEFT_OUT, .refunded = o->account.refunded};
    const struct line *l = r->lines;
    for (const struct csv_row *row = o->rows; row; row = row->next, l++) {
        bool counts = true, is_refund = l->money < 0 && o->account.money < 0;
        for (const struct evidence *c = r->columns; c < r->end; c++) {
            if (role_of(c) != COLUMN_VOID)
                continue;
            struct csv_reading said =
                csv_events_status(r->events, o->rows, cell_of(r, row, c).len ? row : o->rows,
                                  (size_t)(c - r->columns));
            counts &= said.reading == READING_STANDS || said.reading == READING_REFUND;
            is_refund |= said.is_of_refund;
        }
        if (!counts)
            continue;
        a.outcome = is_refund ? CSV_REFUND : CSV_COUNTED;
        a.money = wide_bounded(a.money + (is_refund ? magnitude(l->money) : l->money));
    }
    return a;
}

static bool is_returned(decimal_t money, decimal_t refunded)
{
    return money > 0 && refunded >= money;
}

/* True: it is a sale without a buyer. */
static bool add_nobodys(struct reconcile *r, const struct order *o)
{
    struct csv_account a = o->account;
    if (csv_is_total(o->rows)) /* a footer names no buyer either */
        return false;
    if (o->outcome == RECONCILED_LEFT_OUT && is_left_out_walk_in(r, o))
        a = account_left_out(r, o);
    else if (!o->why || o->why->kind != COMPLAINT_NO_IDENTITY)
        return false;
    r->standing.nobodys_in[o->outcome] += o->account.money;
    if (a.outcome == CSV_REFUND)
        r->standing.nobodys -= a.money;
    if (a.outcome != CSV_COUNTED)
        return false;
    r->standing.nobodys += (wide_t)a.money - a.refunded;
    r->standing.n_nobodys++;
    r->standing.n_returned += is_returned(a.money, a.refunded);
    return true;
}

void expected_count(struct reconcile *r, int sign, int64_t seconds, decimal_t money,
                    decimal_t refunded)
{
    struct standing *s = &r->standing;
    s->n_returned += is_returned(money, refunded) ? sign : 0;
    if (r->sale && seconds > 0 && seconds / SECONDS_A_DAY + r->sale->keep_days <= s->today) {
        s->n_old += sign;
        s->old += sign * ((wide_t)money - refunded);
    }
}

void expected_add(struct reconcile *r, const struct order *o)
{
    if (o->outcome == RECONCILED_COUNTED)
        expected_count(r, 1, o->seconds, o->account.money, o->account.refunded);
    if (o->outcome == RECONCILED_COUNTED && o->e && o->e->is_walk_in) {
        r->standing.n_walk_ins++;
        r->standing.walk_ins += (wide_t)o->account.money - o->account.refunded;
    }
    if (!r->standing.stated.has_amount || (o->outcome != RECONCILED_COUNTED && !add_nobodys(r, o)))
        return;
    for (struct evidence *c = r->columns; c < r->end; c++) {
        c->standing += c->now.sum;
        c->standing_per_order += c->now.differ ? c->now.sum : c->now.own;
    }
}

/* --- the difference --- */

static wide_t cents(wide_t money)
{
    return (money + (money < 0 ? -CENT : CENT) / 2) / CENT;
}

static bool is_as_large(wide_t a, wide_t b)
{
    return cents(a) != 0 && cents(magnitude(a)) == cents(magnitude(b));
}

static const char *print_money(struct reconcile *r, wide_t money)
{
    char text[DECIMAL_TEXT_MAX];
    (void)decimal_format(wide_bounded(cents(money) * CENT), text);
    return reconcile_print(r, "%s", text);
}

static bool is_of_lines(const struct reconcile *r)
{
    return r->amount ? role_of(r->amount) == COLUMN_LINE : r->price != NULL;
}

/* The role in which a skipped column lowers the total by `excess`; NULL: there is none. */
static const char *role_to_subtract(const struct reconcile *r, const struct evidence *c,
                                    wide_t excess)
{
    if (!c->is_skipped || excess < 0 || !r->sale)
        return NULL;
    if (!(c->hints & CSV_NAME_REFUND))
        return is_of_lines(r) && is_as_large(c->standing, excess) ? "line_discount" : NULL;
    if (!meanings_may_refund(r) || r->refunded_sum != 0)
        return NULL;
    if (c->split.rows == 0 && is_as_large(c->standing_per_order, excess))
        return "refunded";
    return r->has_lines && is_as_large(c->standing, excess) ? "line_refunded" : NULL;
}

/* The role in which a column gives the orders that sum; NULL: there is none. */
static const char *role_as_amount(const struct reconcile *r, const struct evidence *c, wide_t sum)
{
    if (!r->sale || cents(sum) == 0 || (!c->is_skipped && c != r->amount))
        return NULL;
    const struct schema_event *lines = schema_event_by_id(r->map->schema, r->sale->lines);
    if (c->split.rows == 0 && cents(c->standing_per_order) == cents(sum))
        return c == r->amount && !is_of_lines(r) ? NULL : "field amount";
    bool fits = lines && r->key && schema_field_by_name(lines, bytes_of_str("amount")) &&
                !(c == r->amount && is_of_lines(r));
    return fits && cents(c->standing) == cents(sum) ? "line amount" : NULL;
}

/* Adds the stop's choices, and returns sentences for its text. */
static const char *name_columns(struct reconcile *r, wide_t excess, wide_t gross,
                                struct reconciled_expected *x)
{
    const char *text = "";
    for (const struct evidence *c = r->columns; c < r->end; c++) {
        if (c->name.len == 0 || x->n_columns == RECONCILED_CAUSES_MAX)
            continue;
        const char *role = role_as_amount(r, c, gross - excess);
        if (role) {
            text = reconcile_print(r, "%s. '%.*s' as '%s' gives the expected amount", text,
                                   NAME_OF(c), role);
            stop_choose_column(r, "use_column", c, role, c == r->amount ? NULL : r->amount);
        } else if (is_as_large(c->standing, excess) || is_as_large(c->standing_per_order, excess) ||
                   is_as_large(c->sum, excess)) {
            text = reconcile_print(r, "%s. The difference is the sum of '%.*s'", text, NAME_OF(c));
            x->columns[x->n_columns++] = c->name;
            role = role_to_subtract(r, c, excess);
            if (role)
                stop_choose_column(r, "use_column", c, role, NULL);
        }
    }
    return text;
}

static const char *name_outcomes(struct reconcile *r, wide_t excess, struct reconciled_expected *x)
{
    const char *text = "";
    for (enum reconciled_outcome o = RECONCILED_DUPLICATE; o < RECONCILED_OUTCOMES; o++) {
        wide_t money = r->outcomes[o].money - r->standing.nobodys_in[o];
        if (!is_as_large(money + (o == RECONCILED_REFUNDS ? r->refunded_sum : 0), excess))
            continue;
        x->is_outcome[o] = true;
        text = reconcile_print(r, "%s. The difference is the money under '%s'", text,
                               reconciled_outcome_name(o));
    }
    if (is_as_large(r->standing.nobodys, excess))
        text = reconcile_print(r, "%s. The difference is that of the orders without a buyer", text);
    if (is_as_large(r->standing.walk_ins, excess))
        text = reconcile_print(r, "%s. The difference is that of the walk-ins", text);
    return text;
}

static void stop(struct reconcile *r, bool may_hide_duplicates, struct reconciled_expected *x)
{
    wide_t excess = (cents(x->amount) - cents(x->stated.amount)) * CENT;
    const char *text = reconcile_print(
        r, "the file gives %s in %" PRIu64 " order%s, and you expect %s", print_money(r, x->amount),
        x->orders, x->orders == 1 ? "" : "s", print_money(r, x->stated.amount));
    if (x->stated.has_orders)
        text = reconcile_print(r, "%s in %" PRIu64, text, x->stated.orders);
    /* Not by stop_begin, because no mapping may accept it. */
    struct reconciled_stop *s = (void *)buf_reserve(&r->stops, sizeof *s);
    r->stops.len += sizeof *s;
    r->is_stopping = true;
    *s = (struct reconciled_stop){.kind = "unexpected_total",
                                  .column = bytes_of_str(""),
                                  .value = bytes_of_str(""),
                                  .sum.money = wide_bounded(excess)};
    if (excess != 0) {
        wide_t gross = r->outcomes[RECONCILED_COUNTED].money + r->standing.nobodys;
        text = reconcile_print(r, "%s: it has %s too %s%s%s", text,
                               print_money(r, magnitude(excess)), excess > 0 ? "much" : "little",
                               name_columns(r, excess, gross, x), name_outcomes(r, excess, x));
    }
    s->text = reconcile_print(r, "%s. %s", text,
                              may_hide_duplicates
                                  ? "It has too many orders to find their duplicates, so its total "
                                    "is not certain; split it"
                                  : "Correct the mapping, the file or your figure");
    stop_end(r, false);
}

/* The table itself refuses a key that comes again, unless as a version of an order without lines.
 */
static bool may_repeat_orders(const struct reconcile *r)
{
    return r->has_changes || column_map_find(r->map, COLUMN_MESSAGE_ID) ||
           (!r->has_lines && (r->seq || column_map_find(r->map, COLUMN_UPDATED)));
}

void expected_judge(struct reconcile *r, struct reconciliation *out)
{
    const struct standing *s = &r->standing;
    struct reconciled_expected *x = &out->expected;
    if (r->sale && s->n_old > 0)
        out->old =
            (struct reconciled_old){(uint64_t)s->n_old, wide_bounded(s->old), r->sale->keep_days};
    out->has_walk_ins = r->map->walk_ins != NULL;
    out->walk_in_orders = (uint64_t)s->n_walk_ins;
    out->walk_in_money = wide_bounded(s->walk_ins);
    if (!s->stated.has_amount)
        return;
    wide_t net = r->outcomes[RECONCILED_COUNTED].money - r->refunded_sum -
                 r->outcomes[RECONCILED_REFUNDS].money + s->nobodys;
    x->stated = s->stated;
    x->orders = r->n_events + s->n_nobodys;
    /* A list of refunds has its total with or without a minus. */
    x->amount = wide_bounded(x->orders == 0 && s->stated.amount > 0 ? magnitude(net) : net);
    x->without_buyer = wide_bounded(s->nobodys);
    /* Some shops count an order that was refunded in full, and others do not. */
    if (!s->stated.has_orders || s->stated.orders != x->orders)
        x->orders -= (uint64_t)s->n_returned;
    bool may_hide_duplicates = r->records.has_forgotten && may_repeat_orders(r);
    x->matches = cents(x->amount) == cents(s->stated.amount) && !may_hide_duplicates &&
                 (!s->stated.has_orders || s->stated.orders == x->orders);
    if (!x->matches)
        stop(r, may_hide_duplicates, x);
}

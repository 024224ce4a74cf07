/* Finds what an order has cost where its best-named column says something else, and when its money
 * came and went back. */
#include "csv_cell.h"
#include "csv_guess.h"

#include <base/coded.h>
#include <formats/csv_look.h>

/* The first free column that mentions one of `words` and none of `unless`. NULL: none. */
static struct proposal *find(struct guess *g, const char *words, const char *unless,
                             guess_cell_cb fits)
{
    for (struct proposal *p = g->columns; p < g->columns + g->n_columns; p++) {
        if (proposal_is_free(p) && csv_cell_mentions(p->name.text, words) &&
            !csv_cell_mentions(p->name.text, unless) &&
            guess_fit(g, guess_place(g, p), fits) != FIT_BADLY)
            return p;
    }
    return NULL;
}

/* --- amounts --- */

static bool is_due(const struct proposal *p)
{
    return csv_cell_mentions(p->name.text, "应收|结算金额|amountdue|");
}

/* Where no row has the part, only its name speaks for a column. An order that was never paid need
 * not add up. */
static bool restates(const struct guess *g, const struct proposal *p, const struct proposal *amount,
                     const struct proposal *part, int sign)
{
    size_t cases = 0, proofs = 0, rows = 0, fits = 0;
    for (size_t r = 0; r < g->n_rows; r++) {
        const wide_t by = guess_number(g, r, part);
        const wide_t sum = guess_number(g, r, amount) + sign * (by < 0 ? -by : by);
        const bool is_fit = guess_is_about(guess_number(g, r, p), sum, 1);
        cases += by != 0;
        proofs += by != 0 && is_fit;
        rows += sum != 0;
        fits += sum != 0 && is_fit;
    }
    return fits > 0 && 10 * fits >= 9 * rows && (cases ? 10 * proofs >= 9 * cases : is_due(p));
}

bool guess_restate_amount(struct guess *g, const struct proposal *part, int sign)
{
    struct proposal *amount = guess_amount(g), *best = NULL;
    for (struct proposal *p = g->columns; amount && p < g->columns + g->n_columns; p++) {
        if (proposal_is_free(p) && p != part && (is_due(p) || csv_name_means(&p->name, "amount")) &&
            (!best || is_due(p) ||
             (!is_due(best) &&
              csv_name_rank(&p->name, "amount") > csv_name_rank(&best->name, "amount"))) &&
            restates(g, p, amount, part, sign))
            best = p;
    }
    if (!best)
        return false;
    best->column = amount->column;
    guess_skip(amount, NULL);
    amount->is_restated = true;
    return true;
}

/* Change is given on notes and coins. */
static bool is_tendered(const struct guess *g, const struct proposal *amount,
                        const struct proposal *change)
{
    size_t n = 0;
    for (size_t r = 0; amount && r < g->n_rows; r++) {
        const wide_t back = guess_number(g, r, change), given = guess_number(g, r, amount);
        if (back > 0 && (given <= back || given % DECIMAL_ONE != 0))
            return false;
        n += back > 0 && given % ((wide_t)10 * DECIMAL_ONE) == 0;
    }
    return n > 0 && csv_cell_mentions(amount->name.text, "实收|收款|tender|");
}

static bool has_equal(struct guess *g, const struct proposal *amount)
{
    for (const struct proposal *p = g->columns; p < g->columns + g->n_columns; p++) {
        if (p != amount && is_due(p) && restates(g, p, amount, NULL, 0))
            return true;
    }
    return false;
}

/* Beside a second price, or in each row of an order, the discount may be in the price already, or
 * be the whole order's. Then the check asks. */
static void take_discount(struct guess *g)
{
    static const char WORDS[] = "discountamount|优惠金额|优惠额|折扣金额|折扣额|折让|让利|";
    const struct proposal *price = guess_with_role(g, COLUMN_LINE, "price");
    const struct proposal *qty = guess_with_role(g, COLUMN_LINE, "qty");
    struct proposal *p = find(g, WORDS, "order|订单|整单|率|后|", guess_is_number);
    if (!p || !price || guess_amount(g) || find(g, "price|价|", "", guess_is_number) ||
        (csv_look_name(g->head->cells[guess_place(g, price)]) & CSV_NAME_ACTUAL) ||
        !schema_field_by_name(schema_event_by_id(g->schema, g->event->lines),
                              bytes_of_str("amount")))
        return;
    size_t own = 0, repeated = 0;
    for (size_t first = 0, end; first < g->n_rows; first = end) {
        end = guess_order_end(g, first);
        for (size_t r = first; r < end; r++) {
            const wide_t off = guess_number(g, r, p), worth = guess_worth(g, r, price, qty);
            if ((off < 0 ? -off : off) > (worth < 0 ? -worth : worth))
                return;
            if (r > first && off != 0)
                ++*(off == guess_number(g, first, p) ? &repeated : &own);
        }
    }
    if (repeated <= own)
        p->column.role = COLUMN_LINE_DISCOUNT;
}

void guess_paid(struct guess *g)
{
    const struct proposal *change =
        find(g, "找零|找赎|changegiven|changedue|", "", guess_is_number);
    const struct proposal *balance =
        find(g, "余额支付|储值支付|储值卡支付|礼品卡支付|", "", guess_is_number);
    if (change && !guess_restate_amount(g, change, -1) && is_tendered(g, guess_amount(g), change) &&
        !has_equal(g, guess_amount(g)))
        g->problem = CODED(amount_has_change,
                           "the amount seems to be the cash that was handed over, before the "
                           "change; export the amount due too, or write the mapping yourself");
    if (balance)
        (void)guess_restate_amount(g, balance, 1);
    take_discount(g);
}

/* --- times --- */

/* A refund counts from its end, and not from the request. */
static struct proposal *find_refund_time(struct guess *g, bool is_of_list)
{
    for (struct proposal *p = g->columns; p < g->columns + g->n_columns; p++) {
        const char *name = p->name.text;
        if (proposal_is_free(p) && csv_cell_mentions(name, "时间|日期|time|date|") &&
            csv_cell_mentions(name, "完结|完成|成功|结束|到账|complete|finish|") &&
            (csv_cell_mentions(name, "退|售后|维权|refund|") ||
             (is_of_list && !csv_cell_mentions(name, "订单|交易|支付|付款|order|pay|"))) &&
            guess_fit(g, guess_place(g, p), guess_is_time) != FIT_BADLY)
            return p;
    }
    struct proposal *p = guess_choose(g, "refund time", guess_is_time);
    return p && guess_fit(g, guess_place(g, p), guess_is_time) != FIT_BADLY ? p : NULL;
}

static bool reads_refunds(const struct guess *g)
{
    for (const struct proposal *p = g->columns; p < g->columns + g->n_columns; p++) {
        for (size_t k = 0; k < p->n_values; k++) {
            if (strcmp(p->values[k].to, column_role_name(COLUMN_REFUNDED)) == 0)
                return true;
        }
    }
    return g->is_of_refunds || guess_find_role(g, COLUMN_REFUNDED, NULL) ||
           guess_find_role(g, COLUMN_LINE_REFUNDED, NULL) ||
           guess_find_role(g, COLUMN_REFUND, NULL) || guess_find_role(g, COLUMN_REFUND_OF, NULL);
}

void guess_moments(struct guess *g)
{
    const struct proposal *time = guess_with_role(g, COLUMN_TIME, NULL);
    struct proposal *p = reads_refunds(g) ? find_refund_time(g, g->is_of_refunds) : NULL;
    if (p && !(time && csv_name_means(&time->name, "refund time") &&
               csv_name_means(&p->name, "refund time") &&
               csv_cell_mentions(p->name.text, "申请|创建|request|creat|")))
        p->column.role = time || !g->is_of_refunds ? COLUMN_REFUND_TIME : COLUMN_TIME;
    p = time && !g->is_of_refunds ? guess_choose(g, "paid", guess_is_time) : NULL;
    if (p && guess_fit(g, guess_place(g, p), guess_is_time) != FIT_BADLY)
        p->column.role = COLUMN_PAID_TIME;
}

#include <proto/shares.h>

#include <base/alloc.h>

#include <assert.h>
#include <stdlib.h>

#define CENT (DECIMAL_ONE / 100)

struct claim {
    wide_t remainder;
    decimal_t room; /* between its share and its amount */
    size_t line;
};

static int by_remainder(const void *x, const void *y)
{
    const struct claim *a = x, *b = y;
    if (a->remainder != b->remainder)
        return a->remainder > b->remainder ? -1 : 1;
    return (a->line > b->line) - (a->line < b->line);
}

/* Lowers amounts whose sum is `listed`, by the largest remainder method. */
static void lower_to(decimal_t goods, wide_t listed, decimal_t *amounts, size_t n)
{
    assert(goods >= 0 && goods < listed);
    struct claim *claims = zalloc_or_abort(n * sizeof *claims);
    decimal_t spare = goods;
    for (size_t i = 0; i < n; i++) {
        wide_t product = (wide_t)amounts[i] * goods;
        decimal_t share = (decimal_t)(product / listed) / CENT * CENT;
        claims[i] = (struct claim){product - share * listed, amounts[i] - share, i};
        amounts[i] = share;
        spare -= share;
    }
    qsort(claims, n, sizeof *claims, by_remainder);
    for (size_t i = 0; i < n && spare > 0; i++) {
        decimal_t more = spare < CENT ? spare : CENT;
        more = more < claims[i].room ? more : claims[i].room;
        amounts[claims[i].line] += more;
        spare -= more;
    }
    assert(spare == 0);
    free(claims);
}

static decimal_t positive_part(wide_t n)
{
    return n > 0 ? wide_bounded(n) : 0;
}

void shares_spread(struct record_values fields, uint32_t charges, const struct record_values *lines,
                   const decimal_t *weights, size_t n, decimal_t *out)
{
    name_id id = name_id_of(NAME_FIELD, bytes_of_str("amount"));
    const struct record_value *total = record_values_find(fields, id);
    for (size_t i = 0; i < n; i++) {
        const struct record_value *own = record_values_find(lines[i], id);
        out[i] = weights ? weights[i] : own && own->type == FIELD_NUMBER ? own->number : 0;
    }
    if (!total || total->type != FIELD_NUMBER)
        return;
    int sign = total->number < 0 ? -1 : 1; /* a till's return receipt mirrors a sale */
    decimal_t goods =
        positive_part(((wide_t)total->number - record_values_charges(fields, charges)) * sign);
    wide_t listed = 0;
    for (size_t i = 0; i < n; i++) {
        out[i] = positive_part((wide_t)out[i] * sign);
        listed += out[i];
    }
    if (goods < listed)
        lower_to(goods, listed, out, n);
    for (size_t i = 0; i < n; i++)
        out[i] *= sign;
}

/* The discount that went with the money that was paid back for a line. */
static decimal_t discount_of(const struct shares_refunded *r, const decimal_t *amounts, size_t i)
{
    wide_t discount = (wide_t)r->repaid[i] * (r->listed - r->goods) / r->goods;
    return discount < amounts[i] ? (decimal_t)discount : amounts[i];
}

/* A refund may name a line's price or what was paid for it. In the second case the line's amount
 * keeps the discount, so the lines exceed what the order's money buys. That excess is taken off. */
void shares_weigh(const struct shares_refunded *r, decimal_t *amounts, size_t n)
{
    assert(r->goods > 0 && r->goods < r->listed);
    wide_t left = 0, discounts = 0;
    for (size_t i = 0; i < n; i++) {
        left += amounts[i];
        discounts += discount_of(r, amounts, i);
    }
    decimal_t excess = positive_part(left - (wide_t)r->goods_left * r->listed / r->goods);
    for (size_t i = 0; i < n; i++) {
        decimal_t off = discount_of(r, amounts, i);
        off = excess < discounts ? (decimal_t)((wide_t)off * excess / discounts) : off;
        amounts[i] -= off;
        left -= off;
    }
    for (size_t i = 0; i < n; i++) { /* the shop has rounded the share that it paid back */
        if (r->repaid[i] > 0 && (wide_t)amounts[i] * r->goods / r->listed < CENT &&
            left - amounts[i] >= r->goods_left) {
            left -= amounts[i];
            amounts[i] = 0;
        }
    }
}

/* --- money that the lines' own amounts do not explain --- */

static const struct record_value *value_of(struct record_values v, const char *name,
                                           enum field_type type)
{
    const struct record_value *found =
        record_values_find(v, name_id_of(NAME_FIELD, bytes_of_str(name)));
    return found && found->type == type ? found : NULL;
}

static wide_t sum_of(const decimal_t *numbers, size_t n)
{
    wide_t sum = 0;
    for (size_t i = 0; i < n; i++)
        sum += numbers[i];
    return sum;
}

/* The money for goods that is in no share. It has the sign of the order's amount. */
static decimal_t open_of(const struct shares_order *s, const decimal_t *shares)
{
    const struct record_value *amount = value_of(s->fields, "amount", FIELD_NUMBER);
    if (!amount)
        return 0;
    const wide_t open = (wide_t)amount->number - record_values_charges(s->fields, s->charges) -
                        sum_of(shares, s->n_lines);
    return (open < 0) == (amount->number < 0) ? wide_bounded(open) : 0;
}

/* Adds all of `open` by `weights`, which are not negative, and which it changes. */
static void deal(const struct shares_order *s, decimal_t open, decimal_t *weights,
                 decimal_t *shares)
{
    const int sign = open < 0 ? -1 : 1;
    const wide_t all = sum_of(weights, s->n_lines);
    if (all == 0)
        return;
    const wide_t factor = (wide_t)open * sign / all + 1; /* shares_spread only lowers */
    for (size_t i = 0; i < s->n_lines; i++)
        weights[i] = wide_bounded(weights[i] * factor) * sign;
    struct record_value money = {
        .id = name_id_of(NAME_FIELD, bytes_of_str("amount")), .type = FIELD_NUMBER, .number = open};
    decimal_t *more = zalloc_or_abort(s->n_lines * sizeof *more);
    shares_spread((struct record_values){&money, 1}, 0, s->lines, weights, s->n_lines, more);
    for (size_t i = 0; i < s->n_lines; i++)
        shares[i] += more[i];
    free(more);
}

/* Else the gap is what the shop has kept of a returned line, such as a fee. */
static bool was_sold_above_its_lines(const struct shares_order *sold)
{
    decimal_t *shares = zalloc_or_abort((sold->n_lines + 1) * sizeof *shares);
    shares_spread(sold->fields, sold->charges, sold->lines, NULL, sold->n_lines, shares);
    const bool was = open_of(sold, shares) != 0;
    free(shares);
    return was;
}

/* A refund of pieces lowers all the money of a line, so the price is that of the sale. NULL: the
 * line has none. */
static const struct record_value *price_of(const struct shares_order *sold,
                                           struct record_values line)
{
    const struct record_value *sku = value_of(line, "sku", FIELD_ENUM);
    const struct record_value *price = value_of(line, "price", FIELD_NUMBER);
    for (size_t i = 0; sold && sku && price && i < sold->n_lines; i++) {
        const struct record_value *own = value_of(sold->lines[i], "sku", FIELD_ENUM);
        const struct record_value *was = value_of(sold->lines[i], "price", FIELD_NUMBER);
        if (own && was && bytes_equal(own->text, sku->text))
            return was;
    }
    return price;
}

static decimal_t size_of(wide_t n)
{
    return wide_bounded(n < 0 ? -n : n);
}

/* Weighs the lines without an amount by quantity and price. False: one has no price. */
static bool weigh_by_prices(const struct shares_order *s, const struct shares_order *sold,
                            decimal_t *weights)
{
    for (size_t i = 0; i < s->n_lines; i++) {
        if (weights[i] == 0)
            continue;
        const struct record_value *price = price_of(sold, s->lines[i]);
        const struct record_value *qty = value_of(s->lines[i], "qty", FIELD_NUMBER);
        if (!price)
            return false;
        weights[i] =
            size_of(qty ? (wide_t)price->number * qty->number / DECIMAL_ONE : price->number);
    }
    return true;
}

static void assign(const struct shares_order *s, const struct shares_order *sold, decimal_t open,
                   decimal_t *shares)
{
    size_t n_left = 0, n_bare = 0;
    for (size_t i = 0; i < s->n_lines; i++) {
        n_left += s->lines[i].n > 0;
        n_bare += shares_is_bare(s->lines[i]);
    }
    if (n_bare == 0 && sold && !was_sold_above_its_lines(sold))
        return;
    decimal_t *weights = zalloc_or_abort(s->n_lines * sizeof *weights);
    for (size_t i = 0; i < s->n_lines; i++)
        weights[i] = n_bare > 0    ? shares_is_bare(s->lines[i])
                     : n_left == 1 ? s->lines[i].n > 0
                                   : size_of(shares[i]);
    if (n_bare < 2 || weigh_by_prices(s, sold, weights))
        deal(s, open, weights, shares);
    free(weights);
}

bool shares_is_bare(struct record_values line)
{
    return line.n > 0 && !value_of(line, "amount", FIELD_NUMBER);
}

decimal_t shares_assign(const struct shares_order *o, const struct shares_order *sold,
                        decimal_t *shares)
{
    const struct record_value *amount = value_of(o->fields, "amount", FIELD_NUMBER);
    if (!amount || amount->number == sum_of(shares, o->n_lines))
        return 0;
    const decimal_t open = o->n_lines > 0 ? open_of(o, shares) : 0;
    if (open != 0)
        assign(o, sold, open, shares);
    return wide_bounded(amount->number - sum_of(shares, o->n_lines));
}

#include "assigning.h"

#include <base/arena_must.h>
#include <proto/shares.h>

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
static decimal_t open_of(const struct standing *s, uint32_t charges, const decimal_t *shares)
{
    const struct record_value *amount = value_of(s->fields, "amount", FIELD_NUMBER);
    if (!amount)
        return 0;
    const wide_t open = (wide_t)amount->number - record_values_charges(s->fields, charges) -
                        sum_of(shares, s->n_lines);
    return (open < 0) == (amount->number < 0) ? wide_bounded(open) : 0;
}

/* Adds all of `open` by `weights`, which are not negative, and which it changes. */
static void deal(const struct standing *s, decimal_t open, decimal_t *weights, decimal_t *shares,
                 struct arena *arena)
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
    decimal_t *more = arena_must(arena, s->n_lines * sizeof *more);
    shares_spread((struct record_values){&money, 1}, 0, s->lines, weights, s->n_lines, more);
    for (size_t i = 0; i < s->n_lines; i++)
        shares[i] += more[i];
}

/* The order before its refunds, in its own currency. */
static struct standing sold_of(const struct standing *s, struct arena *arena)
{
    struct standing sold = *s;
    if (s->n_refunds > 0)
        standing_read(&s->best->v, arena, &sold);
    return sold;
}

/* Else the gap is what the shop has kept of a returned line, such as a fee. */
static bool was_sold_above_its_lines(const struct standing *s, struct arena *arena)
{
    const struct standing sold = sold_of(s, arena);
    decimal_t *shares = arena_must(arena, (sold.n_lines + 1) * sizeof *shares);
    shares_spread(sold.fields, s->best->v.charges, sold.lines, NULL, sold.n_lines, shares);
    return open_of(&sold, s->best->v.charges, shares) != 0;
}

/* A refund of pieces lowers all the money of a line, so the price is that of the sale. NULL: the
 * line has none. */
static const struct record_value *price_of(const struct standing *sold, struct record_values line)
{
    const struct record_value *sku = value_of(line, "sku", FIELD_ENUM);
    const struct record_value *price = value_of(line, "price", FIELD_NUMBER);
    for (size_t i = 0; sold->n_refunds > 0 && sku && price && i < sold->n_lines; i++) {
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
static bool weigh_by_prices(const struct standing *s, decimal_t *weights, struct arena *arena)
{
    const struct standing sold = sold_of(s, arena);
    for (size_t i = 0; i < s->n_lines; i++) {
        if (weights[i] == 0)
            continue;
        const struct record_value *price = price_of(&sold, s->lines[i]);
        const struct record_value *qty = value_of(s->lines[i], "qty", FIELD_NUMBER);
        if (!price)
            return false;
        weights[i] =
            size_of(qty ? (wide_t)price->number * qty->number / DECIMAL_ONE : price->number);
    }
    return true;
}

static void assign(const struct standing *s, decimal_t open, decimal_t *shares, struct arena *arena)
{
    decimal_t *weights = arena_must(arena, s->n_lines * sizeof *weights);
    for (size_t i = 0; i < s->n_lines; i++)
        weights[i] = !value_of(s->lines[i], "amount", FIELD_NUMBER);
    const wide_t n_bare = sum_of(weights, s->n_lines);
    if (n_bare == 0 && s->n_refunds > 0 && !was_sold_above_its_lines(s, arena))
        return;
    for (size_t i = 0; n_bare == 0 && i < s->n_lines; i++)
        weights[i] = s->n_lines == 1 ? 1 : size_of(shares[i]);
    if (n_bare < 2 || weigh_by_prices(s, weights, arena))
        deal(s, open, weights, shares, arena);
}

decimal_t assigning_complete(const struct standing *s, uint32_t charges, decimal_t *shares,
                             struct arena *arena)
{
    const struct record_value *amount = value_of(s->fields, "amount", FIELD_NUMBER);
    if (!amount || amount->number == sum_of(shares, s->n_lines))
        return 0;
    const decimal_t open = s->n_lines > 0 ? open_of(s, charges, shares) : 0;
    if (open != 0)
        assign(s, open, shares, arena);
    return wide_bounded(amount->number - sum_of(shares, s->n_lines));
}

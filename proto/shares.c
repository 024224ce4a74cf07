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

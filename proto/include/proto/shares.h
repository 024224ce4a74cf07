/* Spreads what was paid for an order's goods over its lines (docs/reference/paid.md). No I/O.
 *
 * Stored points depend on the result, so it must never change. */
#ifndef PROTO_SHARES_H
#define PROTO_SHARES_H

#include <proto/records.h>

/* Sets a share for each of the `n` lines, between 0 and its `amount`. The shares add up to the
 * goods, unless the lines are worth less. `charges` is as in struct version. The shares go by
 * `weights`, or by the lines' amounts if that is NULL. */
void shares_spread(struct record_values fields, uint32_t charges, const struct record_values *lines,
                   const decimal_t *weights, size_t n, decimal_t *out);

struct shares_order {
    struct record_values fields;
    uint32_t charges;
    const struct record_values *lines; /* an empty one is gone */
    size_t n_lines;
};
/* Has the line no amount of its own? */
bool shares_is_bare(struct record_values line);
/* Gives the lines the money that their own amounts do not explain: it raises `shares`, which are
 * those of shares_spread. `sold` is the order before its refunds; NULL: it has none. Returns the
 * part of the order's amount that no line gets. */
decimal_t shares_assign(const struct shares_order *o, const struct shares_order *sold,
                        decimal_t *shares);

struct shares_refunded {
    decimal_t goods, listed; /* before refunds; 0 < goods < listed */
    decimal_t goods_left;
    const decimal_t *repaid; /* by line: the amounts that refunds have named and taken from it */
};
/* Turns the amounts that refunds have left of `n` lines, none negative, into their weights. */
void shares_weigh(const struct shares_refunded *r, decimal_t *amounts, size_t n);

#endif

/* How refunds and exchanges change an order, its lines and its own points
 * (docs/reference/orders.md#refunds). No I/O. */
#ifndef PROFILES_REFUNDS_H
#define PROFILES_REFUNDS_H

#include "standing.h"

struct refunds_result {
    bool is_whole;     /* nothing is left */
    bool has_no_goods; /* it had some, and at most charges are left */
    /* The order's own lines, then those of each exchange. One that is gone is empty. They share
     * their values with the standing's lines. */
    const struct record_values *lines;
    size_t n_lines, n_own_lines;
    const decimal_t *weights; /* of `lines`, as in a standing */
    const wide_t *named;      /* by counter: the points that refunds have named; -1: none has */
};

/* A table's refund `total` includes the refunds that came by themselves, so this takes them out of
 * it. `s` has its best version and its refunds, and nothing has been applied. */
void refunds_settle_total(struct standing *s, struct arena *arena);
/* Changes `s`, whose money is in its own currency, and sets the amounts of its refunds. */
struct refunds_result refunds_apply(struct standing *s, struct arena *arena);
/* Takes the fields that came from the greatest line from the greatest that is left. This may
 * remove fields, so the version's `charges` no longer fit them. */
void refunds_derive_fields(struct standing *s);

#endif

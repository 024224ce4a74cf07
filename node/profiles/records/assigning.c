#include "assigning.h"

struct shares_order assigning_sold(const struct standing *s, struct arena *arena)
{
    struct standing sold = *s;
    standing_read(&s->best->v, arena, &sold);
    return (struct shares_order){sold.fields, s->best->v.charges, sold.lines, sold.n_lines};
}

decimal_t assigning_complete(const struct standing *s, uint32_t charges, decimal_t *shares,
                             struct arena *arena)
{
    const struct shares_order now = {s->fields, charges, s->lines, s->n_lines};
    const struct shares_order sold = s->n_refunds > 0 ? assigning_sold(s, arena) : now;
    return shares_assign(&now, s->n_refunds > 0 ? &sold : NULL, shares);
}

/* Adds up what the counted rows spend. The guess maps such a column by its name alone, and the
 * totals of money do not show it. */
#include "reconcile_internal.h"

#include <base/hash.h>
#include <formats/value.h>

/* Of one order in one column. */
struct spend {
    struct seen_entry seen;
    int64_t points;
};

void spends_open(struct reconcile *r, size_t memory)
{
    r->spends = (struct seen){.entry_size = sizeof(struct spend), .bytes_max = memory / 4};
}

static void add_points(struct evidence *c, int sign, int64_t points)
{
    c->spent += sign * (wide_t)points;
    c->spending += points > 0 ? (uint64_t)sign : 0;
}

static void replace_version(struct reconcile *r, struct evidence *c, const struct order *o,
                            int64_t points)
{
    struct spend *old = seen_find(&r->spends, hash64_seed(c->name, o->record));
    r->has_failed |= !old;
    if (!old)
        return;
    add_points(c, -1, old->points);
    old->seen.weight = 1;
    old->points = points;
}

void spends_add(struct reconcile *r, const struct order *o)
{
    if (!o->e || (o->outcome != RECONCILED_COUNTED && o->outcome != RECONCILED_CANCELLED))
        return;
    const struct oneid_event *e = &o->e->event;
    for (struct evidence *c = r->columns; c < r->end; c++) {
        if (role_of(c) != COLUMN_SPEND)
            continue;
        const struct oneid_value *v = oneid_find_value(e->spends, e->n_spends, c->column->target);
        const int64_t points = v && o->outcome == RECONCILED_COUNTED ? v->integer : 0;
        if (o->record && (r->has_changes || r->seq || column_map_find(r->map, COLUMN_UPDATED)))
            replace_version(r, c, o, points);
        add_points(c, 1, points);
    }
}

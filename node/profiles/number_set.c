#include "number_set.h"
#include "record.h"

#include <base/order.h>
#include <stdlib.h>

struct number_set number_set_new(struct arena *arena, size_t cap)
{
    return (struct number_set){.items = arena_must(arena, cap * sizeof(uint64_t))};
}

void number_set_seal(struct number_set *s)
{
    if (s->n > 1)
        qsort(s->items, s->n, sizeof *s->items, order_u64);
}

bool number_set_has(const struct number_set *s, uint64_t number)
{
    return bsearch(&number, s->items, s->n, sizeof *s->items, order_u64) != NULL;
}

#include "number_set.h"
#include "record.h"

#include <stdlib.h>

static int compare(const void *a, const void *b)
{
    const uint64_t *x = a, *y = b;
    return *x < *y ? -1 : *x > *y;
}

struct number_set number_set_new(struct arena *arena, size_t cap)
{
    return (struct number_set){.items = arena_must(arena, cap * sizeof(uint64_t))};
}

void number_set_seal(struct number_set *s)
{
    if (s->n > 1)
        qsort(s->items, s->n, sizeof *s->items, compare);
}

bool number_set_has(const struct number_set *s, uint64_t number)
{
    return bsearch(&number, s->items, s->n, sizeof *s->items, compare) != NULL;
}

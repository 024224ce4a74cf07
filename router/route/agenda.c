#include "agenda.h"

#include <stdlib.h>

bool agenda_init(struct agenda *a, size_t n)
{
    a->leaves = 1;
    while (a->leaves < n)
        a->leaves *= 2;
    a->tree = malloc(2 * a->leaves * sizeof *a->tree);
    for (size_t i = 0; a->tree && i < 2 * a->leaves; i++)
        a->tree[i] = AGENDA_NEVER;
    return a->tree != NULL;
}

void agenda_close(struct agenda *a)
{
    free(a->tree);
}

void agenda_set(struct agenda *a, size_t number, msec_t due_ms)
{
    for (size_t i = a->leaves + number; i > 0 && a->tree[i] != due_ms; i /= 2) {
        a->tree[i] = due_ms;
        due_ms = agenda_earlier(due_ms, a->tree[i ^ 1]);
    }
}

void agenda_postpone(struct agenda *a, size_t number, msec_t due_ms)
{
    if (a->tree[a->leaves + number] < due_ms)
        agenda_set(a, number, due_ms);
}

msec_t agenda_next_ms(const struct agenda *a)
{
    return a->tree[1];
}

bool agenda_find_due(const struct agenda *a, msec_t now, size_t *number)
{
    size_t i = 1;
    if (a->tree[i] > now)
        return false;
    while (i < a->leaves)
        i = 2 * i + (a->tree[2 * i] > now);
    *number = i - a->leaves;
    return true;
}

#include "timers.h"

#include <stdlib.h>

bool timers_init(struct timers *a, size_t n)
{
    a->leaves = 1;
    while (a->leaves < n)
        a->leaves *= 2;
    a->tree = malloc(2 * a->leaves * sizeof *a->tree);
    for (size_t i = 0; a->tree && i < 2 * a->leaves; i++)
        a->tree[i] = TIMERS_NEVER;
    return a->tree != NULL;
}

void timers_close(struct timers *a)
{
    free(a->tree);
}

void timers_set(struct timers *a, size_t number, msec_t due_ms)
{
    for (size_t i = a->leaves + number; i > 0 && a->tree[i] != due_ms; i /= 2) {
        a->tree[i] = due_ms;
        due_ms = min_i64(due_ms, a->tree[i ^ 1]);
    }
}

void timers_postpone(struct timers *a, size_t number, msec_t due_ms)
{
    if (a->tree[a->leaves + number] < due_ms)
        timers_set(a, number, due_ms);
}

msec_t timers_next_ms(const struct timers *a)
{
    return a->tree[1];
}

bool timers_find_due(const struct timers *a, msec_t now, size_t *number)
{
    size_t i = 1;
    if (a->tree[i] > now)
        return false;
    while (i < a->leaves)
        i = 2 * i + (a->tree[2 * i] > now);
    *number = i - a->leaves;
    return true;
}

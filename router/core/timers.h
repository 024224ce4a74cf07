/* One timer for each of n numbered things, in a tournament tree. A change takes O(log n) at worst,
 * and stops at the first level whose minimum stays. */
#ifndef ROUTE_TIMERS_H
#define ROUTE_TIMERS_H

#include <base/clock.h>
#include <base/order.h>

#include <stdbool.h>
#include <stddef.h>

#define TIMERS_NEVER INT64_MAX

struct timers {
    msec_t *tree;  /* tree[i] is the minimum of tree[2i] and tree[2i + 1] */
    size_t leaves; /* a power of two; timer k is tree[leaves + k] */
};

/* No timer is set. False: no memory. */
bool timers_init(struct timers *a, size_t n);
void timers_close(struct timers *a);
void timers_set(struct timers *a, size_t number, msec_t due_ms);
/* Sets the timer only if it is earlier. */
void timers_postpone(struct timers *a, size_t number, msec_t due_ms);
/* The earliest timer, or TIMERS_NEVER. */
msec_t timers_next_ms(const struct timers *a);
/* Gives the lowest number that is due. Its timer stays: the caller sets it again. */
bool timers_find_due(const struct timers *a, msec_t now, size_t *number);

#endif

/* One timer for each of n numbered things, in a tournament tree. A change takes O(log n) at worst,
 * and stops at the first level whose minimum stays. */
#ifndef ROUTE_AGENDA_H
#define ROUTE_AGENDA_H

#include <base/clock.h>

#include <stdbool.h>
#include <stddef.h>

#define AGENDA_NEVER INT64_MAX

struct agenda {
    msec_t *tree;  /* tree[i] is the minimum of tree[2i] and tree[2i + 1] */
    size_t leaves; /* a power of two; timer k is tree[leaves + k] */
};

/* No timer is set. False: no memory. */
bool agenda_init(struct agenda *a, size_t n);
void agenda_close(struct agenda *a);
void agenda_set(struct agenda *a, size_t number, msec_t due_ms);
/* Sets the timer only if it is earlier. */
void agenda_postpone(struct agenda *a, size_t number, msec_t due_ms);
/* The earliest timer, or AGENDA_NEVER. */
msec_t agenda_next_ms(const struct agenda *a);
/* Gives the lowest number that is due. Its timer stays: the caller sets it anew. */
bool agenda_find_due(const struct agenda *a, msec_t now, size_t *number);

static inline msec_t agenda_earlier(msec_t a, msec_t b)
{
    return a < b ? a : b;
}

#endif

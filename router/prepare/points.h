/* When the points in an event's `counters` begin and end (docs/reference/points.md). */
#ifndef PREPARE_POINTS_H
#define PREPARE_POINTS_H

#include "preparing.h"

#include <proto/points.h>

/* Sets r->last_day, for an event that has one. A day that concerns no counter is left out. One that
 * cannot be read refuses the event: its points would get another life, and could not be sent again.
 */
enum error_code points_read_last_day(struct preparing *r);

/* For an event with `paid` or `keeps`. */
enum error_code points_check_marks(const struct preparing *r);

/* An opening balance has waited in the system that it comes from. */
static inline uint32_t points_pending_days(const struct preparing *r, const struct schema_trait *t)
{
    return r->event->is_opening ? 0 : t->pending_days;
}

/* 0: by the counter's rule. */
static inline int32_t points_last_day(const struct preparing *r, const struct schema_trait *t)
{
    return t->expires.months ? r->last_day : 0;
}

static inline struct booking points_booking(const struct preparing *r, const struct schema_trait *t,
                                            int64_t amount, bool is_spend)
{
    return (struct booking){.counter = t->id,
                            .is_spend = is_spend && !r->event->is_paid,
                            .is_paid = is_spend && r->event->is_paid,
                            .amount = amount,
                            .pending_days = amount > 0 ? points_pending_days(r, t) : 0,
                            .last_day = amount > 0 ? points_last_day(r, t) : 0};
}

#endif

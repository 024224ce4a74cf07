/* The tickets of `once: order` (docs/internals/order-runs.md). A shard files one with each order
 * that is to get a run, and takes it with the run's first record, each in the same log entry. */
#ifndef PROFILES_TICKETS_H
#define PROFILES_TICKETS_H

#include "machine_internal.h"

struct applying;
struct records_plan;
struct ticket_news;

/* Has an automation `once: order`? The machine keeps the answer with its catalogue. */
bool tickets_are_used(const struct catalogue *c);
/* For an accepted event that is not filed yet; `plan` may be NULL. NULL: it changes no ticket. The
 * result lives in the scratch arena. */
const struct ticket_news *tickets_before_event(const struct applying *a,
                                               const struct records_plan *plan);
/* For a person who is saved after that event. Accepts NULL. */
void tickets_after_event(struct machine *m, one_id person, const struct ticket_news *news);

#endif

/* Traits and events that were emptied, and are filled again from the profiles, ordinal by ordinal.
 * Their changes are applied only for the ordinals that are done; the others get them with their
 * profile. Queries that read them are refused until all are done. */
#ifndef SEGMENT_INDEX_REFILL_H
#define SEGMENT_INDEX_REFILL_H

#include "core.h"

/* Empties what has another meaning in `next`, before the core switches to it. */
void refill_begin(struct core *c, const struct schema *next);
/* Empties all events. */
void refill_begin_events(struct core *c);
/* Flips `has_measures`, and empties what that changes. */
void refill_switch_measures(struct core *c);
/* Is it a change of a trait or event that is being refilled? */
bool refill_covers(const struct core *c, const struct index_op *op);
/* The next live or away member, which then counts as done. False: the refill has ended. */
bool refill_next(struct core *c, one_id *member);
/* ERR_BUSY if the trait or the event is being refilled. Both may be NULL. */
enum error_code refill_check(const struct core *c, const struct schema_trait *trait,
                             const struct schema_event *event, struct error *err);

#endif

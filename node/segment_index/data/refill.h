/* Traits and events that were emptied, and are filled again from the profiles, ordinal by ordinal.
 * Their changes are applied only for the ordinals that are done; the others get them with their
 * profile. Queries that read them are refused until all are done.
 *
 * An event that is upgrading stays in use, and takes all changes. The same walk adds its totals and
 * seconds, and replaces each member's rows by single events with the same sums. */
#ifndef SEGMENT_INDEX_REFILL_H
#define SEGMENT_INDEX_REFILL_H

#include "core.h"

/* Empties what has another meaning in `next`, before the core switches to it. */
void refill_begin(struct core *c, const struct schema *next);
/* Empties all events. */
void refill_begin_events(struct core *c);
/* Flips `has_measures`. Setting it begins to upgrade the events; clear it only in an empty core. */
void refill_switch_measures(struct core *c);
/* Flips `has_tables`, and empties the events whose rows then have another form: lines with carried
 * fields. */
void refill_switch_tables(struct core *c);
/* Flips `has_rests`, and empties the lines that have shares. */
void refill_switch_rests(struct core *c);
/* Is it a change of a trait or event that was emptied? */
bool refill_covers(const struct core *c, const struct index_op *op);
/* Is this part of a whole profile wanted? */
bool refill_wants(const struct core *c, const struct index_op *op);
/* Has `emit` pass the next `n` live or away members to core_refill. Ends if there are fewer. */
void refill_step(struct core *c, uint32_t n, index_member_cb emit, void *ctx);
/* ERR_BUSY if the trait or the event is being refilled. Both may be NULL. */
enum error_code refill_check(const struct core *c, const struct schema_trait *trait,
                             const struct schema_event *event, struct error *err);
/* For a reader of totals, seconds or single events: ERR_CONFLICT while the event is upgrading. */
enum error_code refill_check_upgraded(const struct event_index *e, struct error *err);

#endif

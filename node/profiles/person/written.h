/* When a person's data was written, as far as a rating must know it
 * (docs/internals/records.md#rating). Only under a schema with `rated`.
 *
 * A dated trait is one that a rated event inherits, or one of a given level. Each of its changes is
 * a FACT_WRITTEN beside the write itself, so it follows merges, unlinks and undos. A counter that
 * levels read has one such fact, for its last addition without a record. */
#ifndef PROFILES_WRITTEN_H
#define PROFILES_WRITTEN_H

#include "layers.h"
#include "machine_internal.h"

enum { WRITTEN_EVER = 1 }; /* a moment before all events */

/* The facts that date the event's own, in the scratch arena. `p` is from before the event. */
struct bytes written_of_event(struct machine *m, const struct command *c, const struct profile *p);
/* Dates the person's present values where the event, or a later merge, could hide them. They may be
 * older than `rated`. Call it before the event counts. True: it has written fragments. */
bool written_secure(struct machine *m, const struct command *c, struct profile *p);
/* Forgets the oldest changes of a trait that has too many. Call it after the event's fragment is
 * written. */
void written_trim(struct machine *m, struct profile *p);

/* Changes the facts of each fragment and layer, and the view. */
void written_edit_all(struct machine *m, struct profile *p, layers_change_cb edit, void *ctx);

/* The value that a dated trait had at that moment; FACT_NULL: none. It borrows. */
struct fact written_value(struct bytes view, const struct schema_trait *t, msec_t moment);
/* The time of the counter's last addition without a record. False: there was none under `rated`. */
bool written_last_addition(struct bytes view, name_id counter, msec_t *ts);

#endif

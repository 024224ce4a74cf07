/* Closed months. A version that would change one is late, and what it changes is booked at its
 * arrival (docs/internals/records.md#closed-months). */
#ifndef PROFILES_CLOSING_H
#define PROFILES_CLOSING_H

#include "machine_internal.h"
#include "order_entries.h"

/* Marks the only version of `sent` if it is late. `was` may be NULL. The buyer has been in the
 * cluster since `known_ms`. */
void closing_mark(struct machine *m, const struct command *c, msec_t known_ms,
                  const struct sheet *was, struct sheet *sent);
/* A record of a buyer who has been in the cluster since `known_ms` is filed. */
void closing_note_buyer(struct machine *m, msec_t known_ms);
/* Are the points of an event without a key late? */
bool closing_has_late_points(const struct machine *m, const struct command *c, msec_t known_ms);
/* The sheet without the versions that came late after `ms`; perhaps it has none. */
struct sheet closing_sheet_at(const struct sheet *s, msec_t ms, struct arena *arena);
/* The first late version that came after `ms`; NULL: none did. */
const struct version *closing_next_late(const struct sheet *s, msec_t ms);
/* The entries as they are booked, for the event `e` of entries. They live in `arena`. */
struct order_entries closing_entries(const struct schema_event *e, const struct standing *s,
                                     struct arena *arena);

#endif

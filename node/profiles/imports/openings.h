/* Tells whether a person has had an opening balance
 * (docs/reference/csv-repeats.md#opening-balances). */
#ifndef PROFILES_OPENINGS_H
#define PROFILES_OPENINGS_H

#include "effect.h"

/* Before rules 20, the id of a balance from a source in `own_message_ids` had that source and its
 * day as a scope. If the person has such an id, this returns a copy of `c` with its scope, in the
 * scratch arena. Else it returns `c`. */
const struct command *openings_as_first_sent(struct machine *m, const struct profile *p,
                                             const struct command *c);
/* After the event: is it an opening balance that has counted neither now nor before? */
bool openings_is_withheld(struct machine *m, const struct effect_event *e);

#endif

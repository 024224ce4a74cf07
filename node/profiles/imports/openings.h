/* The opening balances in an event's effect (docs/reference/balances.md). It is for a
 * person who has just taken the event, or has found it to be a duplicate. */
#ifndef PROFILES_OPENINGS_H
#define PROFILES_OPENINGS_H

#include "effect.h"

/* Is it an opening balance that has counted neither now nor before? */
bool openings_is_withheld(struct machine *m, const struct effect_event *e);

#endif

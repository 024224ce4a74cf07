/* Results of an event that its sender may not have meant (docs/reference/effects.md#warnings). */
#ifndef PROFILES_WARNINGS_H
#define PROFILES_WARNINGS_H

#include "effect.h"

#include <oneid/v1/client.pb-c.h>

/* For an event that has just counted. `before` and `after` are of its record; NULL: it has no key.
 * The result is in the scratch arena; NULL: there is no warning. */
Oneid__V1__EffectWarnings *warnings_of(struct machine *m, const struct effect_event *e,
                                       const struct standing *before, const struct standing *after);

#endif

/* A new profile is visible before its first event counts (apply_enrolment.c). */
#ifndef PROFILES_AWAITING_H
#define PROFILES_AWAITING_H

#include "machine_internal.h"

/* Has no event counted for it, beside marks and steps? It may then still turn out to be an erased
 * person. The view is loaded. */
bool profile_awaits_event(struct machine *m, struct profile *p);

#endif

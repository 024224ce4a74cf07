/* Gives a record's spend the lots that it would have taken if all points had arrived in the order
 * of their times (docs/internals/records.md#points). From RULES_ONE_MODEL. */
#ifndef PROFILES_RETAKE_H
#define PROFILES_RETAKE_H

#include "filing.h"

/* Points of the time `since` have joined the view, which is not stale. */
void retake_run(struct filing *f, struct profile *p, msec_t since);

#endif

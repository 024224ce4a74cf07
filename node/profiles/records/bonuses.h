/* The answers of a stamp to `if`, `once: year` and `pending_from: earned`, and their doubts. Only a
 * schema with a `loyalty_key` asks for them. */
#ifndef PROFILES_BONUSES_H
#define PROFILES_BONUSES_H

#include "records.h"

/* The new version's stamp from stamp_make with these answers, in the scratch arena. `view` is the
 * person's before the message, which brings `facts`. */
struct bytes bonuses_stamp(struct machine *m, struct records_plan *plan, const struct version *v,
                           struct bytes view, struct bytes facts);
/* Does the plan give its record a term that was decided by data from after the record? */
bool bonuses_are_late(const struct records_plan *plan);
/* Would `facts` have changed the answer to an `if` of a stored record, had they come in time? */
bool bonuses_missed_facts(struct machine *m, const struct command *c, const struct profile *p,
                          struct bytes facts);

#endif

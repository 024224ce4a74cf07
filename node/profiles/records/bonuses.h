/* The answers of a stamp to `if`, `once: year` and `pending_from: earned`, and their doubts. Only a
 * schema that `has_loyalty` asks for them. */
#ifndef PROFILES_BONUSES_H
#define PROFILES_BONUSES_H

#include "records.h"

/* The new version's stamp from stamp_make with these answers, in the scratch arena. `view` is the
 * person's before the message, which brings `facts`. */
struct bytes bonuses_stamp(struct machine *m, struct records_plan *plan, const struct version *v,
                           struct bytes view, struct bytes facts);
/* For a rule with `once`: does the stamp meet its birthday, without being barred? */
bool bonuses_may_have_once(struct bytes stamp, const struct schema_earn *rule);
/* Does the record get anything from such a rule? */
bool bonuses_has_once(struct machine *m, const struct sheet *sheet, const struct schema_earn *rule);
/* Has one of the event's rules this earn_rule_once? */
bool bonuses_is_once(const struct schema_event *e, uint32_t id);
/* Does the plan give its record a term that was decided by data from after the record? */
bool bonuses_are_late(const struct records_plan *plan);
/* Would `facts` have changed the answer to an `if` of a stored record, had they come in time? */
bool bonuses_missed_facts(struct machine *m, const struct command *c, const struct profile *p,
                          struct bytes facts);

#endif

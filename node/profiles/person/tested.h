/* The history of the traits and tags that a rule's `if` tests, and of a number that levels go by
 * (docs/internals/records.md#rating). Only under a schema with `rated`, and from RULES_ONE_MODEL.
 *
 * Each write has a copy in a FACT_WRITTEN beside it, so the history follows merges, unlinks and
 * undos. All results are in the scratch arena. */
#ifndef PROFILES_TESTED_H
#define PROFILES_TESTED_H

#include "machine_internal.h"

struct tested_writes {
    struct bytes facts; /* to add to the event's */
    bool is_since_ever; /* one of them is a first value that also holds for earlier times */
    bool has_written;   /* fragments have changed */
};
/* Call it before the event's `facts` count. `is_new`: the event has created the person. */
struct tested_writes tested_of_event(struct machine *m, const struct command *c, struct profile *p,
                                     struct bytes facts, bool is_new);
/* The facts that the rule's `if` reads, as they were at `ts`. False: the history begins later. */
bool tested_past(struct machine *m, const struct schema_earn *rule, struct bytes view, msec_t ts,
                 struct bytes *out);
/* Likewise for the value of one trait. */
bool tested_value(struct machine *m, const struct schema_trait *t, struct bytes view, msec_t moment,
                  struct fact *out);
/* Is this the name of such a history's facts? */
bool tested_is_history(const struct schema *s, name_id name);

#endif

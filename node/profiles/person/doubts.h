/* Finds the doubts (proto/doubt.h) about an event. All sets are empty before rules 20. */
#ifndef PROFILES_DOUBTS_H
#define PROFILES_DOUBTS_H

#include "effect.h"

/* Call it before `facts` are joined to the person's view. For a write by One-ID it adds to the
 * person's message ids, which the caller must save. */
uint32_t doubts_of_facts(struct machine *m, const struct command *c, struct profile *p,
                         struct bytes facts);
/* Has a write by One-ID put this value of the person's view in place of another? */
bool doubts_is_handed_over(struct machine *m, const struct profile *p, const struct fact *value);
/* Likewise before the join. The time from which `facts` change the person's level; 0: they do not,
 * or no order can depend on it. */
msec_t doubts_level_since(struct machine *m, const struct command *c, const struct profile *p,
                          struct bytes facts);
/* Has the version `v` another shop or day than the order `was`? */
bool doubts_is_other_sale(struct machine *m, const struct sheet *was, const struct version *v);
/* The same, if the command has a receipt. */
bool doubts_reuses_receipt(struct machine *m, const struct command *c, const struct sheet *was,
                           const struct version *v);
/* Of its record and its spends. It sets the points of `e`, and stores nothing. */
uint32_t doubts_of_event(struct machine *m, struct effect_event *e);

#endif

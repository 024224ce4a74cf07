/* The past of an identity that has a new owner, from rules 26. A barrier lies in the identity's
 * shard, but events meet the owner in hers. So the identity's fragment gets a FACT_PAST, which
 * follows merges and unlinks: `ts` is the barrier's `until`, or 0 without an erase; `number` is the
 * person from whom the number was freed or displaced, or 0. */
#ifndef PROFILES_PAST_H
#define PROFILES_PAST_H

#include "erase.h"

#include <proto/records.h>

/* For the only identity of a new profile, which has this barrier. */
void past_note(struct machine *m, const struct barrier *b, struct profile *p);
/* A fragment's facts without its past, which is no data of the person. */
struct bytes past_without(struct bytes facts);

/* Has the person one of the command's identities with a past? It may load her view. */
bool past_concerns(struct machine *m, struct profile *p, const struct command *c);

/* Both are for an APPLY that has not counted. True: `out` has its refusal. */

/* Before the event opens a profile for its first identity, which has this barrier. */
bool past_refuses_opening(struct machine *m, const struct barrier *b, const struct command *c,
                          struct reply *out);
/* Is it an erased person's event, or an undated yes for a number that somebody has given up? The
 * view is loaded, and `record` may be NULL. */
bool past_refuses(struct machine *m, const struct profile *p, const struct command *c,
                  const struct record_message *record, struct reply *out);

#endif

/* The points that lie inside an opening balance (docs/internals/records.md#opening-balances).
 *
 * Records and additions count as ever. The book's `inside` takes out again what they had given
 * or spent until the balance's time. It also repeats the openings for which it was made. */
#ifndef PROFILES_INSIDE_H
#define PROFILES_INSIDE_H

#include "filing.h"

/* Could the event, which has no key, change `inside`? `p` is from before the event. */
bool inside_is_due(struct machine *m, const struct profile *p, const struct command *c);
/* The facts that a dated balance brings beside its points, in the scratch arena: its time, and the
 * negation of the person's points whose time is unknown. `p` is from before the event. */
struct bytes inside_open(struct machine *m, const struct profile *p, const struct command *c,
                         bool is_spare);
/* Has the person an addition without a record that lies inside a balance? */
bool inside_has_additions(struct machine *m, const struct profile *p);

/* Has an order earned points before a balance came that has no time, and so does not include it? */
bool inside_is_missed(struct machine *m, const struct profile *p);

/* The stamp of a new refund or void of the sheet `was` (NULL: none). It tells when that happened,
 * if the version's own times do not. In the scratch arena. */
struct bytes inside_stamp(struct machine *m, const struct command *c, const struct sheet *was,
                          const struct sheet_version *v);

/* The points that a sheet's change adds to `inside`; either sheet may be NULL. `openings` are any
 * facts that have the person's. In the scratch arena. */
struct bytes inside_change(struct machine *m, struct bytes openings, const struct sheet *was,
                           const struct sheet *now);
/* The whole of it, from the fragments of `p` and the book, which may be NULL. `owners` is as for
 * filing_facts. In the scratch arena. */
struct bytes inside_of(struct machine *m, const struct profile *p, struct book *b,
                       const struct number_set *owners);
/* Makes the book's anew if `f->renews_inside`, or if the person's openings have changed. */
void inside_renew(struct filing *f, struct profile *p);

#endif

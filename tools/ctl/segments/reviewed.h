/* Drives a review (review/review.h), and makes the change that it is about. */
#ifndef CTL_REVIEWED_H
#define CTL_REVIEWED_H

#include "session.h"

#include <review/review.h>

/* Only gathers the figures, and complains if that fails. Returns the exit status. */
int reviewed_gather(struct session *s, struct review *r);
/* These print the outcome, and return the exit status. `r` has been started. */
int reviewed_run(struct session *s, const struct options *o, struct review *r);
/* `segment define`, `trait define` or `automation resume`, by the command line. */
int reviewed_change(struct session *s, const struct options *o, enum review_change_kind kind);
/* False: it has reported that both --leave-out and --let-in were given. */
bool reviewed_has_one_choice(const struct options *o);

#endif

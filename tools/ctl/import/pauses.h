/* Decides when a table's pipe has paused, and tells what that means
 * (docs/reference/files.md#pipes-and-standard-input). */
#ifndef CTL_PAUSES_H
#define CTL_PAUSES_H

#include "progress.h"

#include <importer/table.h>

/* Of one input. Zero it to start. */
struct pauses {
    msec_t due_ms; /* 0: no wait has begun since the last pause */
    bool has_told_obstacle, has_told_unseen_key, has_told_new_key;
};

/* Call it before a read that may block. False: a pause would release nothing. */
bool pauses_begin_wait(struct pauses *p, const struct table *t, struct progress *progress);
/* Shortens a timeout of poll, so that it ends with the pause. */
int pauses_bound_ms(const struct pauses *p, int timeout_ms);
/* True: the pause has come. */
bool pauses_take(struct pauses *p);
/* Prints each kind of note once. pauses_begin_wait does so too. */
void pauses_tell(struct pauses *p, const struct table *t, struct progress *progress);

#endif

/* An automation's `take_back`: a shard ends the runs that have lost their cause, and takes back
 * their gifts and those that a merge has doubled (docs/internals/automations.md). It only rewrites
 * stamps, so all of it can be reversed. */
#ifndef PROFILES_TAKE_BACK_H
#define PROFILES_TAKE_BACK_H

#include "records.h"

/* The causes of a person's runs, as they were before a change. It lives in the scratch arena. */
struct take_back_test;

/* These two take a person whose view is loaded, and return NULL if the change cannot concern a
 * gift. The plans are those of the event's record and of its grant, and each may be NULL. */
struct take_back_test *take_back_before_event(struct machine *m, const struct profile *p,
                                              const struct command *c,
                                              const struct records_plan *plan,
                                              const struct records_plan *grant);
/* For an unlink, or for the undo of `import`, which also tests automations without `take_back`. */
struct take_back_test *take_back_before_repair(struct machine *m, const struct profile *p,
                                               uint32_t import);
/* For a person who is saved after the change. `test` may be NULL. */
void take_back_after(struct machine *m, one_id person, const struct take_back_test *test);
/* The same for one side of an unlink, which the caller then emits and saves. */
void take_back_after_unlink(struct machine *m, struct profile *side,
                            const struct take_back_test *test);
/* For a side in the preview of an unlink: adds the numbers of steps whose gifts it would lose and
 * get back. Writes nothing. */
void take_back_foresee(struct machine *m, const struct profile *side,
                       const struct take_back_test *test, uint32_t *lost, uint32_t *regained);

/* In place of filing_close, after a merge, an unlink or an undo has filled the book. A merge has
 * set `f->losses` before, and frees it afterwards. */
void take_back_close(struct filing *f, struct profile *p);

#endif

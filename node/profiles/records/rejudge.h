/* The orders whose earning waits for a row of a table
 * (docs/internals/tables.md#points-and-coupons).
 *
 * A row names each person who may have such an order. REJUDGE lists their versions, takes the terms
 * that a router has made anew, and deletes the rows that are needless. */
#ifndef PROFILES_REJUDGE_H
#define PROFILES_REJUDGE_H

#include "machine_internal.h"
#include "sheet.h"

/* Has it a term that waits, and is it young enough for that? */
bool rejudge_is_due(const struct machine *m, const struct sheet *s);
void rejudge_note(struct machine *m, one_id person);
/* proto/rejudging.h has the contents of the command and of its reply. */
void rejudge_serve(struct machine *m, const struct command *c, struct arena *arena,
                   struct reply *out);

#endif

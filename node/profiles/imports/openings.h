/* A person's opening balances (docs/internals/records.md#opening-balances).
 *
 * From RULES_ONE_MODEL each has a FACT_WRITTEN of its counter beside its points, so its time
 * follows merges, unlinks and undos. All results are in the scratch arena. */
#ifndef PROFILES_OPENINGS_H
#define PROFILES_OPENINGS_H

#include "effect.h"

#include <proto/points.h>

struct opening {
    name_id counter;
    msec_t ts;
    int32_t day, last_day; /* `last_day` is that of its lot, or PENDING_NO_LOT */
};

/* Is it a balance that includes all earlier points? */
bool openings_is_dated(const struct machine *m, const struct command *c);
/* The facts that date such a command's balances. */
struct bytes openings_of_event(struct machine *m, const struct command *c);
/* Only the facts that date balances. */
struct bytes openings_in(struct machine *m, struct bytes facts);
/* Gives the earliest opening of each counter, and shortens `facts`. */
bool openings_next(const struct machine *m, struct bytes *facts, struct opening *out);
/* The counter's earliest. */
bool openings_find(struct bytes facts, name_id counter, struct opening *out);
/* Do the counter's points of that time lie inside a balance? */
bool openings_include(struct bytes facts, name_id counter, msec_t ts);
/* Is the ledger's entry an opening balance itself, with a time or without? */
bool openings_has_entry(struct bytes facts, name_id counter, const struct statement_entry *e);
/* The entry of a table's balance in the person's ledgers. */
bool openings_find_entry(struct machine *m, const struct profile *p, name_id counter,
                         struct statement_entry *out);
/* Has the person a balance of the counter, whatever its message id? For a dated command. */
bool openings_has_one(struct machine *m, const struct profile *p, name_id counter);
/* If the command repeats a stored balance that lacks a time, returns a copy that only gives it
 * that time. Else it returns `c`. */
const struct command *openings_as_date(struct machine *m, const struct profile *p,
                                       const struct command *c);

/* Before rules 20, the id of a balance from a source in `own_message_ids` had that source and its
 * day as a scope. If the person has such an id, this returns a copy of `c` with its scope, in the
 * scratch arena. Else it returns `c`. */
const struct command *openings_as_first_sent(struct machine *m, const struct profile *p,
                                             const struct command *c);
/* After the event: is it an opening balance that has counted neither now nor before? */
bool openings_is_withheld(struct machine *m, const struct effect_event *e);

#endif

/* What a shard tells a router about an order that may have moved (docs/internals/moves.md). */
#ifndef PROFILES_HOLDINGS_H
#define PROFILES_HOLDINGS_H

#include "machine_internal.h"

/* COMMAND_ORDER_READ; proto/moves.h has the contents. */
void holdings_read(struct machine *m, msec_t now_ms, const struct command *c, struct arena *arena,
                   struct reply *out);
/* After a command that has moved or removed an order: the place of the receipt that must follow.
 * The record is then fully fetched. -1: there is none. */
ptrdiff_t holdings_leaving_receipt(struct machine *m, struct profile *p, const struct command *c);
/* Is a database's message about a removed order, which it does not bring back? */
bool holdings_has_left(struct machine *m, const struct profile *p, const struct record_message *r);

#endif

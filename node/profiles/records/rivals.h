/* The patches that a shard refuses, because it cannot tell what their senders mean
 * (docs/internals/records.md#refusals). Each function returns the reason, or NULL. */
#ifndef PROFILES_RIVALS_H
#define PROFILES_RIVALS_H

#include "book.h"
#include "machine_internal.h"

/* A merge may bring two sales with one key together. The second then has the next hash, and so on.
 * This gives the sheet `s` of another book its hash in `b`. True: `was` is the same record. */
bool rivals_seat(struct book *b, struct sheet *s, struct sheet *was);
/* `was` is the first sheet with the key of the patch `sent`. Changes both to the sale that is
 * meant.
 */
const char *rivals_choose(struct book *b, struct sheet *sent, struct sheet *was);

/* For a new version `v`, which would make the sheet `now` of the sheet `was`. */
const char *rivals_refuse_new(struct machine *m, const struct sheet *was, const struct sheet *now,
                              const struct version *v);
/* Only a patch without a rank of its own may be an old message or a return to an old state. */
static inline bool rivals_may_return(const struct version *v)
{
    return v->is_patch &&
           !(v->flags & (VERSION_HAS_UPDATED | VERSION_IS_ORIGINAL | VERSION_IS_VOID));
}
/* For a version whose digest the sheet may have already. */
const char *rivals_refuse_copy(struct machine *m, const struct sheet *s, const struct version *v);

#endif

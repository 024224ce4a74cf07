/* Duplicates of what an open import has brought (docs/internals/undo.md). Such a copy must count
 * if the import is undone, so the person keeps it as a spare. */
#ifndef PROFILES_COPIES_H
#define PROFILES_COPIES_H

#include "machine_internal.h"

#include <proto/records.h>

/* The profile's view is loaded, and it holds ids[0]. `record` may be NULL. */

/* Is it an opening balance that must not count, whatever its message id? */
bool copies_is_withheld(struct machine *m, const struct profile *p, const struct command *c);
/* For a duplicate or a withheld balance: the open imports without which it would count. Empty: it
 * would count in no case. */
struct bytes copies_lenders(struct machine *m, struct profile *p, const struct command *c,
                            const struct record_message *record, bool is_spare);
/* The profile is LIVE; the caller saves it. Nothing without lenders. */
void copies_keep(struct machine *m, struct profile *p, const struct command *c,
                 struct bytes lenders);

/* A spare stays with the person when its identity is freed, and may still count there. So the
 * barrier gets its id, but under this hash: a spare must not be its own duplicate if the identity
 * returns. */
static inline uint64_t copies_spared_hash(uint64_t message)
{
    return message ^ UINT64_C(1) << 32;
}
/* Did an earlier owner of ids[0] keep the message as a spare? */
bool copies_is_spared(struct machine *m, const struct profile *p, const struct command *c,
                      uint64_t message);

#endif

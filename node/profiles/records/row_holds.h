/* A shard's row holds, their index by buyer, and their queue of expiry
 * (docs/internals/row-holds.md).
 *
 * Invariants: the index names exactly the holds that have cells of a buyer. Each hold stands in the
 * queue under its `queue_day`. */
#ifndef PROFILES_ROW_HOLDS_H
#define PROFILES_ROW_HOLDS_H

#include "machine_internal.h"

void row_holds_load(struct machine *m);
/* ROW_HOLDS. */
void row_holds_put(struct machine *m, const struct command *c, struct arena *arena,
                   struct reply *out);
/* Drops the cells of all orders that name the identity. It was the erased person's until
 * `until_ms`, so changes up to then leave no cells when they come again. 0: a BAR will say. */
void row_holds_forget(struct machine *m, uint64_t digest, msec_t until_ms);
/* Takes the value of another shard's 'E' row. */
void row_holds_adopt_erase(struct machine *m, uint64_t digest, struct bytes value);
/* One step, if one is due. */
void row_holds_expire(struct machine *m);

/* These take the key of a 'W' row. */
slot_id row_holds_slot_of(struct bytes key);
void row_holds_delete(struct machine *m, struct bytes key);
/* Stores the row of another shard. */
void row_holds_adopt(struct machine *m, struct bytes key, struct bytes value);
/* Describes a problem with the row; NULL: none. Adds the number of its index entries. */
const char *row_holds_finding(struct machine *m, struct bytes key, struct bytes value,
                              uint64_t *n_entries);

#endif

/* Tells the watches of the segment index why members change (docs/reference/watch.md). These write
 * no row, and do nothing before rules 9 or while no segment is watched. */
#ifndef PROFILES_CAUSES_H
#define PROFILES_CAUSES_H

#include "machine_internal.h"

/* Identities of `member` go to `other`, which is 0 after a free or an erase. */
void causes_give(struct machine *m, enum index_cause cause, one_id member, one_id other);
/* Both sides of a merge or an unlink inside the shard. */
void causes_move(struct machine *m, enum index_cause cause, one_id from, one_id to);
/* After emit_away at a FREEZE. */
void causes_freeze(struct machine *m, one_id loser);
/* At an ABSORB. `loser` has its One-ID, its installed fragments, and their join as its view; `book`
 * is that of its content. */
void causes_absorb(struct machine *m, one_id winner, struct profile *loser, struct bytes book);

#endif

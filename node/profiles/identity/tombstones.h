/* The list of a shard's tombstones, which tells a sweep those that are due. */
#ifndef PROFILES_TOMBSTONES_H
#define PROFILES_TOMBSTONES_H

#include <base/clock.h>
#include <cluster/slot.h>

struct machine;

/* Oldest and newest; 0: empty. */
struct tombstone_queue {
    one_id first, last;
};

struct tombstones {
    struct tombstone_queue queues[2]; /* by born_merging, which decides how long they stay */
    msec_t due;                       /* none may go before this; not stored */
};

void tombstones_load(struct machine *m);
void tombstones_add(struct machine *m, one_id p, bool born_merging);
void tombstones_remove(struct machine *m, one_id p);
/* After the rules have changed from `was`. */
void tombstones_adopt_rules(struct machine *m, uint32_t was);
/* Lists at most `limit` that may be dropped at `now`, and returns their number. */
size_t tombstones_list_due(struct machine *m, msec_t now, size_t limit, one_id *out);

/* When a tombstone may be dropped; INT64_MAX: never. */
msec_t tombstone_due(struct machine *m, one_id p);

/* For CHECK: do the tombstone's neighbours lead to it? Do the queues end at tombstones? */
bool tombstone_is_linked(struct machine *m, one_id p);
bool tombstones_have_ends(struct machine *m);

#endif

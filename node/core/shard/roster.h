/* Picks a leader's next configuration change, so that its group converges to the map. Pure
 * functions. */
#ifndef SHARD_ROSTER_H
#define SHARD_ROSTER_H

#include <core/membership/members.h>
#include <raft/replica.h>

struct roster_change {
    uint64_t id;
    enum replica_member_role role;
};

/* Where the map wants a replica. */
struct roster_place {
    node_id node;
    uint32_t since;
    folder_id folder; /* the newest that was heard of; 0: none since this node began */
};

struct roster {
    const struct replica_member *have; /* the current configuration */
    const bool *is_there;              /* for each: is it known to be alive? */
    size_t n_have;
    const uint64_t *want; /* the replicas that should vote (membership/members.h: the id says node
                             and folder) */
    size_t n_want;
    bool is_complete; /* all wanted replicas are known; otherwise `want` has the known ones */
    uint64_t self;    /* leads */
};

/* Sets r->want, which has room for n, and r->is_complete; r->have must be set. For a node that was
 * not heard from, its current replica is wanted. */
void roster_want(struct roster *r, const struct roster_place *places, size_t n, uint64_t *want);
/* Picks one change, in this order: remove the replica of a lost folder, which only makes majorities
 * harder; add a missing replica as a standby; promote it; remove an unwanted replica.
 *
 * An unwanted replica stays until the wanted ones are complete and a majority of them is alive. No
 * replica leaves unless a majority of the remaining voters is alive. While some wanted replicas are
 * unknown, the known ones are added, and only lost folders are removed.
 *
 * False: the group matches the map, no change is possible now, or only `self` is unwanted, which
 * cannot remove itself. */
bool roster_next(const struct roster *r, struct roster_change *out);
/* True: a replica is unwanted, or has the wrong role. */
bool roster_has_others(const struct roster *r);

#endif

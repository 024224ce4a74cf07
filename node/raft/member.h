/* Changes the group's configuration, one replica at a time (Ongaro 2014, section 4.1). */
#ifndef RAFT_MEMBER_H
#define RAFT_MEMBER_H

#include <raft/replica.h>

struct replica;

/* Starts a change; see replica_change. */
enum error_code member_change(struct replica *r, uint64_t id, enum replica_member_role role);
/* See replica_barrier; the replica leads. */
enum error_code member_barrier(struct replica *r);
/* Ends a promotion that has caught up or was abandoned. True: it stepped the engine. */
bool member_advance(struct replica *r);
bool member_is_there(const struct replica *r, uint64_t id);
bool member_is_changing(const struct replica *r);

#endif

/* Keeps log entries for followers that are fetching a state. Otherwise a checkpoint could trim the
 * entries after that state, and a large state would always be outdated on arrival.
 *
 * A record begins when the leader sends a snapshot. It ends when the normal trim leaves the
 * follower enough entries, the follower leaves the group or lags beyond the limits, or leadership
 * ends. Every replica keeps the entries of replica_keep_from within the same limits. */
#ifndef RAFT_JOINING_H
#define RAFT_JOINING_H

#include "message.h"

#include <raft/replica.h>

#include <stddef.h>
#include <stdint.h>

enum { JOININGS_MAX = 16, JOINING_ENTRIES_MAX = 2 << 20 };

struct joinings {
    struct joining {
        uint64_t id;
        struct replica_snapshot first; /* that was sent to it; conf is owned */
    } list[JOININGS_MAX];
    size_t n;
    uint64_t term; /* the leader's term when it was sent */
};

struct replica;

/* For a message with the present snapshot. A follower that still lacks its first one gets that
 * again: if it has restarted meanwhile, the copy that was made for it still fits. */
void joining_offer(struct replica *r, struct message *m);
void joining_close(struct joinings *j);
/* Strips the entries from an append that the follower cannot take yet. They would pile up in its
 * queue, one message per heartbeat, during the whole install. */
void joining_cut(struct replica *r, struct raft_append_entries *a, uint64_t id);
/* The index up to which the log may be trimmed; at most `upto`. */
uint64_t joining_trim(struct replica *r, uint64_t upto);
/* The same, for any trim, as far as replica_keep_for_child allows. */
uint64_t joining_unpinned(const struct replica *r, uint64_t upto);

#endif

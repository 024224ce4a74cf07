/* The other replicas' files, for CHECK at a leader: damage at a follower should be found before
 * that follower leads.
 *
 * Each time that a router asks the leader, the leader asks its followers, as a router would ask for
 * a stale read. An answer counts for all checks that began before the one it was asked for. */
#ifndef SHARD_CHECK_PEERS_H
#define SHARD_CHECK_PEERS_H

#include "lead.h"

/* The leader's estimate of a check's start varies by up to this much between its requests. */
enum { CHECK_MARGIN_MS = 200 };
enum { CHECK_STALL_MS = 30000 };

/* Zero it, and set `group`. Times are monotonic. */
struct check_peers {
    struct group *group;
    struct check_peer {
        node_id node; /* 0: none */
        msec_t asked_ms, heard_ms;
        msec_t worked_ms; /* when asking began, or it had done more work; 0: it has answered */
        uint64_t steps;   /* its node's work on checks by then */
        msec_t since_ms;  /* `found` counts for checks that began before */
        struct buf found; /* an encoded reply */
    } list[CLUSTER_REPLICAS_MAX + 1];
};

/* True: all followers that answer have read their files since then, and their findings were added.
 * Else they are asked. A voter that does no work for CHECK_STALL_MS becomes a finding. */
bool check_peers_collect(struct check_peers *k, msec_t since, struct arena *arena,
                         struct reply *out);
void check_peers_answered(struct check_peers *k, const struct mail *reply);
void check_peers_forget(struct check_peers *k);
/* Answers RESYNC: the replica that it names gives up its state. */
void check_peers_resync(struct lead *l, const struct command *c, struct reply *out);

#endif

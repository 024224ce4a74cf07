/* Protects a group from a replica whose disk went back to a snapshot (docs/internals/raft.md, "A
 * replica that went back"). Each replica remembers how far the others had come. One that starts
 * asks all voters, and votes as if its own log were the best of theirs.
 *
 * It only withholds votes, drops messages, lowers a match index and stops a replica, and Raft is
 * safe under each of these. All but WITNESS_RETIRED is in memory. */
#ifndef RAFT_WITNESS_H
#define RAFT_WITNESS_H

#include "message.h"

#include <raft/replica.h>

enum {
    WITNESS_PEERS_MAX = 32,
    WITNESS_SILENT_TIMEOUTS = 3, /* election timeouts that a start waits for all answers */
    WITNESS_DOUBT_TIMEOUTS = 10  /* ... and that their logs count, unless a loss is proven */
};

/* In place of the vote: the only voter of its log has learned that the group went on without it. */
#define WITNESS_RETIRED UINT64_MAX

struct witness_peer {
    uint64_t id;
    uint64_t term, kept; /* its disk has had this term, and the committed entries up to `kept` */
    bool has_answered;   /* the current question */
    bool has_testified;  /* at any time */
    uint64_t rejects_in; /* the term in which it rejects what it has acknowledged; 0: it does not */
    msec_t rejects_ms;   /* since when */
};

struct witness {
    bool is_on; /* replica_use_witnesses */
    size_t n;
    struct witness_peer peers[WITNESS_PEERS_MAX];
    uint64_t least_term, least_index; /* a log that ends below either lacks a committed entry */
    uint64_t told_in, told_commit;    /* the highest commit index from the leader of that term */

    /* The question. */
    bool is_asking;
    bool is_silent;          /* it takes only questions and answers, and starts no election */
    msec_t began_ms, ask_ms; /* the first names the question; the second is the next repeat */
    uint64_t spent_term;     /* it may have voted in the terms up to this one */
    uint64_t best_term, best_index; /* the end of the best log among the answers */
    struct replica_loss loss;
};

/* Takes every message first. True: it is dealt with. */
bool witness_receive(struct replica *r, uint64_t from, const struct message *m);
/* False: this replica must refuse, whatever its own log says. */
bool witness_allows_vote(const struct replica *r, const struct raft_request_vote *v);
/* At the leader: `from` rejects entries that it has acknowledged. */
void witness_hear_rejection(struct replica *r, uint64_t from);
/* The commit index for an append: never beyond the leader's own disk, so that it proves a loss. */
uint64_t witness_commit_to_tell(const struct replica *r, uint64_t commit);
/* Before an append. True: it must not leave yet, and a question has left instead. */
bool witness_asks_first(struct replica *r, uint64_t to);
/* True: the replica must do nothing more. It dies as soon as that is durable. */
bool witness_is_retired(struct replica *r);
/* After each event. */
void witness_advance(struct replica *r);
/* The time of the next tick, if the engine wants its own at `engine_ms`. */
msec_t witness_next_timeout(const struct replica *r, msec_t engine_ms);

#endif

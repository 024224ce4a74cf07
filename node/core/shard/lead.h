/* A leader's decisions about its group: configuration changes and leadership transfers
 * (docs/internals/raft.md). */
#ifndef SHARD_LEAD_H
#define SHARD_LEAD_H

#include "group.h"

/* Zero it, and set `group`. Times are monotonic. */
struct lead {
    struct group *group;
    /* The shard mirrors an attempt at a split that is not the map's. If that was void, the map's
     * replicas of this number are another group's. */
    bool is_of_past_split;
    bool holds_joiners; /* see checkpoint_holds_joiners */
    uint64_t term;      /* that `successor` and `has_tried` are of */
    uint64_t successor; /* the target of the transfer; 0: none */
    bool is_asked;      /* replica_transfer was called */
    unsigned n_tries;   /* in all terms */
    bool has_tried;     /* to transfer leadership before the node stops */
    msec_t hand_until;  /* the transfer's deadline */
    msec_t hand_again;  /* not before then, unless there is trouble */
    msec_t stuck_again; /* the same for a log that is stuck, or lags */
    msec_t look_again;  /* at the configuration and leadership */
    struct {
        uint64_t index;   /* replicas that store this entry count as alive; 0: none was appended */
        uint64_t changed; /* of the shard in the map at that time */
    } roll_call;
    struct {
        uint64_t changed; /* of the shard in the map */
        uint64_t index;   /* the joiners' logs begin no later */
        msec_t until;
    } archiving;
    struct {
        msec_t read_until; /* a client's next request for a page is expected before then */
        msec_t wait_until; /* then the map's choice takes over anyway; 0: no transfer has waited */
    } listings;
};

void lead_step(struct lead *l);
/* Answers the command LEAD. */
void lead_transfer(struct lead *l, node_id to, struct reply *out);
/* Notes whether the query reads a listing. False: it would begin a listing during a transfer, so it
 * must wait for the next leader. */
bool lead_admit_query(struct lead *l, const struct envelope *e);
/* True: nothing may be submitted. */
bool lead_is_transferring(const struct lead *l);

#endif

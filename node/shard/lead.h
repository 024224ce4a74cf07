/* A leader's decisions about its group: which members it has, and when another one shall lead
 * (docs/raft.md). */
#ifndef SHARD_LEAD_H
#define SHARD_LEAD_H

#include "group.h"

/* Zero it, and set `group`. Times are monotonic. */
struct lead {
    struct group *group;
    uint64_t term;      /* that `heir` and `has_tried` are of */
    uint64_t heir;      /* the replica that it hands over to; 0: none */
    bool is_asked;      /* the replica was told to hand over */
    unsigned n_tries;   /* in all terms */
    bool has_tried;     /* to hand over before the node stops */
    msec_t hand_until;  /* then the hand-over has failed */
    msec_t hand_again;  /* not before then, unless there is trouble */
    msec_t stuck_again; /* the same for a log that is stuck */
    msec_t look_again;  /* at members and leadership */
    struct {
        uint64_t index;   /* members that store this entry count as alive; 0: none was appended */
        uint64_t changed; /* of the shard in the map at that time */
    } roll_call;
};

void lead_step(struct lead *l);
/* Answers the command LEAD. */
void lead_transfer(struct lead *l, node_id to, struct reply *out);
/* True: nothing may be submitted. */
bool lead_is_handing_over(const struct lead *l);

#endif

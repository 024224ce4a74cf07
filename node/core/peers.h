/* The other nodes: links and hellos. By hellos a node founds or joins the cluster
 * (membership/members.h), agrees on the time (membership/clocks.h), and hears of newer maps and
 * settled shards. Hellos also spread the rules that a folder has recorded.
 */
#ifndef CORE_PEERS_H
#define CORE_PEERS_H

#include <core/membership/clocks.h>
#include <core/turn/turn.h>

/* Times are monotonic, but for `wall_ms`. */
struct peers {
    struct turn *turn;
    msec_t wall_ms;         /* of this turn; the owner sets it */
    msec_t hello_ms;        /* the next hello */
    msec_t complain_ms;     /* the next line about nodes that a new cluster waits for */
    uint64_t epoch;         /* of the map that the others were told of */
    uint64_t ended_split;   /* likewise */
    uint64_t newest_epoch;  /* that a hello has named */
    msec_t started_ms;      /* of the first step */
    unsigned n_saving;      /* SAVE_MEMBERS that have not come back */
    bool is_forming;        /* until the step after the node has founded or joined */
    struct mails recording; /* RECORD_RULES that wait for those */
    struct members members;
    uint64_t links[CLUSTER_NODES_MAX];    /* as members.list: a hash of the endpoint; 0: no link */
    msec_t folder_ms[CLUSTER_NODES_MAX];  /* likewise: when its folder was first heard */
    msec_t foreign_ms[CLUSTER_NODES_MAX]; /* likewise, 0 for all others: the next complaint */
    struct clocks clocks;
};

void peers_init(struct peers *p, struct turn *t, const struct members *members);
/* A HELLO, which it answers, or a HELLO_REPLY. */
void peers_hear(struct peers *p, const struct mail *m);
/* Do the node's Raft messages count? Before the switch to RULES_SERVED only its hello shows that it
 * runs no release that is too old. */
bool peers_admit(struct peers *p, node_id node);
/* Fills `why` for a process that lacks RULES_SERVED, and logs it if `*next_ms` has come. */
void peers_refuse_release(struct turn *t, const char *who, msec_t *next_ms, struct error *why);
/* Takes a RECORD_RULES, and has it answered with the node's status once the record is durable. */
void peers_record_rules(struct peers *p, struct mail *request);
void peers_saved(struct peers *p, const struct mail *save);
void peers_close(struct peers *p);
/* Returns when the next step is due. */
msec_t peers_step(struct peers *p);
/* True: the node has founded or joined, durably. */
bool peers_are_formed(const struct peers *p);

#endif

/* Keeps the node's copy of the look-up tables up to date, in loop 0 (docs/internals/tables.md).
 *
 * It takes changes from the node's own replica of shard 0, or from a node whose hellos announce
 * more, one page at a time. It also serves the other nodes. */
#ifndef CORE_FOLLOWER_H
#define CORE_FOLLOWER_H

#include "loop.h"
#include "peers.h"

/* Zero it, and set the first two. Times are monotonic. */
struct follower {
    struct loop *loop;
    struct peers *peers;
    bool is_working; /* its job has not come back */
    node_id asked;   /* its page has not come; 0: none is awaited */
    msec_t asked_ms;
    node_id shunned;  /* the last one that failed; others are asked first */
    msec_t again_ms;  /* no page is fetched before then */
    msec_t tidy_ms;   /* the next look at versions that nobody needs */
    msec_t forget_ms; /* the file is not rewritten before then */
    msec_t complain_ms;
};

/* Takes a MESSAGE_TABLES of a proven node, which is charged to its queue. */
void follower_serve(struct follower *f, struct mail *request);
/* Takes a MESSAGE_TABLES_REPLY. */
void follower_hear(struct follower *f, struct mail *reply);
/* Takes a TABLES job that has come back. */
void follower_done(struct follower *f, struct mail *job);
/* Before peers_step. Sets turn.due. */
void follower_step(struct follower *f);

#endif

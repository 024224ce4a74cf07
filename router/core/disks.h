/* Names full disks to clients. A node with a full disk refuses or delays writes, and the router
 * repeats them until their deadline. So the client would only hear of a timeout. */
#ifndef ROUTE_DISKS_H
#define ROUTE_DISKS_H

#include "nodes.h"

/* The texts that disks_explain puts into a response. */
struct disks_words {
    char text[240], audit[160];
    struct bytes notes[2];
};

/* Takes note of any message of the node. */
void disks_hear(struct linked_node *node, const struct envelope *e, struct turn *t);
/* Names a full disk in the text of a timeout, and in notes on PING and NODES, which are the health
 * checks. Changes no code. `resp` then borrows `words`. */
void disks_explain(const struct nodes *ns, enum request_type type, struct response *resp,
                   struct disks_words *words);

#endif

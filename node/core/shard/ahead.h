/* While the node's state is cold, a request goes to workers first, which read its rows from the
 * disk. So the loop does not wait for the disk. Reads go on as they come back; writes keep their
 * order. */
#ifndef SHARD_AHEAD_H
#define SHARD_AHEAD_H

#include "group.h"

/* Zero it, and set `group`. */
struct ahead {
    struct group *group;
    uint64_t sent, released; /* writes, which are numbered from 1 */
    size_t n;                /* requests that it holds, or that workers do */
    struct mails back;       /* by `number`, which is 0 for reads */
};

/* True: it has taken the request. */
bool ahead_takes(struct ahead *a, struct mail *request);
/* Takes a READ_AHEAD that came back. */
void ahead_done(struct ahead *a, struct mail *job);
/* The next request that may go on; NULL: none. */
struct mail *ahead_next(struct ahead *a);

#endif

/* Asks all routers at once for their status and map, again and again, and never blocks. */
#ifndef CTL_LOOKS_H
#define CTL_LOOKS_H

#include "session.h"

#include <health/cluster_status.h>

#include <poll.h>

struct looks {
    struct cluster_config *config; /* NULL: --router was given */
    struct look_router {
        const char *endpoint;
        struct session session;
        struct look_question {
            struct looks *all;
            struct router_state *state;
            enum router_result slot;
        } questions[2];
    } routers[CLUSTER_ROUTERS_MAX];
    size_t n_routers, n_open;
    struct cluster_status *next;         /* the look under way; NULL: none */
    struct cluster_status *now, *before; /* the last two; NULL: not taken yet */
};

/* Takes a zeroed `l`, which must be closed after a failure, too. Reports the problem, and returns
 * the exit status. */
int looks_open(struct looks *l, const struct options *o);
void looks_close(struct looks *l);

void looks_begin(struct looks *l);
/* Fills `n_routers` entries, and lowers the timeout to what the clients need. */
void looks_watch(struct looks *l, struct pollfd *fds, int *timeout_ms);
/* Call it after each wait. True: a look has ended, and has become `now`. */
bool looks_run(struct looks *l);

#endif

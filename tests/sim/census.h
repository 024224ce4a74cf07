/* Looks at the machines of a restore with the eyes of the model: their own shadow, its invariants,
 * and how often each message counts. */
#ifndef SIM_CENSUS_H
#define SIM_CENSUS_H

#include "sim.h"

#include <offline/offline.h>

struct census {
    struct world *world; /* the run's; failures go there */
    struct world view;   /* its plan and identities, with the shadow of the last census_take */
    uint32_t counted[MESSAGES_MAX];
    size_t n_open; /* merges, frees and erases */
};

struct census *census_open(struct world *w);
void census_close(struct census *c);
/* Checks the invariants that the model has after every command. `what` begins a failure's text. */
void census_take(struct census *c, struct offline *o, const char *what);
/* Has the message a tally? */
bool census_can_count(const struct message *m);

#endif

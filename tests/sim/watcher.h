/* In the seeds with splits, a client follows a segment through the real routers and the replicas'
 * journals. Enters and exits alternate for each member, and no step of a split causes one (S5). */
#ifndef SIM_WATCHER_H
#define SIM_WATCHER_H

#include "sim.h"

/* These four do nothing without plan.reshapes. */
void watcher_open(struct world *w);
void watcher_close(struct world *w);
void watcher_pause(struct world *w);
/* Ends the pause; call it at rest. True: it has read everything, and is silent from then on. */
bool watcher_has_caught_up(struct world *w);

void watcher_ask(struct world *w, uint32_t number);
void watcher_put(struct world *w, struct buf *out);
void watcher_on_answer(struct world *w, uint32_t number, const struct response *a);

/* A node's watch thread, which lets no read wait. Returns the answer. */
struct mail *watcher_serve(struct hosted *h, const struct mail *request);

#endif

/* Compares the range that a command names with that of the shard's index. A range only shrinks, so
 * an answer is for that range if it fits both before and after the index is read. */
#ifndef QUERY_RANGE_H
#define QUERY_RANGE_H

#include <state/state.h>

/* False: `out` is WRONG_SHARD, or an error. Before it refuses, it waits for pending changes. */
bool range_fits(struct state *s, const struct command *c, struct reply *out);
/* Never waits. True: it fits. False: only range_fits can tell. */
bool range_is_known(const struct state *s, const struct command *c);

#endif

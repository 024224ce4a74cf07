/* Tells the leader which followers have stored much more than they have applied. Such a one would
 * answer nobody for a while if it led, as after it has installed a state under load.
 *
 * The sign is a bit among the features of an append's result. */
#ifndef RAFT_LAG_H
#define RAFT_LAG_H

#include "message.h"

enum { LAGS_MAX = 16, LAG_ENTRIES = 16, LAG_FEATURE = 1 << 15 };

struct lags {
    uint64_t state_applied; /* replica_set_applied */
    uint64_t ids[LAGS_MAX]; /* of the followers whose last result had the bit; 0: free */
};

struct replica;

/* Sets the bit in a result that leaves. */
void lag_tell(const struct replica *r, struct message *m);
/* Takes the bit out of a result that has come. */
void lag_hear(struct replica *r, uint64_t from, struct message *m);
/* At the leader. It lags itself only by the entries that it had at its election. */
bool lag_is_known(const struct replica *r, uint64_t id);

#endif

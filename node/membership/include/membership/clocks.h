/* The cluster's time: what a majority of its nodes' clocks agree on.
 *
 * Days, windows, the memory of message ids and the life of tombstones go by the time that a leader
 * writes into its log, and a log's time never goes back. So one node whose clock is ahead must not
 * decide it. Nodes tell each other their clocks every second; the cluster's time moves forward or
 * back only as far as more than half of all nodes say.
 *
 * Otherwise it goes on by the monotonic clock, also while a majority is away. A node that starts
 * does not know it until a majority agrees within CLOCKS_SPREAD_MS; its logs' time stands still
 * until then.
 *
 * A core: no clock of its own. One owner, one thread. */
#ifndef MEMBERSHIP_CLOCKS_H
#define MEMBERSHIP_CLOCKS_H

#include <base/clock.h>
#include <cluster/map.h>

enum {
    CLOCKS_FRESH_MS = 10000, /* a clock counts for so long after it was heard */
    CLOCKS_SPREAD_MS = 3600000
};

struct clocks {
    size_t n;
    struct clock_heard {
        node_id node;
        msec_t ahead_ms; /* of the monotonic clock here */
        msec_t heard_ms; /* monotonic */
    } heard[CLUSTER_NODES_MAX];
    bool is_agreed;  /* `ahead_ms` is known */
    msec_t ahead_ms; /* the cluster's time minus the monotonic clock here */
};

void clocks_init(struct clocks *c);
/* A node's clock, the own one as well, read at about `mono_ms`. */
void clocks_hear(struct clocks *c, node_id node, msec_t wall_ms, msec_t mono_ms);
/* Of these nodes, which are all of the cluster. False: the time is not known yet. */
bool clocks_agree(struct clocks *c, const node_id *nodes, size_t n, msec_t mono_ms);

#endif

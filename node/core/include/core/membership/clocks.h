/* The cluster's time: the time on which a majority of the nodes' clocks agree.
 *
 * Days, windows, message ids and tombstones expire by the time that a leader writes into its log,
 * and that time never goes back. So one fast clock must not decide it. Nodes exchange their clocks
 * every second. The cluster's time moves forward or back only as far as a majority says. Otherwise
 * it follows the monotonic clock, also while a majority is down. A starting node does not know it
 * until a majority agrees within CLOCKS_SPREAD_MS; until then the time of its logs stands still.
 *
 * A message can wait for seconds, as when a node is frozen. So only replies count, and each gives a
 * range: the clock was read between the question and the reply's arrival.
 *
 * A core: no clock of its own. One owner, one thread. */
#ifndef MEMBERSHIP_CLOCKS_H
#define MEMBERSHIP_CLOCKS_H

#include <base/clock.h>
#include <cluster/map.h>

enum {
    CLOCKS_FRESH_MS = 10000, /* a reading stays valid this long */
    CLOCKS_SPREAD_MS = 3600000
};

struct clocks {
    size_t n;
    struct clock_heard {
        node_id node;
        msec_t least_ms, most_ms; /* ahead of the monotonic clock here */
        msec_t heard_ms;          /* monotonic */
    } heard[CLUSTER_NODES_MAX];
    bool is_agreed;  /* `ahead_ms` is known */
    msec_t ahead_ms; /* the cluster's time minus the monotonic clock here */
};

void clocks_init(struct clocks *c);
/* Records a node's clock (also this node's), read between `asked_ms` and `mono_ms`. */
void clocks_hear(struct clocks *c, node_id node, msec_t wall_ms, msec_t asked_ms, msec_t mono_ms);
/* Takes all nodes of the cluster. False: the time is not known yet. */
bool clocks_agree(struct clocks *c, const node_id *nodes, size_t n, msec_t mono_ms);

#endif

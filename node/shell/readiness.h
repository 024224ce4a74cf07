/* Tells the service manager what the node does, and when its start is complete.
 *
 * The start is complete once each replica is open and knows its leader, so that a rolling restart
 * goes on only after this node is back in its groups. The first node of a cluster finds no leader
 * until others start, perhaps by the same script. So a node that has done its own part is also
 * ready after waiting for some seconds, and its status says what it lacks. */
#ifndef HOST_READINESS_H
#define HOST_READINESS_H

#include "threads/process.h"

enum { READINESS_STATUS_SIZE = 128 };

/* Begins zeroed. */
struct readiness {
    bool is_ready;                      /* the service manager was told so */
    msec_t waiting_since_ms;            /* monotonic; 0: it does not wait for others */
    char status[READINESS_STATUS_SIZE]; /* the last one sent */
};

/* Reports what has changed since the last call. The threads of `p` must run. */
void readiness_report(struct readiness *r, struct process *p);

#endif

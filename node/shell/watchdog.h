/* A thread that keeps a node answering while its disk hangs. It sees for how long one thread has
 * held the log, stands in for a loop that is caught in its own sync, and sets board.disk_hang_ms.
 * A quick sync costs it nothing, not even a wake-up. */
#ifndef HOST_WATCHDOG_H
#define HOST_WATCHDOG_H

#include "loop.h"

struct watchdog {
    /* The owner sets these and zeroes the rest. */
    struct process *process;
    struct shared_log *log;
    struct loop *loops; /* all are started */

    struct thread thread;
    struct mailbox mailbox; /* for the STOP */
    /* The thread's own: */
    uint64_t holding; /* see shared_log_holding */
    msec_t held_ms;   /* for so long */
    msec_t looked_ms; /* monotonic */
};

enum error_code watchdog_start(struct watchdog *w, struct error *err);
/* Call it before a loop stops. It waits for a sync that hangs. Accepts a zeroed struct. */
void watchdog_stop(struct watchdog *w);

#endif

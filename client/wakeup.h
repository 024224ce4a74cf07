/* An eventfd that costs one write however often it is rung.
 *
 * Publish the news, then ring. The listener clears the wakeup, then looks for news. */
#ifndef CLIENT_WAKEUP_H
#define CLIENT_WAKEUP_H

#include <stdbool.h>

struct wakeup {
    _Atomic int fd; /* readable while it is rung; -1: not started */
    _Atomic bool is_rung;
};

void wakeup_init(struct wakeup *b);
/* Creates the descriptor, unless it exists. False: see errno. */
bool wakeup_start(struct wakeup *b);
void wakeup_close(struct wakeup *b);

/* Does nothing before the start. Safe on any thread and in a signal handler; keeps errno. */
void wakeup_ring(struct wakeup *b);
/* One thread at a time. */
void wakeup_clear(struct wakeup *b);

#endif

/* An eventfd that costs one write however often it is rung.
 *
 * Publish the news, then ring. The listener clears the bell, then looks for news. */
#ifndef CLIENT_BELL_H
#define CLIENT_BELL_H

#include <stdbool.h>

struct bell {
    _Atomic int fd; /* readable while it is rung; -1: not started */
    _Atomic bool is_rung;
};

void bell_init(struct bell *b);
/* Creates the descriptor, unless it exists. False: see errno. */
bool bell_start(struct bell *b);
void bell_close(struct bell *b);

/* Does nothing before the start. Safe on any thread and in a signal handler; keeps errno. */
void bell_ring(struct bell *b);
/* One thread at a time. */
void bell_clear(struct bell *b);

#endif

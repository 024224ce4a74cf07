/* The messages that a bounded server has read for a paused key. libzmq cannot stop reading one
 * connection, so they wait here and not in the kernel. No I/O. */
#ifndef NET_ZMQ_BACKLOG_H
#define NET_ZMQ_BACKLOG_H

#include "ring.h"

#include <proto/frame.h>

enum {
    BACKLOG_WRITER_BYTES = 32 << 20,
    BACKLOG_READER_BYTES = 1 << 20,
    BACKLOG_ENTRY_BYTES = 128 /* counted for each message, beside its size */
};

/* It is in the list `ready` exactly while it has messages and is not paused. */
struct backlog {
    struct ring messages; /* oldest first */
    size_t bytes;
    bool is_paused;
    struct ring *ready, in_ready;
};

/* Keeps `ready`, which the backlogs of a server share. */
void backlog_init(struct backlog *b, struct ring *ready);
void backlog_pause(struct backlog *b, bool is_paused);
/* True: a new message of the key must wait here. */
bool backlog_is_in_use(const struct backlog *b);
/* Takes the frame. False: it would exceed `max_bytes`, and stays with the caller. */
bool backlog_put(struct backlog *b, struct peer from, struct frame *f, size_t max_bytes);
/* Returns the oldest message of the next ready backlog, round robin. False: none is ready. */
bool backlog_take(struct ring *ready, struct peer *from, struct frame *f);
/* Frees the messages of a connection. An empty backlog needs no closing. */
void backlog_drop(struct backlog *b, struct peer of);

#endif

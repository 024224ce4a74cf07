/* Marks a write that may have counted although it got no result (docs/internals/window.md). */
#ifndef PROTO_LOST_COPY_H
#define PROTO_LOST_COPY_H

/* The text of the error for such a batch. */
#define LOST_COPY_TEXT "the shard's leader changed or left before it answered"

/* In the `doubts` of a response: the event may be a duplicate of the router's own copy. */
enum { LOST_COPY_BIT = 1 << 30 };

#endif

/* One message in heap memory, and the connection that it belongs to. No I/O: cores may use both. */
#ifndef PROTO_FRAME_H
#define PROTO_FRAME_H

#include <base/bytes.h>
#include <base/error.h>

/* An owned message; zero-initialised is empty. Move it, never copy the struct. */
struct frame {
    void *memory;       /* from malloc, or NULL */
    struct bytes bytes; /* the message, inside `memory`, with no particular alignment */
    bool full;          /* holds a message, which may have no bytes */
};
struct bytes frame_bytes(const struct frame *f);
/* Takes the buffer's memory (no copy) and empties the buffer. */
enum error_code frame_of_buf(struct frame *f, struct buf *b);
enum error_code frame_copy(struct frame *f, struct bytes b);
void frame_move(struct frame *to, struct frame *from);
void frame_close(struct frame *f);

/* A connection of a server. The server chooses the id: never 0, and never reused within a net. */
struct peer {
    uint64_t id;
};

#endif

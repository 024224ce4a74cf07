/* One non-blocking TCP connection that speaks ZMTP: the shell around zmtp.h, used by servers and
 * links. It makes a system call only if epoll has said that the call can succeed. */
#ifndef PROTO_NET_CONNECTION_H
#define PROTO_NET_CONNECTION_H

#include "carrier.h"
#include "zmtp/zmtp.h"

struct byte_queue {
    struct buf buf;
    size_t done; /* bytes at the front that are consumed */
    size_t peak; /* the greatest length since the last trim */
};

struct connection {
    struct watcher watcher;
    struct zmtp zmtp;
    struct byte_queue in, out;
    size_t last_read;    /* in bytes */
    uint64_t bytes_read; /* in total */
    bool is_readable, is_writable;
    bool may_have_frame; /* `in` has bytes that the core has not seen yet */
    bool is_ending;      /* the peer hung up or a write failed: read to the end */
};

/* A TCP socket with our options, which accepted sockets inherit. -1: see errno. */
int connection_socket(struct ip ip, int unacknowledged_ms);

/* Takes the socket, also on failure. `on_event` must call connection_note. */
bool connection_init(struct connection *c, int fd, struct source *source,
                     void (*on_event)(void *ctx, uint32_t events), void *ctx);
/* Accepts a zeroed or closed connection. */
void connection_close(struct connection *c);
void connection_note(struct connection *c, uint32_t events);
/* Queues the greeting. TCP must be connected. */
void connection_begin(struct connection *c, const struct zmtp_options *o);

bool connection_has_input(const struct connection *c);
/* One zmtp_step, after at most one read. Check connection_is_over afterwards. */
enum zmtp_event connection_step(struct connection *c, struct frame *message);
/* Bytes that were received and are no message yet. */
size_t connection_unread(const struct connection *c);
bool connection_is_over(const struct connection *c);

/* False: the queue is full. */
bool connection_send(struct connection *c, struct bytes message);
size_t connection_unsent(const struct connection *c);
/* At most one write. A failure shows as input: the steps that follow reach the end. */
void connection_flush(struct connection *c);

/* Frees memory that was not needed since the last call. */
void connection_trim(struct connection *c);
/* Frees the buffer space that is unused now. */
void connection_shrink(struct connection *c);
/* Keeps the kernel from growing the socket's buffers beyond twice this size. */
void connection_bound_socket(struct connection *c, int bytes);
bool connection_has_buffers(const struct connection *c);

#endif

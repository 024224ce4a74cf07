/* libzmq's sockets in a wait set. Only the stable API of libzmq 4.3.4 is used. */
#ifndef NET_ZMQ_SOCK_H
#define NET_ZMQ_SOCK_H

#include "carrier.h"

#include <zmq.h>

/* NULL: see errno. */
void *context_open(void);
/* Close its sockets first. Waits for their linger. Accepts NULL. */
void context_close(void *context);

/* ZMQ_FD signals only an edge, and any call on the socket may consume it. So a socket is read until
 * it is empty, and sock_poll follows the other calls. */
struct sock {
    void *zmq;
    struct watcher watcher;
    bool may_read;
};

/* For all functions, false means: see errno. After a failed open, close the socket. */
bool sock_open(struct sock *s, void *context, int type, struct source *source);
/* Stops its monitor too. Accepts a zeroed socket. */
void sock_close(struct sock *s);
bool sock_set(struct sock *s, int option, int value);
bool sock_set_bytes(struct sock *s, int option, const void *value, size_t size);
/* Sets the limits and timers of a socket that carries messages over TCP. */
bool sock_set_tcp(struct sock *s, size_t max_message, int unacknowledged_ms);
/* Renews may_read. */
void sock_poll(struct sock *s);

/* Receives one message: its first `max` parts, which the caller closes with parts_close. Returns
 * the number of all its parts; 0: no message waits. */
size_t sock_recv(struct sock *s, zmq_msg_t *parts, size_t max);
void parts_close(zmq_msg_t *parts, size_t n, size_t max);
struct bytes part_bytes(zmq_msg_t *part);

/* Call it before `of` binds or connects, and close `of` first: libzmq's thread blocks on an event
 * that it cannot deliver.
 *
 * Never ask for ZMQ_EVENT_HANDSHAKE_FAILED_PROTOCOL. libzmq also sends it for a message that fails
 * to decrypt, and overwrites errno on the way. It then takes the failure for a full queue, and the
 * connection hangs instead of ending. */
bool monitor_open(struct sock *monitor, struct sock *of, void *context, int events);
/* Returns the next ZMQ_EVENT_*, or 0. */
unsigned monitor_next(struct sock *monitor, int *value);

#endif

/* One end of a ZMTP 3.0/3.1 connection (ZeroMQ RFC 23, 37, 25): a DEALER client or a ROUTER server,
 * with the NULL or the CURVE mechanism, and messages of one part.
 *
 * A server also takes REQ clients, and an empty delimiter frame in front of a message. If the last
 * message that it received had one, it puts one in front of the messages that it sends.
 *
 * A core: it has no socket, clock or source of randomness. Functions append the bytes for the peer
 * to `out`. */
#ifndef PROTO_ZMTP_ZMTP_H
#define PROTO_ZMTP_ZMTP_H

#include "curvezmq.h"

/* Before the connection is open, zmtp_step never needs more input than this. */
enum { ZMTP_HANDSHAKE_BYTES = 640 };

/* A handshake state names the input that it waits for. Every state may move to CLOSED.
 *
 *   NULL          GREETING -> READY -> OPEN
 *   CURVE client  GREETING -> WELCOME -> READY -> OPEN
 *   CURVE server  GREETING -> HELLO -> INITIATE -> VERDICT -> OPEN */
enum zmtp_state {
    ZMTP_CLOSED,
    ZMTP_GREETING,
    ZMTP_HELLO,
    ZMTP_WELCOME,
    ZMTP_INITIATE,
    ZMTP_VERDICT,
    ZMTP_READY,
    ZMTP_OPEN
};

struct zmtp {
    enum zmtp_state state;
    bool is_server;
    bool has_delimiter; /* a delimiter has arrived, and its message has not */
    bool sends_delimiter;
    size_t max_message; /* in bytes */
    struct curve curve; /* unused where curve.own is NULL */
};

struct zmtp_options {
    bool is_server;
    size_t max_message;           /* a peer that announces more bytes breaks the protocol */
    const struct curve_keys *own; /* kept; NULL selects the NULL mechanism */
    const uint8_t *server_key;    /* for a CURVE client */
};

enum zmtp_event {
    ZMTP_NEEDS_INPUT,
    ZMTP_PROGRESS,   /* a greeting or a command was handled */
    ZMTP_CLIENT_KEY, /* curve.peer is authenticated: call zmtp_judge */
    ZMTP_MESSAGE,
    ZMTP_REFUSED,  /* the server sent ERROR; closed */
    ZMTP_VIOLATION /* the peer broke the protocol, or memory ran out; closed */
};

/* Only CURVE reads `entropy`. */
void zmtp_init(struct zmtp *z, const struct zmtp_options *o, const struct curve_entropy *entropy,
               struct buf *out);
/* Wipes all secrets. */
void zmtp_close(struct zmtp *z);
/* Removes at most one greeting or frame from the front of `in`, and a delimiter in front of that
 * frame, also with ZMTP_NEEDS_INPUT. `message` is full only after ZMTP_MESSAGE. */
enum zmtp_event zmtp_step(struct zmtp *z, struct bytes *in, struct buf *out, struct frame *message);
/* Opens the connection, or sends ERROR and closes it. */
void zmtp_judge(struct zmtp *z, bool is_allowed, struct buf *out);
/* The connection must be open. */
void zmtp_send(struct zmtp *z, struct bytes message, struct buf *out);

#endif

/* The commands of CurveZMQ (ZeroMQ RFC 26), without framing. libsodium does all cryptography.
 *
 *   client                                              server
 *   HELLO     C', Box[zeros](C'->S)                ->
 *                                                  <-   WELCOME  Box[S', cookie](S->C')
 *   INITIATE  cookie, Box[C, vouch, meta](C'->S')  ->
 *                                                  <-   READY    Box[meta](S'->C')
 *   MESSAGE   Box[flags, payload], between C' and S', in both directions
 *
 * C and S are permanent keys, C' and S' belong to one connection. The vouch is Box[C', S](C->S').
 * The caller keeps the order. Functions append the commands that they make to `out`. After a
 * function has returned false, the state and the output must not be used. */
#ifndef PROTO_ZMTP_CURVEZMQ_H
#define PROTO_ZMTP_CURVEZMQ_H

#include <proto/frame.h>

enum {
    CURVE_KEY = 32,
    CURVE_LONG_NONCE = 16,
    CURVE_MESSAGE_OVERHEAD = 33, /* name, nonce, authenticator and flags, in bytes */
    CURVE_FLAG_MORE = 1,
    CURVE_FLAG_COMMAND = 2
};

struct curve_keys {
    uint8_t public_key[CURVE_KEY], secret_key[CURVE_KEY];
};

/* Fresh random bytes for each connection. */
struct curve_entropy {
    uint8_t transient_secret[CURVE_KEY], cookie_key[CURVE_KEY];
    uint8_t box_nonce[CURVE_LONG_NONCE], cookie_nonce[CURVE_LONG_NONCE];
};

struct curve {
    bool is_server;
    const struct curve_keys *own;        /* permanent; kept */
    struct curve_entropy entropy;        /* wiped as soon as the session key exists */
    uint8_t peer[CURVE_KEY];             /* permanent; a server learns it from INITIATE */
    uint8_t client_transient[CURVE_KEY]; /* C' */
    uint8_t key[CURVE_KEY];              /* shared by C' and S at first, then by C' and S' */
    uint64_t sent, received;             /* the last short nonces */
};

/* The client's side. */
bool curve_put_hello(struct curve *c, struct buf *out);
bool curve_answer_welcome(struct curve *c, struct bytes welcome, struct bytes metadata,
                          struct buf *out);
bool curve_open_ready(struct curve *c, struct bytes ready, struct frame *metadata);

/* The server's side. */
bool curve_answer_hello(struct curve *c, struct bytes hello, struct buf *out);
/* True: the client has proved that it owns the key `peer`. */
bool curve_open_initiate(struct curve *c, struct bytes initiate, struct frame *metadata);
void curve_put_ready(struct curve *c, struct bytes metadata, struct buf *out);

void curve_put_message(struct curve *c, uint8_t flags, struct bytes payload, struct buf *out);
/* Requires the successor of the last nonce, so replayed, reordered and missing messages fail. */
bool curve_open_message(struct curve *c, struct bytes message, uint8_t *flags,
                        struct frame *payload);

#endif

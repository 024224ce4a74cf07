/* ZAP (ZeroMQ RFC 27): libzmq asks whether a connection may open, and attaches our answer to each
 * of its messages as User-Id. */
#ifndef NET_ZMQ_ZAP_H
#define NET_ZMQ_ZAP_H

#include "sock.h"
#include "zmtp/curvezmq.h"

struct zap_request {
    uint8_t id[32]; /* libzmq's, for the answer */
    size_t id_len;
    char address[IP_TEXT_SIZE];
    bool has_key; /* CURVE has proved that the client owns `key` */
    uint8_t key[CURVE_KEY];
};

struct zap_user {
    uint64_t id;  /* of the connection */
    uint32_t key; /* its number (keyring.h) */
};

/* Call it before a server of the context binds: without a handler, libzmq lets everybody in. */
bool zap_open(struct sock *zap, void *context, struct source *source);
/* True: an answer must follow. */
bool zap_next(struct sock *zap, struct zap_request *out);
/* `user` NULL refuses the connection. */
void zap_answer(struct sock *zap, const struct zap_request *request, const struct zap_user *user);
/* Refuses it as a temporary failure: the handshake times out, and the client connects again. */
void zap_answer_busy(struct sock *zap, const struct zap_request *request);
/* False: the handler has not admitted the connection of this part. */
bool zap_user_of(zmq_msg_t *part, struct zap_user *out);

#endif

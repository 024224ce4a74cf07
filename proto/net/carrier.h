/* A carrier moves the messages of servers and links over TCP. There are two, with one wire: ours
 * (listener.c, dialer.c) and libzmq (zmq/). server.c and link.c hold what is common to both. */
#ifndef NET_CARRIER_H
#define NET_CARRIER_H

#include "wait.h"

#include <net/endpoint.h>

enum {
    HANDSHAKE_MS = 5000,
    INNER_HANDSHAKE_MS = 2000, /* between routers and nodes and among nodes */
    UNACKNOWLEDGED_MS = 15000, /* TCP gives up on bytes that the peer does not accept */
    LINGER_MS = 200,           /* a closing server waits for its pending bytes */
    TRIM_MS = 2000,            /* between two trims of a connection's buffers */
    BACKLOG = 1024,
    /* A machine that vanished is noticed after at most 25 s of silence. */
    KEEPALIVE_IDLE_S = 10,
    KEEPALIVE_EVERY_S = 5,
    KEEPALIVE_COUNT = 3,
    ENDPOINT_SIZE = sizeof "tcp://[]:65535" + IP_TEXT_SIZE
};

/* --- channels: one attempt of a link, and the connection that it becomes --- */

/* CONNECTING -> HANDSHAKING -> OPEN -> ENDED
 *     |             |-> REFUSED        the server does not allow our key
 *     |             `-> NO_HANDSHAKE   it hung up, or broke the protocol
 *     `-> ENDED */
enum channel_state {
    CHANNEL_CONNECTING,
    CHANNEL_HANDSHAKING,
    CHANNEL_OPEN,
    CHANNEL_REFUSED,
    CHANNEL_NO_HANDSHAKE,
    CHANNEL_ENDED
};

/* The first member of a carrier's own struct. A channel has no timer and never reconnects. */
struct channel {
    const struct channel_ops *ops;
    enum channel_state state;
};

struct channel_ops {
    /* Before OPEN: moves the state as far as the events so far allow. */
    void (*advance)(struct channel *c);
    /* The rest is for OPEN. `recv` fills the empty frame, or moves to ENDED after the last message,
     * or does neither. */
    void (*recv)(struct channel *c, struct frame *f);
    bool (*has_input)(const struct channel *c);
    bool (*send)(struct channel *c, struct bytes message); /* false: the queue is full */
    void (*flush)(struct channel *c);
    /* Frees buffers that were not needed lately. Both may be NULL. */
    void (*trim)(struct channel *c);
    bool (*has_buffers)(const struct channel *c);
    /* In any state. Drops pending bytes. */
    void (*close)(struct channel *c);
};

struct dial {
    struct source *source; /* kept: the link */
    struct ip_port to;
    const char *server_key; /* in Z85; unused on a plain net */
    int unacknowledged_ms;
};

/* --- servers --- */

/* The first member of a carrier's own struct, which also sets up the source. */
struct server {
    struct source source;
    const struct server_ops *ops;
    struct net *net;
    size_t max_message;
    unsigned required;    /* role */
    unsigned guests;      /* a role that may send `guest_types` without it */
    uint32_t guest_types; /* a bit for each enum message_type */
    char endpoint[ENDPOINT_SIZE];
    struct sender sender; /* of the last message */
    uint64_t dropped;
};

/* As the functions of endpoint.h. server.c counts the failed sends. */
struct server_ops {
    bool (*recv)(struct server *s, struct peer *from, struct frame *f);
    bool (*take_closed)(struct server *s, struct peer *closed);
    bool (*send)(struct server *s, const struct peer *to, struct bytes message);
    void (*close)(struct server *s);
    void (*pause)(struct server *s, uint32_t key, const struct peer *peer, bool is_paused);
    bool (*is_congested)(const struct server *s, uint32_t key, const struct peer *peer);
};

void server_init(struct server *s, const struct server_ops *ops, struct net *n, size_t max_message);
/* Checks the key of a message, because the list may have changed since the handshake. True: it is
 * the sender now. False: the peer has been sent ERR_DENIED. */
bool server_admit(struct server *s, const struct peer *from, uint32_t key, struct bytes message);
/* Answers the whole message with an error, and counts it as dropped. */
void server_refuse(struct server *s, const struct peer *from, struct bytes request,
                   enum error_code code, const char *text);
/* May this key still be connected? */
bool server_allows(const struct server *s, uint32_t key);
/* "tcp://ADDRESS:PORT" */
void endpoint_format(struct ip_port at, char out[ENDPOINT_SIZE]);

/* --- carriers --- */

typedef struct server *(*listen_cb)(struct net *n, struct ip_port at, size_t max_message);

/* NULL from `dial` or `listen`: see errno. */
struct carrier {
    struct channel *(*dial)(struct net *n, const struct dial *d);
    listen_cb listen;
    void (*close)(struct net *n); /* may be NULL */
};

struct channel *dialer_open(struct net *n, const struct dial *d);
struct server *listener_open(struct net *n, struct ip_port at, size_t max_message);
struct server *listener_open_bounded(struct net *n, struct ip_port at, size_t max_message);

#endif

#include "dealer.h"

#include "keys/keyring.h"
#include "net.h"
#include "parcel.h"

#include <base/alloc.h>
#include <proto/envelope.h>

#include <stdlib.h>

enum {
    /* The link decides when to try again, and closes the socket long before this. With reconnecting
     * switched off (-1), libzmq would discard the unread messages of a connection that ends. */
    RECONNECT_MS = 24 * 3600 * 1000,
    ENDINGS = ZMQ_EVENT_DISCONNECTED | ZMQ_EVENT_CONNECT_RETRIED,
    EVENTS = ZMQ_EVENT_CONNECTED | ZMQ_EVENT_HANDSHAKE_SUCCEEDED | ZMQ_EVENT_HANDSHAKE_FAILED_AUTH |
             ENDINGS,
    STEPS_PER_CALL = 32
};

struct dealer {
    struct channel channel;
    struct sock data, monitor;
    struct parcels parcels;
    struct unsent *unsent;
    bool is_ending; /* the connection is gone; its last messages may be unread */
};

static enum channel_state state_after(enum channel_state state, unsigned event)
{
    if (event == ZMQ_EVENT_CONNECTED)
        return CHANNEL_HANDSHAKING;
    if (event == ZMQ_EVENT_HANDSHAKE_SUCCEEDED)
        return CHANNEL_OPEN;
    if (event == ZMQ_EVENT_HANDSHAKE_FAILED_AUTH)
        return CHANNEL_REFUSED;
    return state == CHANNEL_CONNECTING ? CHANNEL_ENDED : CHANNEL_NO_HANDSHAKE;
}

static void advance(struct channel *c)
{
    struct dealer *d = (struct dealer *)c;
    int value;
    for (unsigned event; c->state < CHANNEL_OPEN && (event = monitor_next(&d->monitor, &value));)
        c->state = state_after(c->state, event);
}

static void receive(struct channel *c, struct frame *f)
{
    struct dealer *d = (struct dealer *)c;
    int value;
    for (unsigned event; (event = monitor_next(&d->monitor, &value));) {
        d->is_ending |= (event & ENDINGS) != 0;
        d->data.may_read = true;
    }
    for (int i = 0; i < STEPS_PER_CALL && !f->full && d->data.may_read; i++) {
        zmq_msg_t body;
        size_t n = sock_recv(&d->data, &body, 1);
        if (n == 1)
            (void)frame_copy(f, part_bytes(&body));
        parts_close(&body, n, 1);
    }
    if (d->is_ending && !d->data.may_read)
        c->state = CHANNEL_ENDED;
}

static bool has_input(const struct channel *c)
{
    const struct dealer *d = (const struct dealer *)c;
    return d->data.may_read || d->monitor.may_read || d->is_ending;
}

static bool send_message(struct channel *c, struct bytes message)
{
    struct dealer *d = (struct dealer *)c;
    return parcels_put(&d->parcels, d->unsent, NULL, message);
}

static void flush(struct channel *c)
{
    struct dealer *d = (struct dealer *)c;
    (void)parcels_send(&d->parcels, &d->data); /* the monitor reports the cause of a loss */
}

static void close_dealer(struct channel *c)
{
    struct dealer *d = (struct dealer *)c;
    sock_close(&d->data);
    sock_close(&d->monitor);
    parcels_drop(&d->parcels);
    unsent_close(d->unsent);
    free(d);
}

static const struct channel_ops OPS = {.advance = advance,
                                       .recv = receive,
                                       .has_input = has_input,
                                       .send = send_message,
                                       .flush = flush,
                                       .close = close_dealer};

static bool set_keys(struct sock *s, const struct curve_keys *own, const char *server_key)
{
    return sock_set_bytes(s, ZMQ_CURVE_SERVERKEY, server_key, KEY_SIZE) &&
           sock_set_bytes(s, ZMQ_CURVE_PUBLICKEY, own->public_key, CURVE_KEY) &&
           sock_set_bytes(s, ZMQ_CURVE_SECRETKEY, own->secret_key, CURVE_KEY);
}

struct channel *dealer_open(struct net *n, const struct dial *dial)
{
    char endpoint[ENDPOINT_SIZE]; /* numeric: libzmq would look a name up on its only thread */
    struct dealer *d = zalloc_or_abort(sizeof *d);
    d->channel = (struct channel){&OPS, CHANNEL_CONNECTING};
    d->unsent = unsent_open();
    endpoint_format(dial->to, endpoint);
    if (sock_open(&d->data, n->carrier_state, ZMQ_DEALER, dial->source) &&
        sock_set_tcp(&d->data, MESSAGE_SIZE_MAX, dial->unacknowledged_ms) &&
        sock_set(&d->data, ZMQ_IPV6, !ip_is_v4(dial->to.ip)) &&
        sock_set(&d->data, ZMQ_RECONNECT_IVL, RECONNECT_MS) &&
        (!n->security || set_keys(&d->data, &n->security->own, dial->server_key)) &&
        monitor_open(&d->monitor, &d->data, n->carrier_state, EVENTS) &&
        zmq_connect(d->data.zmq, endpoint) == 0)
        return &d->channel;
    close_dealer(&d->channel);
    return NULL;
}

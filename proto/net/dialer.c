/* The channels of our own carrier: a connection that dials a server. */
#include "connection.h"
#include "keys/keyring.h"
#include "net.h"
#include "zmtp/z85.h"

#include <proto/envelope.h>

#include <errno.h>
#include <stdlib.h>
#include <sys/socket.h>
#include <unistd.h>

enum { STEPS_PER_CALL = 32 };

struct dialer {
    struct channel channel;
    struct connection connection;
    const struct curve_keys *own; /* NULL: plain text */
    uint8_t server_key[CURVE_KEY];
};

static void start_handshake(struct dialer *d)
{
    struct zmtp_options o = {
        .max_message = MESSAGE_SIZE_MAX, .own = d->own, .server_key = d->server_key};
    connection_begin(&d->connection, &o);
    d->channel.state = CHANNEL_HANDSHAKING;
}

static void drive_handshake(struct dialer *d)
{
    struct connection *c = &d->connection;
    struct frame none = {0};
    enum zmtp_event event = ZMTP_NEEDS_INPUT;
    while (connection_has_input(c) && !connection_is_over(c) && c->zmtp.state != ZMTP_OPEN)
        event = connection_step(c, &none);
    if (c->zmtp.state == ZMTP_OPEN)
        d->channel.state = CHANNEL_OPEN;
    else if (connection_is_over(c))
        d->channel.state = event == ZMTP_REFUSED ? CHANNEL_REFUSED : CHANNEL_NO_HANDSHAKE;
}

static void advance(struct channel *c)
{
    struct dialer *d = (struct dialer *)c;
    if (c->state == CHANNEL_CONNECTING && d->connection.is_ending)
        c->state = CHANNEL_ENDED;
    else if (c->state == CHANNEL_CONNECTING && d->connection.is_writable)
        start_handshake(d);
    if (c->state == CHANNEL_HANDSHAKING)
        drive_handshake(d);
    if (c->state == CHANNEL_HANDSHAKING)
        connection_flush(&d->connection);
}

static void receive(struct channel *c, struct frame *f)
{
    struct connection *k = &((struct dialer *)c)->connection;
    for (int i = 0; i < STEPS_PER_CALL && !f->full && connection_has_input(k); i++) {
        (void)connection_step(k, f);
        if (connection_is_over(k)) {
            c->state = CHANNEL_ENDED;
            return;
        }
    }
}

static bool has_input(const struct channel *c)
{
    return connection_has_input(&((const struct dialer *)c)->connection);
}

static bool send_message(struct channel *c, struct bytes message)
{
    return connection_send(&((struct dialer *)c)->connection, message);
}

static void flush(struct channel *c)
{
    connection_flush(&((struct dialer *)c)->connection);
}

static void trim(struct channel *c)
{
    connection_trim(&((struct dialer *)c)->connection);
}

static bool has_buffers(const struct channel *c)
{
    return connection_has_buffers(&((const struct dialer *)c)->connection);
}

static void close_dialer(struct channel *c)
{
    connection_close(&((struct dialer *)c)->connection);
    free(c);
}

static const struct channel_ops OPS = {advance, receive, has_input,   send_message,
                                       flush,   trim,    has_buffers, close_dialer};

static void on_event(void *connection, uint32_t events)
{
    connection_note(connection, events);
}

static bool connect_to(struct dialer *d, const struct dial *dial)
{
    struct sockaddr_storage to;
    socklen_t size = ip_to_socket(dial->to, &to);
    int fd = connection_socket(dial->to.ip, dial->unacknowledged_ms);
    if (fd < 0)
        return false;
    if (connect(fd, (const struct sockaddr *)&to, size) != 0 && errno != EINPROGRESS) {
        (void)close(fd);
        return false;
    }
    return connection_init(&d->connection, fd, dial->source, on_event, &d->connection);
}

struct channel *dialer_open(struct net *n, const struct dial *dial)
{
    struct dialer *d = malloc(sizeof *d);
    if (!d)
        return NULL;
    *d = (struct dialer){.channel = {&OPS, CHANNEL_CONNECTING}};
    if (n->security) {
        d->own = &n->security->own;
        (void)z85_decode_key(bytes_of_str(dial->server_key), d->server_key);
    }
    if (connect_to(d, dial))
        return &d->channel;
    free(d);
    return NULL;
}

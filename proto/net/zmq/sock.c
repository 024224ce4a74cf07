#include "sock.h"

#include "zmtp/curvezmq.h"

#include <cluster/config.h>

#include <assert.h>
#include <errno.h>
#include <stdatomic.h>
#include <stdio.h>
#include <sys/epoll.h>

enum {
    /* A link has three, and libzmq frees closed ones later. */
    SOCKETS_MAX = 8 * CLUSTER_NODES_MAX,
    RECEIVED_MAX = 64 /* messages of one connection; then libzmq stops reading it */
};

void *context_open(void)
{
    void *context = zmq_ctx_new();
    if (context)
        (void)zmq_ctx_set(context, ZMQ_MAX_SOCKETS, SOCKETS_MAX);
    return context;
}

void context_close(void *context)
{
    while (context && zmq_ctx_term(context) != 0 && errno == EINTR)
        ;
}

/* --- sockets --- */

bool sock_set_bytes(struct sock *s, int option, const void *value, size_t size)
{
    return zmq_setsockopt(s->zmq, option, value, size) == 0;
}

bool sock_set(struct sock *s, int option, int value)
{
    return sock_set_bytes(s, option, &value, sizeof value);
}

static void on_event(void *sock, uint32_t events)
{
    (void)events;
    ((struct sock *)sock)->may_read = true;
}

bool sock_open(struct sock *s, void *context, int type, struct source *source)
{
    size_t size = sizeof s->watcher.fd;
    *s = (struct sock){.zmq = zmq_socket(context, type),
                       .watcher = {.events = EPOLLIN, .on_event = on_event, .ctx = s},
                       .may_read = true};
    return s->zmq && sock_set(s, ZMQ_LINGER, 0) &&
           zmq_getsockopt(s->zmq, ZMQ_FD, &s->watcher.fd, &size) == 0 &&
           watcher_start(&s->watcher, source);
}

void sock_close(struct sock *s)
{
    watcher_stop(&s->watcher);
    if (s->zmq) {
        (void)zmq_socket_monitor(s->zmq, NULL, 0);
        (void)zmq_close(s->zmq);
    }
    s->zmq = NULL;
}

bool sock_set_tcp(struct sock *s, size_t max_message, int unacknowledged_ms)
{
    const int options[][2] = {{ZMQ_SNDHWM, 0}, /* it counts messages; parcel.h counts bytes */
                              {ZMQ_RCVHWM, RECEIVED_MAX},
                              {ZMQ_HANDSHAKE_IVL, INNER_HANDSHAKE_MS},
                              {ZMQ_TCP_MAXRT, unacknowledged_ms},
                              {ZMQ_TCP_KEEPALIVE, 1},
                              {ZMQ_TCP_KEEPALIVE_IDLE, KEEPALIVE_IDLE_S},
                              {ZMQ_TCP_KEEPALIVE_INTVL, KEEPALIVE_EVERY_S},
                              {ZMQ_TCP_KEEPALIVE_CNT, KEEPALIVE_COUNT}};
    for (size_t i = 0; i < sizeof options / sizeof *options; i++) {
        if (!sock_set(s, options[i][0], options[i][1]))
            return false;
    }
    int64_t max_frame = (int64_t)max_message + CURVE_MESSAGE_OVERHEAD;
    return sock_set_bytes(s, ZMQ_MAXMSGSIZE, &max_frame, sizeof max_frame);
}

void sock_poll(struct sock *s)
{
    int events = 0;
    size_t size = sizeof events;
    s->may_read = zmq_getsockopt(s->zmq, ZMQ_EVENTS, &events, &size) != 0 || (events & ZMQ_POLLIN);
}

/* --- receiving --- */

static bool recv_part(struct sock *s, zmq_msg_t *part)
{
    (void)zmq_msg_init(part);
    while (zmq_msg_recv(part, s->zmq, ZMQ_DONTWAIT) < 0) {
        if (errno != EINTR)
            return false;
    }
    return true;
}

size_t sock_recv(struct sock *s, zmq_msg_t *parts, size_t max)
{
    size_t n = 0;
    for (bool has_more = s->may_read; has_more; n++) {
        zmq_msg_t surplus, *part = n < max ? &parts[n] : &surplus;
        if (!recv_part(s, part)) {
            assert(n == 0); /* libzmq delivers all parts or none */
            s->may_read = false;
            break;
        }
        has_more = zmq_msg_more(part);
        if (part == &surplus)
            (void)zmq_msg_close(part);
    }
    return n;
}

void parts_close(zmq_msg_t *parts, size_t n, size_t max)
{
    for (size_t i = 0; i < n && i < max; i++)
        (void)zmq_msg_close(&parts[i]);
}

struct bytes part_bytes(zmq_msg_t *part)
{
    return bytes_of(zmq_msg_data(part), zmq_msg_size(part));
}

/* --- monitors --- */

bool monitor_open(struct sock *monitor, struct sock *of, void *context, int events)
{
    static _Atomic unsigned long long serial; /* a closed socket frees its name only later */
    char name[48];
    assert(!(events & ZMQ_EVENT_HANDSHAKE_FAILED_PROTOCOL));
    (void)snprintf(name, sizeof name, "inproc://monitor-%llu", atomic_fetch_add(&serial, 1));
    if (zmq_socket_monitor(of->zmq, name, events) != 0 ||
        !sock_open(monitor, context, ZMQ_PAIR, of->watcher.source) ||
        !sock_set(monitor, ZMQ_RCVHWM, 0) || zmq_connect(monitor->zmq, name) != 0)
        return false;
    sock_poll(monitor);
    return true;
}

unsigned monitor_next(struct sock *monitor, int *value)
{
    zmq_msg_t head; /* the event in 16 bits, then its value in 32 */
    uint16_t event = 0;
    if (sock_recv(monitor, &head, 1) == 0)
        return 0;
    struct bytes b = part_bytes(&head);
    assert(b.len == sizeof event + sizeof *value);
    memcpy(&event, b.data, sizeof event);
    memcpy(value, b.data + sizeof event, sizeof *value);
    parts_close(&head, 1, 1);
    return event;
}

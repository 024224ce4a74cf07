/* libzmq tells of a connection in three places that share no name for it:
 *
 *   the ZAP request   has the key; our answer gives the connection its id
 *   each message      has that id, the routing id and the descriptor
 *   the monitor       has only the descriptor of a connection that ended
 *
 * Descriptors are reused, so an ending is noted as "all ids so far, on this descriptor". The
 * monitor is emptied before each new id, and libzmq reports an ending before it reuses the
 * descriptor. So a later connection always has a higher id. */
#include "router.h"

#include "keys/keyring.h"
#include "net.h"
#include "parcel.h"
#include "zap.h"

#include <base/alloc.h>

#include <errno.h>
#include <stdio.h>
#include <stdlib.h>

enum {
    TURN_HANDSHAKES = 16,
    TURN_EVENTS = 1024,
    TURN_BYTES = 8 << 20,
    TURN_IDLE_STEPS = 1024 /* dropped and denied messages */
};

/* A connection that has sent a message. */
struct client {
    struct zap_user user;
    size_t fd;
    uint8_t route[ROUTE_SIZE];
    struct unsent *unsent;
    bool is_over; /* it has ended, and all its messages are read */
};

struct rsock {
    struct server server;
    void *context; /* its own, because a context has one ZAP handler */
    struct sock data, monitor, zap;
    struct parcels parcels;

    struct client *clients; /* by rising id */
    size_t n_clients, cap_clients, n_over;
    uint64_t *ended_ids; /* by descriptor: its connections up to this id have ended */
    size_t n_descriptors;
    size_t n_silent;  /* admitted connections without a message so far */
    bool has_endings; /* a client may have ended that is not over yet */

    struct frame next; /* received, but not taken yet */
    struct zap_user next_user;
    uint64_t turn_bytes, turn_idle_steps; /* spent in this turn */
};

/* --- clients --- */

/* Makes room for `n` items. New ones are zero. */
static void *grow(void *items, size_t *cap, size_t n, size_t size)
{
    if (n <= *cap)
        return items;
    void *more = zalloc_or_abort(2 * n * size);
    if (items)
        memcpy(more, items, *cap * size);
    free(items);
    *cap = 2 * n;
    return more;
}

/* The index of the first client with at least this id. */
static size_t index_of(const struct rsock *r, uint64_t id)
{
    size_t low = 0;
    for (size_t n = r->n_clients; n > 0;) {
        bool is_below = r->clients[low + n / 2].user.id < id;
        low += is_below ? n / 2 + 1 : 0;
        n = is_below ? n - n / 2 - 1 : n / 2;
    }
    return low;
}

static struct client *find_client(const struct rsock *r, uint64_t id)
{
    size_t i = index_of(r, id);
    return i < r->n_clients && r->clients[i].user.id == id ? &r->clients[i] : NULL;
}

static bool has_ended(const struct rsock *r, const struct client *c)
{
    return c->fd < r->n_descriptors && c->user.id <= r->ended_ids[c->fd];
}

/* A connection has sent its first message, or has ended without one. If more connections do so than
 * were admitted, the surplus failed their handshakes. The monitor cannot say that (sock.h). */
static void end_silence(struct rsock *r)
{
    struct security *security = r->server.net->security;
    if (r->n_silent > 0)
        r->n_silent--;
    else if (security)
        security_note(security, REFUSED_HANDSHAKE, "", "",
                      "no CURVE handshake with an allowed key, for this server's key");
}

/* False: the peer chose its own routing id. A later connection could choose the same one, and get
 * this one's answers. */
static bool add_client(struct rsock *r, struct zap_user user, struct bytes route, int fd)
{
    if (route.len != ROUTE_SIZE || route.data[0] != 0 || fd < 0)
        return false;
    size_t i = index_of(r, user.id);
    r->clients = grow(r->clients, &r->cap_clients, r->n_clients + 1, sizeof *r->clients);
    struct client *c = &r->clients[i];
    memmove(c + 1, c, (r->n_clients++ - i) * sizeof *c);
    *c = (struct client){.user = user, .fd = (size_t)fd, .unsent = unsent_open()};
    memcpy(c->route, route.data, ROUTE_SIZE);
    if (has_ended(r, c))
        r->has_endings = true;
    else
        end_silence(r);
    return true;
}

/* The socket is empty, so the clients that had ended before have no message left. */
static void finish_endings(struct rsock *r)
{
    for (size_t i = 0; i < r->n_clients; i++) {
        struct client *c = &r->clients[i];
        if (!c->is_over && has_ended(r, c)) {
            c->is_over = true;
            r->n_over++;
        }
    }
    r->has_endings = false;
}

static bool take_closed(struct server *server, struct peer *closed)
{
    struct rsock *r = (struct rsock *)server;
    if (r->n_over == 0)
        return false;
    struct client *c = r->clients;
    while (!c->is_over)
        c++;
    closed->id = c->user.id;
    server->sender.key = c->user.key;
    unsent_close(c->unsent);
    r->n_over--;
    memmove(c, c + 1, (--r->n_clients - (size_t)(c - r->clients)) * sizeof *c);
    return true;
}

/* --- handshakes and endings --- */

static void note_ending(struct rsock *r, size_t fd)
{
    struct net *n = r->server.net;
    bool has_spoken = false;
    for (size_t i = 0; i < r->n_clients; i++)
        has_spoken |= r->clients[i].fd == fd && !has_ended(r, &r->clients[i]);
    if (!has_spoken)
        end_silence(r);
    r->ended_ids = grow(r->ended_ids, &r->n_descriptors, fd + 1, sizeof *r->ended_ids);
    r->ended_ids[fd] = atomic_load(&n->last_peer);
    r->has_endings = r->data.may_read = true;
    if (n->security)
        (void)atomic_fetch_add_explicit(&n->security->counters.ended, 1, memory_order_relaxed);
}

static void read_monitor(struct rsock *r, size_t max_events)
{
    int fd;
    for (size_t i = 0; i < max_events && monitor_next(&r->monitor, &fd); i++) {
        if (fd >= 0)
            note_ending(r, (size_t)fd);
    }
}

static void judge(struct rsock *r, const struct zap_request *q)
{
    struct net *n = r->server.net;
    struct zap_user user = {.key = SENDER_NO_KEY};
    if (n->security && !(q->has_key && security_admit(n->security, q->key, r->server.required,
                                                      r->server.guests, q->address, &user.key))) {
        zap_answer(&r->zap, q, NULL);
        return;
    }
    r->monitor.may_read = true;
    read_monitor(r, SIZE_MAX);
    user.id = atomic_fetch_add(&n->last_peer, 1) + 1;
    r->n_silent++;
    zap_answer(&r->zap, q, &user);
}

/* --- receiving --- */

/* False: the message is dropped. */
static bool keep_message(struct rsock *r, zmq_msg_t *route, zmq_msg_t *body)
{
    struct zap_user *user = &r->next_user;
    return zap_user_of(body, user) &&
           (find_client(r, user->id) ||
            add_client(r, *user, part_bytes(route), zmq_msg_get(body, ZMQ_SRCFD))) &&
           frame_copy(&r->next, part_bytes(body)) == ERR_OK;
}

static bool has_budget(const struct rsock *r)
{
    return r->turn_bytes < TURN_BYTES && r->turn_idle_steps < TURN_IDLE_STEPS;
}

/* Reads ahead by one message, because libzmq also signals when no message has come. */
static void read_next(struct rsock *r)
{
    while (!r->next.full && r->data.may_read && has_budget(r)) {
        zmq_msg_t parts[2];
        size_t n = sock_recv(&r->data, parts, 2);
        if (n > 0 && !(n == 2 && keep_message(r, &parts[0], &parts[1]))) {
            r->server.dropped++;
            r->turn_idle_steps++;
        }
        parts_close(parts, n, 2);
    }
    if (r->has_endings && !r->next.full && !r->data.may_read)
        finish_endings(r);
}

static bool receive(struct server *server, struct peer *from, struct frame *f)
{
    struct rsock *r = (struct rsock *)server;
    for (read_next(r); r->next.full; read_next(r)) {
        struct peer peer = {r->next_user.id};
        frame_move(f, &r->next);
        r->turn_bytes += f->bytes.len;
        if (server_admit(server, &peer, r->next_user.key, frame_bytes(f))) {
            *from = peer;
            return true;
        }
        r->turn_idle_steps++;
    }
    frame_close(f);
    return false;
}

/* --- sending --- */

static bool send_message(struct server *server, const struct peer *to, struct bytes message)
{
    struct rsock *r = (struct rsock *)server;
    const struct client *c = find_client(r, to->id);
    return c && !has_ended(r, c) && parcels_put(&r->parcels, c->unsent, c->route, message);
}

static void flush(void *server)
{
    struct rsock *r = server;
    r->server.dropped += parcels_send(&r->parcels, &r->data);
}

/* --- the server as a source --- */

static msec_t due_ms(const void *server)
{
    const struct rsock *r = server;
    return r->zap.may_read || r->monitor.may_read ? 0 : NEVER_MS;
}

static void drive(void *server, msec_t now)
{
    struct rsock *r = server;
    struct zap_request request;
    (void)now;
    r->turn_bytes = r->turn_idle_steps = 0;
    read_monitor(r, TURN_EVENTS);
    for (int i = 0; i < TURN_HANDSHAKES && zap_next(&r->zap, &request); i++)
        judge(r, &request);
    read_next(r);
}

static bool is_ready(void *server, bool will_sleep)
{
    const struct rsock *r = server;
    (void)will_sleep;
    return r->next.full || r->data.may_read || r->has_endings || r->n_over > 0;
}

/* --- opening and closing --- */

static void close_rsock(struct server *server)
{
    struct rsock *r = (struct rsock *)server;
    flush(r);
    sock_close(&r->data);
    sock_close(&r->monitor);
    sock_close(&r->zap);
    context_close(r->context);
    source_close(&server->source);
    for (size_t i = 0; i < r->n_clients; i++)
        unsent_close(r->clients[i].unsent);
    frame_close(&r->next);
    free(r->clients);
    free(r->ended_ids);
    free(r);
}

/* libzmq reads a filter in its socket's family: on IPv6 it would map "10.0.0.0/24", and compare
 * only the first 24 of the 128 bits. Without any filter it accepts all, so a subnet that an IPv4
 * socket cannot meet becomes one that no peer has. */
static bool add_filter(struct sock *s, struct subnet subnet, bool is_v4_socket)
{
    char text[SUBNET_TEXT_SIZE + sizeof "::ffff:"], address[IP_TEXT_SIZE];
    ip_format(subnet.address, address);
    if (ip_is_v4(subnet.address) == is_v4_socket)
        subnet_format(subnet, text);
    else if (is_v4_socket)
        (void)snprintf(text, sizeof text, "0.0.0.0/%d", subnet_has_all_ipv4(subnet) ? 0 : 32);
    else
        (void)snprintf(text, sizeof text, "::ffff:%s/%u", address, subnet.prefix);
    return sock_set_bytes(s, ZMQ_TCP_ACCEPT_FILTER, text, strlen(text));
}

static bool set_options(struct sock *s, const struct net *n, bool is_v4)
{
    static const char DOMAIN[] = "oneid"; /* without one, a plain server skips ZAP */
    if (!sock_set(s, ZMQ_IPV6, !is_v4))
        return false;
    for (size_t i = 0; i < n->n_subnets; i++) {
        if (!add_filter(s, n->subnets[i], is_v4))
            return false;
    }
    return sock_set(s, ZMQ_ROUTER_MANDATORY, 1) && sock_set(s, ZMQ_LINGER, LINGER_MS) &&
           sock_set(s, ZMQ_BACKLOG, BACKLOG) &&
           sock_set_bytes(s, ZMQ_ZAP_DOMAIN, DOMAIN, strlen(DOMAIN)) &&
           (!n->security ||
            (sock_set(s, ZMQ_CURVE_SERVER, 1) &&
             sock_set_bytes(s, ZMQ_CURVE_SECRETKEY, n->security->own.secret_key, CURVE_KEY)));
}

static bool listen_at(struct rsock *r, struct ip_port at)
{
    static const struct source_ops OPS = {flush, due_ms, drive, is_ready};
    struct server *s = &r->server;
    size_t size = sizeof s->endpoint;
    endpoint_format(at, s->endpoint);
    r->context = context_open();
    return r->context && source_init(&s->source, &OPS) &&
           zap_open(&r->zap, r->context, &s->source) &&
           sock_open(&r->data, r->context, ZMQ_ROUTER, &s->source) &&
           sock_set_tcp(&r->data, s->max_message, UNACKNOWLEDGED_MS) &&
           set_options(&r->data, s->net, ip_is_v4(at.ip)) &&
           monitor_open(&r->monitor, &r->data, r->context, ZMQ_EVENT_DISCONNECTED) &&
           zmq_bind(r->data.zmq, s->endpoint) == 0 &&
           zmq_getsockopt(r->data.zmq, ZMQ_LAST_ENDPOINT, s->endpoint, &size) == 0;
}

struct server *rsock_open(struct net *n, struct ip_port at, size_t max_message)
{
    static const struct server_ops OPS = {receive, take_closed, send_message, close_rsock};
    struct rsock *r = zalloc_or_abort(sizeof *r);
    server_init(&r->server, &OPS, n, max_message);
    if (listen_at(r, at))
        return &r->server;
    int sys = errno;
    close_rsock(&r->server);
    errno = sys;
    return NULL;
}

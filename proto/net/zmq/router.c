/* libzmq tells of a connection in three places that share no name for it:
 *
 *   the ZAP request   has the key; our answer gives the connection its id
 *   each message      has that id, the routing id and the descriptor
 *   the monitor       has only the descriptor of a connection that ended
 *
 * Descriptors are reused, so an ending is noted as "all ids so far, on this descriptor". The
 * monitor is emptied before each new id, and libzmq reports an ending before it reuses the
 * descriptor. So a later connection always has a higher id.
 *
 * The ending of a connection without a message cannot be traced to its key. So a connection counts
 * against its key's limit from its first message on. */
#include "router.h"

#include "backlog.h"
#include "keys/keyring.h"
#include "net.h"
#include "parcel.h"
#include "zap.h"

#include <base/alloc.h>

#include <assert.h>
#include <errno.h>
#include <stdio.h>
#include <stdlib.h>

enum {
    GENERATED_ROUTE_SIZE = 5, /* of the routing ids that libzmq makes */
    PARTS_MAX = 3,
    TURN_HANDSHAKES = 16,
    TURN_EVENTS = 1024,
    TURN_BYTES = 8 << 20,
    TURN_IDLE_STEPS = 1024 /* dropped, denied and diverted messages */
};

/* The resources of a key at a bounded server with keys; otherwise those of a connection. */
struct usage {
    struct backlog backlog;
    struct unsent *unsent;
    uint32_t connections;
};

/* A connection that has sent a message. */
struct client {
    struct zap_user user;
    size_t fd;
    uint8_t *route; /* its routing id */
    size_t route_len;
    struct usage *usage;
    size_t n_waiting;   /* its messages in the backlog */
    bool is_counted;    /* in usage->connections */
    bool has_delimiter; /* as its latest message */
    bool is_over;       /* it has ended, and all its messages are read */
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

    bool is_bounded;
    struct usage **keys; /* by number, or NULL; they outlive their connections */
    size_t cap_keys;
    struct ring ready; /* of backlogs */
    bool is_backlog_next;

    struct frame next; /* received, but not taken yet */
    struct peer next_from;
    uint64_t turn_bytes, turn_idle_steps; /* spent in this turn */
};

/* --- look-ups --- */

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

/* --- budgets --- */

static bool is_by_key(const struct rsock *r)
{
    return r->is_bounded && r->server.net->security;
}

static struct usage *open_usage(struct rsock *r)
{
    struct usage *u = zalloc_or_abort(sizeof *u);
    backlog_init(&u->backlog, &r->ready);
    u->unsent = unsent_open();
    return u;
}

static void close_usage(struct usage *u)
{
    if (!u)
        return;
    assert(u->backlog.bytes == 0);
    unsent_close(u->unsent);
    free(u);
}

static struct usage *usage_of_key(struct rsock *r, uint32_t key)
{
    r->keys = grow(r->keys, &r->cap_keys, (size_t)key + 1, sizeof(struct usage *));
    if (!r->keys[key])
        r->keys[key] = open_usage(r);
    return r->keys[key];
}

static struct usage *find_usage(const struct rsock *r, uint32_t key, const struct peer *peer)
{
    assert(r->is_bounded);
    if (is_by_key(r))
        return key < r->cap_keys ? r->keys[key] : NULL;
    const struct client *c = find_client(r, peer->id);
    return c ? c->usage : NULL;
}

/* False: the key may have no further connection, and that has been noted. */
static bool check_room(struct rsock *r, uint32_t key)
{
    struct net *n = r->server.net;
    if (!is_by_key(r) || usage_of_key(r, key)->connections < security_budget(n, key).connections)
        return true;
    security_note_excess(n, key, EXCESS_CONNECTIONS);
    return false;
}

static void pause_key(struct server *server, uint32_t key, const struct peer *peer, bool is_paused)
{
    struct usage *u = find_usage((struct rsock *)server, key, peer);
    if (u)
        backlog_pause(&u->backlog, is_paused);
}

static bool is_congested(const struct server *server, uint32_t key, const struct peer *peer)
{
    const struct usage *u = find_usage((const struct rsock *)server, key, peer);
    return u && unsent_bytes(u->unsent) >= security_budget(server->net, key).answer_bytes;
}

/* --- clients --- */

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

static bool is_generated(struct bytes route)
{
    return route.len == GENERATED_ROUTE_SIZE && route.data[0] == 0;
}

/* NULL: its routing id is refused. Routers and nodes never choose their own. */
static struct client *add_client(struct rsock *r, struct zap_user user, struct bytes route, int fd)
{
    if (fd < 0 || route.len == 0 || route.len > UINT8_MAX ||
        !(r->is_bounded || is_generated(route)))
        return NULL;
    size_t i = index_of(r, user.id);
    r->clients = grow(r->clients, &r->cap_clients, r->n_clients + 1, sizeof *r->clients);
    struct client *c = &r->clients[i];
    memmove(c + 1, c, (r->n_clients++ - i) * sizeof *c);
    *c = (struct client){.user = user,
                         .fd = (size_t)fd,
                         .route = alloc_or_abort(route.len),
                         .route_len = route.len,
                         .usage = is_by_key(r) ? usage_of_key(r, user.key) : open_usage(r)};
    memcpy(c->route, route.data, route.len);
    if (has_ended(r, c))
        r->has_endings = true;
    else
        end_silence(r);
    return c;
}

static void close_client(struct rsock *r, struct client *c)
{
    if (c->n_waiting > 0)
        backlog_drop(&c->usage->backlog, (struct peer){c->user.id});
    if (!is_by_key(r))
        close_usage(c->usage);
    free(c->route);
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
    close_client(r, c);
    r->n_over--;
    memmove(c, c + 1, (--r->n_clients - (size_t)(c - r->clients)) * sizeof *c);
    return true;
}

/* --- handshakes and endings --- */

static void note_ending(struct rsock *r, size_t fd)
{
    struct net *n = r->server.net;
    bool has_spoken = false;
    for (size_t i = 0; i < r->n_clients; i++) {
        struct client *c = &r->clients[i];
        if (c->fd == fd && !has_ended(r, c)) {
            has_spoken = true;
            c->usage->connections -= c->is_counted;
            c->is_counted = false;
        }
    }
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

static void empty_monitor(struct rsock *r)
{
    r->monitor.may_read = true;
    read_monitor(r, SIZE_MAX);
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
    empty_monitor(r);
    if (!check_room(r, user.key)) {
        zap_answer_busy(&r->zap, q);
        return;
    }
    sock_poll(&r->data); /* frees the routing id of a client that connects again */
    user.id = atomic_fetch_add(&n->last_peer, 1) + 1;
    r->n_silent++;
    zap_answer(&r->zap, q, &user);
}

/* --- receiving --- */

/* The parts are the routing id, perhaps a delimiter, and the body. False: the message is dropped.
 */
static bool keep_message(struct rsock *r, zmq_msg_t *parts, size_t n)
{
    struct zap_user user;
    if (n < 2 || !zap_user_of(&parts[1], &user))
        return false;
    bool has_delimiter = r->is_bounded && n == PARTS_MAX && zmq_msg_size(&parts[1]) == 0;
    if (n > 2 && !has_delimiter) {
        security_note_excess(r->server.net, user.key, EXCESS_PROTOCOL);
        return false;
    }
    zmq_msg_t *body = &parts[n - 1];
    struct client *c = find_client(r, user.id);
    if (!c)
        c = add_client(r, user, part_bytes(&parts[0]), zmq_msg_get(body, ZMQ_SRCFD));
    if (!c)
        return false;
    c->has_delimiter = has_delimiter;
    r->next_from.id = user.id;
    return frame_copy(&r->next, part_bytes(body)) == ERR_OK;
}

static bool has_budget(const struct rsock *r)
{
    return r->turn_bytes < TURN_BYTES && r->turn_idle_steps < TURN_IDLE_STEPS;
}

/* Reads ahead by one message, because libzmq also signals when no message has come. */
static void read_next(struct rsock *r)
{
    while (!r->next.full && r->data.may_read && has_budget(r)) {
        zmq_msg_t parts[PARTS_MAX];
        size_t n = sock_recv(&r->data, parts, PARTS_MAX);
        if (n > 0 && !keep_message(r, parts, n)) {
            r->server.dropped++;
            r->turn_idle_steps++;
        }
        parts_close(parts, n, PARTS_MAX);
    }
    if (r->has_endings && !r->next.full && !r->data.may_read)
        finish_endings(r);
}

/* True: the message is refused, or has gone into the backlog. */
static bool divert(struct rsock *r, struct client *c, struct frame *f)
{
    struct server *s = &r->server;
    struct peer from = {c->user.id};
    if (!c->is_counted && !has_ended(r, c)) {
        if (!check_room(r, c->user.key)) {
            server_refuse(s, &from, frame_bytes(f), ERR_BUSY, "the key has too many connections");
            return true;
        }
        c->is_counted = true;
        c->usage->connections++;
    }
    if (!backlog_is_in_use(&c->usage->backlog))
        return false;
    bool is_reader = security_budget(s->net, c->user.key).is_reader;
    if (backlog_put(&c->usage->backlog, from, f,
                    is_reader ? BACKLOG_READER_BYTES : BACKLOG_WRITER_BYTES)) {
        c->n_waiting++;
    } else {
        security_note_excess(s->net, c->user.key, EXCESS_SHARE);
        server_refuse(s, &from, frame_bytes(f), ERR_BUSY, "the key is over its limits");
    }
    return true;
}

/* These three return the sender of `f`. NULL: no message. */
static struct client *take_new(struct rsock *r, struct frame *f)
{
    for (read_next(r); r->next.full; read_next(r)) {
        struct client *c = find_client(r, r->next_from.id);
        frame_move(f, &r->next);
        r->turn_bytes += f->bytes.len;
        r->server.dropped += !c; /* libzmq may hand over a last message after the ending */
        if (c && !divert(r, c, f))
            return c;
        r->turn_idle_steps++;
    }
    return NULL;
}

static struct client *take_waiting(struct rsock *r, struct frame *f)
{
    struct peer from;
    if (!backlog_take(&r->ready, &from, f))
        return NULL;
    struct client *c = find_client(r, from.id);
    assert(c && c->n_waiting > 0);
    c->n_waiting--;
    return c;
}

/* The socket and the backlogs take turns. Pauses bound the bytes that backlogs give in a turn. */
static struct client *take_next(struct rsock *r, struct frame *f)
{
    r->is_backlog_next = !r->is_backlog_next;
    struct client *c = r->is_backlog_next ? take_waiting(r, f) : NULL;
    if (!c)
        c = take_new(r, f);
    return c ? c : take_waiting(r, f);
}

static bool receive(struct server *server, struct peer *from, struct frame *f)
{
    struct rsock *r = (struct rsock *)server;
    for (const struct client *c; (c = take_next(r, f));) {
        struct peer peer = {c->user.id};
        if (server_admit(server, &peer, c->user.key, frame_bytes(f))) {
            *from = peer;
            return true;
        }
        if (++r->turn_idle_steps >= TURN_IDLE_STEPS)
            break;
    }
    frame_close(f);
    return false;
}

/* --- sending --- */

static bool may_send(const struct rsock *r, const struct client *c)
{
    if (!r->is_bounded)
        return true;
    struct budget budget = security_budget(r->server.net, c->user.key);
    size_t unsent = unsent_bytes(c->usage->unsent);
    /* Later in a turn, the bytes include answers that the client could not read yet. */
    if (unsent >= budget.unsent_max || (unsent >= budget.answer_bytes && !r->parcels.first))
        security_note_excess(r->server.net, c->user.key, EXCESS_UNREAD);
    return unsent < budget.unsent_max;
}

static bool send_message(struct server *server, const struct peer *to, struct bytes message)
{
    struct rsock *r = (struct rsock *)server;
    const struct client *c = find_client(r, to->id);
    if (!c || has_ended(r, c) || !may_send(r, c))
        return false;
    struct parcel_route route = {to->id, bytes_of(c->route, c->route_len), c->has_delimiter};
    return parcels_put(&r->parcels, c->usage->unsent, &route, message);
}

/* libzmq reports an ending before it frees the routing id. A generated id is told to nobody, so the
 * endings up to the last handshake are enough for it. That saves two system calls an answer. */
static bool is_gone(void *server, uint64_t connection)
{
    struct rsock *r = server;
    const struct client *c = find_client(r, connection);
    if (c && !is_generated(bytes_of(c->route, c->route_len)))
        empty_monitor(r);
    return !c || has_ended(r, c);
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
    return r->next.full || r->data.may_read || r->has_endings || r->n_over > 0 ||
           ring_next(&r->ready);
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
        close_client(r, &r->clients[i]);
    for (size_t i = 0; i < r->cap_keys; i++)
        close_usage(r->keys[i]);
    free(r->keys);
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
           (!r->is_bounded || sock_set(&r->data, ZMQ_HANDSHAKE_IVL, HANDSHAKE_MS)) &&
           set_options(&r->data, s->net, ip_is_v4(at.ip)) &&
           monitor_open(&r->monitor, &r->data, r->context, ZMQ_EVENT_DISCONNECTED) &&
           zmq_bind(r->data.zmq, s->endpoint) == 0 &&
           zmq_getsockopt(r->data.zmq, ZMQ_LAST_ENDPOINT, s->endpoint, &size) == 0;
}

static struct server *open_rsock(struct net *n, struct ip_port at, size_t max_message,
                                 bool is_bounded)
{
    static const struct server_ops OPS = {receive,     take_closed, send_message,
                                          close_rsock, pause_key,   is_congested};
    struct rsock *r = zalloc_or_abort(sizeof *r);
    server_init(&r->server, &OPS, n, max_message);
    r->is_bounded = is_bounded;
    r->parcels = (struct parcels){.is_gone = is_gone, .ctx = r};
    ring_init(&r->ready, NULL);
    if (listen_at(r, at))
        return &r->server;
    int sys = errno;
    close_rsock(&r->server);
    errno = sys;
    return NULL;
}

struct server *rsock_open(struct net *n, struct ip_port at, size_t max_message)
{
    return open_rsock(n, at, max_message, false);
}

struct server *rsock_open_bounded(struct net *n, struct ip_port at, size_t max_message)
{
    return open_rsock(n, at, max_message, true);
}

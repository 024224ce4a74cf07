/* Connections: their deadlines, and who must leave when there are too many. */
#include "certificate.h"
#include "shell.h"

#include <base/alloc.h>
#include <base/hash.h>

#include <gnutls/gnutls.h>
#include <netinet/in.h>
#include <stdlib.h>
#include <sys/ioctl.h>
#include <sys/socket.h>

static void dequeue(struct connection *c)
{
    struct queue *q = c->queue;
    *(c->previous ? &c->previous->next : &q->first) = c->next;
    *(c->next ? &c->next->previous : &q->last) = c->previous;
    q->n--;
    c->queue = NULL;
}

static void enqueue(struct connection *c, struct queue *q)
{
    if (c->queue)
        dequeue(c);
    c->queue = q;
    c->previous = q->last;
    c->next = NULL;
    *(q->last ? &q->last->next : &q->first) = c;
    q->last = c;
    q->n++;
    c->active_at = loop_now(c->server->gateway->loop);
}

struct connection *connection_of(struct MHD_Connection *mhd)
{
    return MHD_get_connection_info(mhd, MHD_CONNECTION_INFO_SOCKET_CONTEXT)->socket_context;
}

void connection_touch(struct connection *c, uint32_t seconds)
{
    if (!c->queue)
        return;
    enqueue(c, c->queue);
    if (seconds)
        loop_timer_start(c->server->gateway->loop, &c->deadline, (msec_t)seconds * 1000);
    else
        loop_timer_stop(c->server->gateway->loop, &c->deadline);
}

void connection_trust(struct connection *c)
{
    if (c->queue)
        enqueue(c, &c->address->known);
}

void connection_suspend(struct connection *c)
{
    connection_touch(c, 0);
    c->is_suspended = true;
    MHD_suspend_connection(c->mhd);
}

static void resume(struct connection *c)
{
    if (!c->is_suspended)
        return;
    c->is_suspended = false;
    c->server->has_work = true;
    MHD_resume_connection(c->mhd);
}

void connection_resume(struct connection *c)
{
    if (c->is_suspended)
        connection_touch(c, c->server->limits->idle_seconds);
    resume(c);
}

/* libmicrohttpd sees the hang-up in its next turn, and closes the socket. */
void connection_cut(struct connection *c, enum cut_reason reason)
{
    struct server *s = c->server;
    if (!c->queue)
        return;
    dequeue(c);
    s->n_connections--;
    s->n_cut++;
    tally_cut(s, reason);
    s->has_work = true;
    loop_timer_stop(s->gateway->loop, &c->deadline);
    if (c->exchange && reason == CUT_SLOW) { /* frees unsent bytes in the kernel */
        const struct linger reset = {.l_onoff = 1};
        (void)setsockopt(c->fd, SOL_SOCKET, SO_LINGER, &reset, sizeof reset);
    }
    (void)shutdown(c->fd, SHUT_RDWR);
    if (c->exchange)
        answer_mark_gone(c->exchange);
    connection_resume(c);
}

static void cut_in_queue(struct queue *q, bool (*test)(const struct connection *c),
                         enum cut_reason reason)
{
    for (struct connection *c = q->first, *next; c; c = next) {
        next = c->next;
        if (test(c))
            connection_cut(c, reason);
    }
}

void connections_cut_if(struct server *s, bool (*test)(const struct connection *c),
                        enum cut_reason reason)
{
    for (size_t i = 0; i < ADDRESS_GROUPS; i++) {
        cut_in_queue(&s->addresses[i].strangers, test, reason);
        cut_in_queue(&s->addresses[i].known, test, reason);
    }
}

static void on_deadline(void *ctx)
{
    struct connection *c = ctx;
    connection_cut(c, c->has_served && !c->exchange ? CUT_IDLE : CUT_SLOW);
}

/* A client may close its side and still wait for a short answer, so only handlers that care lose
 * it. */
static void on_hangup(void *ctx, int fd, unsigned events)
{
    struct connection *c = ctx;
    const struct exchange *x = c->exchange;
    (void)fd;
    (void)events;
    c->has_hung_up = true;
    if (x && x->stage == STAGE_HANDLING && (x->is_stream || x->gone.run))
        connection_cut(c, CUT_LEFT);
}

static void on_handshake_data(void *ctx, int fd, unsigned events)
{
    struct connection *c = ctx;
    (void)events;
    (void)loop_watch(c->server->gateway->loop, fd, LOOP_HANGUP, on_hangup, c);
    loop_timer_start(c->server->gateway->loop, &c->handshake, 1);
    resume(c);
}

static gnutls_session_t session_of(const struct connection *c)
{
    return MHD_get_connection_info(c->mhd, MHD_CONNECTION_INFO_GNUTLS_SESSION)->tls_session;
}

/* A session has no description until then. */
static bool has_shaken_hands(const struct connection *c)
{
    char *description = gnutls_session_get_desc(session_of(c));
    bool is_complete = description != NULL;
    gnutls_free(description);
    return is_complete;
}

/* libmicrohttpd spins while a TLS handshake waits for the client, so the connection is suspended
 * between its packets. Never later: then an empty socket says nothing, because GnuTLS may hold
 * decrypted bytes, and libmicrohttpd an answer of its own. This runs between two MHD_run. */
static void pause_handshake(void *ctx)
{
    struct connection *c = ctx;
    struct loop *loop = c->server->gateway->loop;
    int unread = 0;
    if (!c->queue || c->exchange || has_shaken_hands(c) || ioctl(c->fd, FIONREAD, &unread) != 0)
        return;
    if (unread > 0 || gnutls_record_get_direction(session_of(c)) == 1) { /* 1: it is writing */
        loop_timer_start(loop, &c->handshake, 1);
    } else if (loop_watch(loop, c->fd, LOOP_READ, on_handshake_data, c)) {
        c->is_suspended = true;
        MHD_suspend_connection(c->mhd);
    }
}

/* One IPv6 subscriber has a whole /64. */
static struct address *address_of(struct server *s, struct MHD_Connection *mhd)
{
    struct ip_port from = ip_from_socket(
        MHD_get_connection_info(mhd, MHD_CONNECTION_INFO_CLIENT_ADDRESS)->client_addr);
    struct bytes key = bytes_of(from.ip.bytes, ip_is_v4(from.ip) ? 16 : 8);
    return &s->addresses[hash64_seed(key, s->seed) % ADDRESS_GROUPS];
}

static struct connection *stalest_of_busiest_address(struct server *s)
{
    const struct address *busiest = s->addresses;
    for (const struct address *a = s->addresses; a < s->addresses + ADDRESS_GROUPS; a++) {
        if (a->strangers.n + a->known.n > busiest->strangers.n + busiest->known.n)
            busiest = a;
    }
    struct connection *stranger = busiest->strangers.first, *known = busiest->known.first;
    return stranger && (!known || stranger->active_at <= known->active_at) ? stranger : known;
}

static struct connection *admit(struct server *s, struct MHD_Connection *mhd)
{
    struct connection *c = alloc_or_abort(sizeof *c);
    *c = (struct connection){
        .server = s,
        .mhd = mhd,
        .fd = MHD_get_connection_info(mhd, MHD_CONNECTION_INFO_CONNECTION_FD)->connect_fd,
        .address = address_of(s, mhd),
        .deadline = {.fire = on_deadline, .ctx = c},
        .handshake = {.fire = pause_handshake, .ctx = c}};
    if (c->address->strangers.n >= s->limits->connections_per_address)
        connection_cut(c->address->strangers.first, CUT_CROWDED);
    else if (s->n_connections >= s->limits->connections)
        connection_cut(stalest_of_busiest_address(s), CUT_CROWDED);
    s->n_connections++;
    enqueue(c, &c->address->strangers);
    connection_touch(c, s->limits->request_seconds);
    if (s->certificate) {
        c->certificate = certificate_serve(s->certificate, session_of(c));
        loop_timer_start(s->gateway->loop, &c->handshake, 1);
    }
    /* libmicrohttpd does not watch a suspended connection. */
    if (!loop_watch(s->gateway->loop, c->fd, LOOP_HANGUP, on_hangup, c))
        connection_cut(c, CUT_CROWDED);
    return c;
}

static void forget(struct connection *c)
{
    struct server *s = c->server;
    request_detach(c);
    if (c->queue) {
        dequeue(c);
        s->n_connections--;
    } else {
        s->n_cut--;
    }
    loop_timer_stop(s->gateway->loop, &c->deadline);
    loop_timer_stop(s->gateway->loop, &c->handshake);
    loop_unwatch(s->gateway->loop, c->fd);
    buf_free(&c->target);
    certificate_release(c->certificate);
    free(c);
}

/* libmicrohttpd reports the end before it closes the socket, so no descriptor is stale. */
void connection_on_change(void *server, struct MHD_Connection *mhd, void **state,
                          enum MHD_ConnectionNotificationCode change)
{
    if (change == MHD_CONNECTION_NOTIFY_STARTED)
        *state = admit(server, mhd);
    else if (*state)
        forget(*state);
}

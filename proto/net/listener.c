/* The servers of our own carrier: a listening socket and its connections.
 *
 * A connection is a stranger until its handshake has succeeded. endpoint_wait drives strangers,
 * within fixed budgets. After that the connection has an id, and only server_recv reads from it.
 * At a bounded server it also has an account, and is parked while that forbids reading. */
#include "account.h"
#include "connection.h"
#include "keys/keyring.h"
#include "net.h"
#include "tarpit.h"

#include <base/alloc.h>
#include <base/hash.h>

#include <assert.h>
#include <errno.h>
#include <poll.h>
#include <stdlib.h>
#include <sys/epoll.h>
#include <sys/resource.h>
#include <sys/socket.h>
#include <unistd.h>

enum {
    ACCEPT_PAUSE_MS = 50, /* after the process has run out of descriptors or memory */
    PARKED_MS = 10,       /* between two looks at parked connections */
    READER_SOCKET_BYTES = 128 << 10,
    /* Budgets of one turn. A handshake takes three steps, so they keep up with the accepts. */
    TURN_ACCEPTS = 1,
    TURN_HANDSHAKE_STEPS = 4,
    TURN_BYTES = 8 << 20,
    TURN_IDLE_STEPS = 1024 /* steps of server_recv that yield no message; each ending is one */
};

struct client {
    struct connection connection;
    struct listener *listener;
    uint64_t id;      /* 0: a stranger */
    uint32_t key;     /* its number (keyring.h) */
    bool was_revoked; /* at the last sweep */
    struct ip address;
    msec_t begin_ms, deadline_ms; /* of the handshake */
    size_t siblings;              /* other strangers with this address */
    struct ring in_strangers, in_input, in_output, in_parked;
    struct account *account; /* NULL: a stranger, or the server is not bounded */
    struct account own;      /* on a plain net */
    struct holding held;     /* as booked in the account */
};

struct ending {
    uint64_t id;
    uint32_t key;
};

struct listener {
    struct server server;
    struct watcher socket;
    msec_t accept_ms, trim_ms, unpark_ms; /* when each is due */

    struct ring strangers; /* oldest first */
    size_t n_strangers;
    struct tarpit tarpit;
    struct client **clients; /* all others, by rising id */
    size_t n_clients, cap_clients;
    struct ring stranger_input, input, output; /* connections with work, in the order of service */

    bool is_bounded;
    struct account **accounts; /* KEYS_MAX, by key; they outlive the key's connections */
    struct ring parked;        /* connections and handshakes that wait for their account */
    msec_t now;                /* of this turn */

    uint64_t turn_bytes, turn_idle_steps;  /* spent in this turn */
    struct ending closed[TURN_IDLE_STEPS]; /* a circular buffer */
    uint64_t n_closed, n_closed_taken;
};

/* --- accounts --- */

static void note_excess(const struct client *c, enum excess excess)
{
    security_note_excess(c->listener->server.net, c->key, excess);
}

static void book(struct client *c)
{
    struct connection *k = &c->connection;
    if (!account_may_keep_buffers(c->account))
        connection_shrink(k);
    size_t unsent = connection_unsent(k);
    account_book(c->account, &c->held,
                 (struct holding){connection_unread(k), unsent, k->in.buf.cap + k->out.buf.cap});
}

static struct account *account_for(struct listener *s, struct client *c)
{
    if (c->key == SENDER_NO_KEY)
        return &c->own;
    if (!s->accounts[c->key]) {
        s->accounts[c->key] = zalloc_or_abort(sizeof(struct account));
        s->accounts[c->key]->budget = security_budget(s->server.net, c->key);
    }
    return s->accounts[c->key];
}

static void renew_budget(struct listener *s, struct client *c)
{
    c->account->budget = security_budget(s->server.net, c->key);
    size_t max = account_max_message(c->account);
    c->connection.zmtp.max_message = max < s->server.max_message ? max : s->server.max_message;
}

static bool has_room(const struct listener *s, const struct client *c, const struct account *a)
{
    size_t siblings = 0;
    for (size_t i = 0; s->n_clients >= SERVER_ADDRESS_CONNECTIONS_MAX && i < s->n_clients; i++)
        siblings += ip_equal(s->clients[i]->address, c->address);
    return siblings < SERVER_ADDRESS_CONNECTIONS_MAX &&
           (a->connections == 0 || a->connections < a->budget.connections);
}

static void join_account(struct listener *s, struct client *c)
{
    c->account = account_for(s, c);
    c->account->connections++;
    renew_budget(s, c);
    if (c->account->budget.is_reader)
        connection_bound_socket(&c->connection, READER_SOCKET_BYTES);
}

static void leave_account(struct listener *s, struct client *c)
{
    account_charge_waste(c->account, c->held.input + c->held.unsent, s->now);
    account_book(c->account, &c->held, (struct holding){0});
    (void)account_finish(c->account, c->id, 0);
    c->account->connections--;
}

static bool may_read(const struct listener *s, struct client *c)
{
    return !c->account || account_may_read(c->account, c->id, &c->held, s->now);
}

/* --- connections --- */

static void schedule(struct client *c)
{
    struct listener *s = c->listener;
    if (c->account)
        book(c);
    if (connection_has_input(&c->connection))
        ring_append(c->id ? &s->input : &s->stranger_input, &c->in_input);
    if (c->connection.is_writable && connection_unsent(&c->connection) > 0)
        ring_append(&s->output, &c->in_output);
}

static void on_client_event(void *client, uint32_t events)
{
    struct client *c = client;
    connection_note(&c->connection, events);
    schedule(c);
}

static void free_client(struct client *c)
{
    struct security *security = c->listener->server.net->security;
    if (security)
        (void)atomic_fetch_add_explicit(&security->counters.ended, 1, memory_order_relaxed);
    ring_remove(&c->in_input);
    ring_remove(&c->in_output);
    ring_remove(&c->in_parked);
    connection_close(&c->connection);
    free(c);
}

/* The index of the first client with at least this id. */
static size_t index_of(const struct listener *s, uint64_t id)
{
    size_t low = 0, high = s->n_clients;
    while (low < high) {
        size_t middle = low + (high - low) / 2;
        if (s->clients[middle]->id < id)
            low = middle + 1;
        else
            high = middle;
    }
    return low;
}

static struct client *find_client(const struct listener *s, uint64_t id)
{
    size_t i = index_of(s, id);
    return i < s->n_clients && s->clients[i]->id == id ? s->clients[i] : NULL;
}

static bool add_client(struct listener *s, struct client *c)
{
    if (s->n_clients == s->cap_clients) {
        size_t cap = s->cap_clients ? 2 * s->cap_clients : 16;
        struct client **more = realloc(s->clients, cap * sizeof *more);
        if (!more)
            return false;
        s->clients = more;
        s->cap_clients = cap;
    }
    c->id = atomic_fetch_add(&s->server.net->last_peer, 1) + 1;
    s->clients[s->n_clients++] = c;
    if (s->is_bounded)
        join_account(s, c);
    return true;
}

static void end_client(struct listener *s, struct client *c)
{
    size_t i = index_of(s, c->id);
    s->n_clients--;
    memmove(&s->clients[i], &s->clients[i + 1], (s->n_clients - i) * sizeof *s->clients);
    s->closed[s->n_closed++ % TURN_IDLE_STEPS] = (struct ending){c->id, c->key};
    if (s->n_closed - s->n_closed_taken > TURN_IDLE_STEPS)
        s->n_closed_taken++;
    if (c->account)
        leave_account(s, c);
    free_client(c);
}

static bool take_closed(struct server *server, struct peer *closed)
{
    struct listener *s = (struct listener *)server;
    if (s->n_closed_taken == s->n_closed)
        return false;
    struct ending ending = s->closed[s->n_closed_taken++ % TURN_IDLE_STEPS];
    closed->id = ending.id;
    s->server.sender.key = ending.key;
    return true;
}

/* --- strangers --- */

static uint32_t number_of(struct ip address)
{
    return (uint32_t)hash64(bytes_of(address.bytes, sizeof address.bytes));
}

static void join_strangers(struct listener *s, struct client *c)
{
    for (struct client *o = ring_next(&s->strangers); o; o = ring_next(&o->in_strangers)) {
        bool is_sibling = ip_equal(o->address, c->address);
        o->siblings += is_sibling;
        c->siblings += is_sibling;
    }
    ring_append(&s->strangers, &c->in_strangers);
    s->n_strangers++;
}

static void leave_strangers(struct listener *s, struct client *c)
{
    ring_remove(&c->in_strangers);
    s->n_strangers--;
    for (struct client *o = ring_next(&s->strangers); o; o = ring_next(&o->in_strangers))
        o->siblings -= ip_equal(o->address, c->address);
}

static void end_stranger(struct listener *s, struct client *c, const char *why)
{
    if (s->server.net->security)
        security_note(s->server.net->security, REFUSED_HANDSHAKE, "", "", why);
    tarpit_note_failure(&s->tarpit, number_of(c->address), s->now);
    leave_strangers(s, c);
    free_client(c);
}

/* Ends the oldest handshake of the address that has the most. */
static void evict_stranger(struct listener *s)
{
    struct client *victim = ring_next(&s->strangers);
    for (struct client *o = victim; o; o = ring_next(&o->in_strangers)) {
        if (o->siblings > victim->siblings)
            victim = o;
    }
    if (victim)
        end_stranger(s, victim, "too many handshakes are in progress");
}

/* The highest eighth of the descriptors stays free for links and files. Otherwise a crowd of
 * connections could keep the process from reading the list that revokes their key. */
static bool is_reserved(int fd)
{
    struct rlimit limit;
    return getrlimit(RLIMIT_NOFILE, &limit) == 0 && (rlim_t)fd >= limit.rlim_cur / 8 * 7;
}

/* Takes the socket. */
static void add_stranger(struct listener *s, int fd, struct ip address, msec_t now)
{
    bool is_welcome = !is_reserved(fd) && net_accepts(s->server.net, address);
    struct client *c = is_welcome ? malloc(sizeof *c) : NULL;
    if (!c) {
        (void)close(fd);
        return;
    }
    *c = (struct client){
        .listener = s, .key = SENDER_NO_KEY, .address = address, .deadline_ms = now + HANDSHAKE_MS};
    if (!connection_init(&c->connection, fd, &s->server.source, on_client_event, c)) {
        free(c);
        return;
    }
    c->begin_ms = now + tarpit_delay_ms(&s->tarpit, number_of(address), now);
    ring_init(&c->in_strangers, c);
    ring_init(&c->in_input, c);
    ring_init(&c->in_output, c);
    ring_init(&c->in_parked, c);
    struct zmtp_options o = {.is_server = true,
                             .max_message = s->server.max_message,
                             .own = s->server.net->security ? &s->server.net->security->own : NULL};
    connection_begin(&c->connection, &o);
    schedule(c);
    join_strangers(s, c);
    if (s->n_strangers > SERVER_HANDSHAKES_MAX)
        evict_stranger(s);
}

static void on_listener_event(void *server, uint32_t events)
{
    struct listener *s = server;
    (void)events;
    if (s->accept_ms == NEVER_MS)
        s->accept_ms = 0;
}

static void accept_some(struct listener *s, msec_t now)
{
    for (int i = 0; i < TURN_ACCEPTS && now >= s->accept_ms; i++) {
        struct sockaddr_storage from = {0};
        socklen_t size = sizeof from;
        int fd =
            accept4(s->socket.fd, (struct sockaddr *)&from, &size, SOCK_NONBLOCK | SOCK_CLOEXEC);
        if (fd >= 0)
            add_stranger(s, fd, ip_from_socket(&from).ip, now);
        else if (errno == EAGAIN)
            s->accept_ms = NEVER_MS;
        else if (errno != ECONNABORTED)
            s->accept_ms = now + ACCEPT_PAUSE_MS;
    }
}

static void check_key(struct listener *s, struct client *c)
{
    char address[IP_TEXT_SIZE];
    struct zmtp *z = &c->connection.zmtp;
    ip_format(c->address, address);
    if (!security_admit(s->server.net->security, z->curve.peer, s->server.required,
                        s->server.guests, address, &c->key))
        zmtp_judge(z, false, &c->connection.out.buf);
}

/* The stranger is authenticated. A key that connects too often waits here, also for a refusal. */
static void let_in(struct listener *s, struct client *c)
{
    struct account *a = s->is_bounded ? account_for(s, c) : NULL;
    if (a && !c->connection.is_ending && !account_pay_connect(a, s->now)) {
        ring_append(&s->parked, &c->in_parked);
        return;
    }
    if (a && !has_room(s, c, a)) {
        note_excess(c, EXCESS_CONNECTIONS);
        end_stranger(s, c, "its key or its address has too many connections");
    } else if (!add_client(s, c)) {
        end_stranger(s, c, "out of memory");
    } else {
        if (c->connection.zmtp.state == ZMTP_VERDICT)
            zmtp_judge(&c->connection.zmtp, true, &c->connection.out.buf);
        leave_strangers(s, c);
        ring_remove(&c->in_input);
        schedule(c);
    }
}

static void step_stranger(struct listener *s, struct client *c)
{
    const struct zmtp *z = &c->connection.zmtp;
    struct frame none = {0};
    if (s->now < c->begin_ms) {
        ring_append(&s->parked, &c->in_parked);
        return;
    }
    if (z->state != ZMTP_VERDICT && connection_step(&c->connection, &none) == ZMTP_CLIENT_KEY)
        check_key(s, c);
    if (connection_is_over(&c->connection)) {
        connection_flush(&c->connection); /* an ERROR may be pending */
        end_stranger(s, c, "no CURVE handshake with an allowed key, for this server's key");
    } else if (z->state == ZMTP_VERDICT || z->state == ZMTP_OPEN) {
        let_in(s, c);
    } else {
        schedule(c);
    }
}

static void drive_strangers(struct listener *s, msec_t now)
{
    struct client *c;
    for (int i = 0; i < TURN_HANDSHAKE_STEPS && (c = ring_pop(&s->stranger_input)); i++)
        step_stranger(s, c);
    while ((c = ring_next(&s->strangers)) && now >= c->deadline_ms)
        end_stranger(s, ring_pop(&s->strangers), "the handshake took too long");
}

/* --- parking --- */

static void unpark(struct listener *s)
{
    for (struct client *c = ring_next(&s->parked), *next; c; c = next) {
        next = ring_next(&c->in_parked);
        if (c->connection.zmtp.state == ZMTP_VERDICT) {
            let_in(s, c);
        } else if (s->now >= c->begin_ms && may_read(s, c)) {
            ring_remove(&c->in_parked);
            schedule(c);
        }
    }
    s->unpark_ms = s->now + PARKED_MS;
}

static struct account *find_account(const struct listener *s, uint32_t key, const struct peer *peer)
{
    assert(s->is_bounded);
    if (key != SENDER_NO_KEY)
        return s->accounts[key];
    struct client *c = find_client(s, peer->id);
    return c ? c->account : NULL;
}

static void pause_key(struct server *server, uint32_t key, const struct peer *peer, bool is_paused)
{
    struct listener *s = (struct listener *)server;
    struct account *a = find_account(s, key, peer);
    if (a)
        a->is_paused = is_paused;
    if (!is_paused)
        s->unpark_ms = 0;
}

static bool is_congested(const struct server *server, uint32_t key, const struct peer *peer)
{
    const struct account *a = find_account((const struct listener *)server, key, peer);
    return a && account_is_congested(a);
}

/* --- sending --- */

static bool send_message(struct server *server, const struct peer *to, struct bytes message)
{
    struct listener *s = (struct listener *)server;
    struct client *c = find_client(s, to->id);
    if (!c || (c->account && !account_may_send(c->account)) ||
        !connection_send(&c->connection, message))
        return false;
    schedule(c);
    return true;
}

static void flush(void *server)
{
    struct listener *s = server;
    for (struct client *c; (c = ring_pop(&s->output));) {
        connection_flush(&c->connection);
        schedule(c); /* a failed write becomes input */
        if (c->account && !c->connection.is_writable && account_is_congested(c->account))
            note_excess(c, EXCESS_UNREAD);
    }
}

/* --- receiving --- */

/* `bytes`: the size of the frame, if the step has finished one. */
static void charge_step(struct listener *s, struct client *c, enum zmtp_event event, bool is_useful,
                        size_t bytes)
{
    if (event == ZMTP_NEEDS_INPUT)
        return;
    if (event == ZMTP_VIOLATION) {
        account_charge_violation(c->account, s->now);
        note_excess(c, EXCESS_PROTOCOL);
    } else if (!is_useful) {
        account_charge_waste(c->account, bytes, s->now);
    }
    if (account_finish(c->account, c->id, connection_unread(&c->connection)))
        s->unpark_ms = 0;
}

/* True: `f` holds a message for the owner. */
static bool step_client(struct listener *s, struct client *c, struct frame *f)
{
    struct connection *k = &c->connection;
    uint64_t before = k->bytes_read;
    enum zmtp_event event = connection_step(k, f);
    size_t read = (size_t)(k->bytes_read - before);
    bool has_message = event == ZMTP_MESSAGE &&
                       server_admit(&s->server, &(struct peer){c->id}, c->key, frame_bytes(f));
    s->turn_bytes += read;
    s->server.dropped += event == ZMTP_VIOLATION;
    if (c->account)
        charge_step(s, c, event, has_message, c->held.input + read - connection_unread(k));
    if (connection_is_over(k))
        end_client(s, c);
    else
        schedule(c);
    return has_message;
}

static void park(struct listener *s, struct client *c)
{
    if (c->connection.is_ending)
        end_client(s, c);
    else
        ring_append(&s->parked, &c->in_parked);
}

static bool receive(struct server *server, struct peer *from, struct frame *f)
{
    struct listener *s = (struct listener *)server;
    while (s->turn_bytes < TURN_BYTES && s->turn_idle_steps < TURN_IDLE_STEPS) {
        struct client *c = ring_pop(&s->input);
        if (!c)
            break;
        struct peer peer = {c->id};
        if (!may_read(s, c)) {
            park(s, c);
        } else if (step_client(s, c, f)) {
            *from = peer;
            return true;
        }
        s->turn_idle_steps++;
    }
    frame_close(f);
    return false;
}

/* --- the server as a source --- */

static msec_t due_ms(const void *server)
{
    const struct listener *s = server;
    const struct client *oldest = ring_next(&s->strangers);
    msec_t due = ring_next(&s->stranger_input) ? 0 : s->accept_ms;
    if (oldest && oldest->deadline_ms < due)
        due = oldest->deadline_ms;
    if (ring_next(&s->parked) && s->unpark_ms < due)
        due = s->unpark_ms;
    return s->n_clients > 0 && s->trim_ms < due ? s->trim_ms : due;
}

/* Waits for one more sweep, so that an active client first gets ERR_DENIED. The hang-up is an
 * event, after which server_recv ends the connection as usual. */
static void hang_up_if_revoked(struct listener *s, struct client *c)
{
    bool is_revoked = !server_allows(&s->server, c->key);
    if (is_revoked && c->was_revoked)
        (void)shutdown(c->connection.watcher.fd, SHUT_RDWR);
    c->was_revoked = is_revoked;
}

static void drive(void *server, msec_t now)
{
    struct listener *s = server;
    s->turn_bytes = s->turn_idle_steps = 0;
    s->now = now;
    if (now >= s->unpark_ms)
        unpark(s);
    drive_strangers(s, now);
    accept_some(s, now);
    flush(s);
    if (now < s->trim_ms)
        return;
    for (size_t i = 0; i < s->n_clients; i++) {
        struct client *c = s->clients[i];
        connection_trim(&c->connection);
        hang_up_if_revoked(s, c);
        if (c->account) {
            renew_budget(s, c);
            book(c);
        }
    }
    s->trim_ms = now + TRIM_MS;
}

static bool is_ready(void *server, bool will_sleep)
{
    const struct listener *s = server;
    (void)will_sleep;
    return ring_next(&s->input) != NULL;
}

static const struct source_ops OPS = {flush, due_ms, drive, is_ready};

/* --- opening and closing --- */

/* False: see errno. */
static bool listen_at(struct listener *s, struct ip_port at)
{
    struct sockaddr_storage address;
    socklen_t size = ip_to_socket(at, &address);
    int fd = connection_socket(at.ip, UNACKNOWLEDGED_MS);
    s->socket =
        (struct watcher){.fd = fd, .events = EPOLLIN, .on_event = on_listener_event, .ctx = s};
    if (fd < 0 || bind(fd, (struct sockaddr *)&address, size) != 0 || listen(fd, BACKLOG) != 0 ||
        getsockname(fd, (struct sockaddr *)&address, &size) != 0)
        return false;
    endpoint_format(ip_from_socket(&address), s->server.endpoint);
    return source_init(&s->server.source, &OPS) && watcher_start(&s->socket, &s->server.source);
}

static void linger(struct connection *c, msec_t end_ms)
{
    while (connection_unsent(c) > 0 && !c->is_ending) {
        struct pollfd p = {.fd = c->watcher.fd, .events = POLLOUT};
        msec_t left = end_ms - clock_mono_ms();
        if (left <= 0 || poll(&p, 1, (int)left) <= 0)
            return;
        connection_note(c, EPOLLOUT);
        connection_flush(c);
    }
}

static void close_listener(struct server *server)
{
    struct listener *s = (struct listener *)server;
    watcher_stop(&s->socket);
    if (s->socket.fd >= 0)
        (void)close(s->socket.fd);
    flush(s);
    msec_t end_ms = clock_mono_ms() + LINGER_MS;
    for (size_t i = 0; i < s->n_clients; i++) {
        linger(&s->clients[i]->connection, end_ms);
        free_client(s->clients[i]);
    }
    for (struct client *c; (c = ring_pop(&s->strangers));)
        free_client(c);
    source_close(&s->server.source);
    for (size_t i = 0; s->accounts && i < KEYS_MAX; i++)
        free(s->accounts[i]);
    free(s->accounts);
    free(s->clients);
    free(s);
}

static const struct server_ops SERVER_OPS = {receive,        take_closed, send_message,
                                             close_listener, pause_key,   is_congested};

struct server *listener_open(struct net *n, struct ip_port at, size_t max_message)
{
    struct listener *s = calloc(1, sizeof *s);
    if (!s)
        return NULL;
    server_init(&s->server, &SERVER_OPS, n, max_message);
    s->accept_ms = NEVER_MS;
    ring_init(&s->strangers, NULL);
    ring_init(&s->stranger_input, NULL);
    ring_init(&s->input, NULL);
    ring_init(&s->output, NULL);
    ring_init(&s->parked, NULL);
    if (listen_at(s, at))
        return &s->server;
    int sys = errno;
    close_listener(&s->server);
    errno = sys;
    return NULL;
}

struct server *listener_open_bounded(struct net *n, struct ip_port at, size_t max_message)
{
    struct listener *s = (struct listener *)listener_open(n, at, max_message);
    if (!s)
        return NULL;
    s->is_bounded = true;
    s->accounts = zalloc_or_abort(KEYS_MAX * sizeof(struct account *));
    return &s->server;
}

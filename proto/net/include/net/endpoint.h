/* Servers (ZeroMQ ROUTER), links (DEALER), and mailboxes between the threads of one process.
 *
 * A turn is: endpoint_wait, receive, send. Sending only queues, and receiving only reads what
 * endpoint_wait found, so nothing connects or arrives unless the owner calls endpoint_wait (a
 * timeout of 0 is enough). Our own carrier does all I/O on the owner's thread; net/libzmq.h lists
 * what differs with libzmq.
 *
 * A forked child may only close the servers and links that it inherits; they do no I/O there.
 * Closing a link there frees only memory: the child may have reused the descriptors' numbers.
 *
 * An endpoint is "tcp://HOST:PORT", with an IPv4 address, an IPv6 address in brackets, or a host
 * name. A link tries all addresses of a name. A server binds the first one of this machine. */
#ifndef PROTO_ENDPOINT_H
#define PROTO_ENDPOINT_H

#include <cluster/subnet.h>
#include <proto/frame.h>

/* The keys and the mailboxes of a process. */
struct net;
enum error_code net_open(struct net **out, struct error *err);
/* Close its servers, links and mailboxes first. */
void net_close(struct net *n);
/* Servers accept connections from these subnets only; none: from any address. Keeps the
 * list. Call it before the first server. */
void net_accept_only(struct net *n, const struct subnet *subnets, size_t n_subnets);

/* A connection accepts no further message while this many bytes wait to be written. */
enum { SEND_QUEUE_BYTES = 64 << 20 };
/* With more handshakes in progress, a server closes the oldest one of the busiest address. */
enum { SERVER_HANDSHAKES_MAX = 256 };
/* Of a bounded server. */
enum { SERVER_ADDRESS_CONNECTIONS_MAX = 4096 };

/* The sender of a message: roles (trust.h) and the number of the key. On
 * a plain net everybody may do everything. */
#define SENDER_NO_KEY UINT32_MAX
struct sender {
    unsigned roles;
    uint32_t key; /* SENDER_NO_KEY: a plain net */
};

struct server;
/* Binds. ERR_IO with the endpoint's name when the port is in use. `max_message` in bytes: a peer
 * that sends more is disconnected. */
enum error_code server_open(struct net *n, const char *endpoint, int64_t max_message,
                            struct server **out, struct error *err);
/* The same, for clients: holds each key to its budget (budget.h); on a plain net, each connection.
 * Uses our own carrier, unless net_serve_clients_by_libzmq was called. */
enum error_code server_open_bounded(struct net *n, const char *endpoint, int64_t max_message,
                                    struct server **out, struct error *err);
/* Waits up to 200 ms for pending bytes to leave. */
void server_close(struct server *s);
/* The handshake refuses keys without this role (trust.h). A connected key that loses the role gets
 * ERR_DENIED for each message, and loses its connection after 2 to 4 s. */
void server_require(struct server *s, unsigned role);
/* Also admits keys with this role, for the messages whose type has its bit in `types`. */
void server_admit_guests(struct server *s, unsigned role, uint32_t types);
/* These two apply to all connections of `key` at a bounded server; on a plain net, to `peer`.
 * A paused key is not read, and its connections that hang up lose their unread messages. */
void server_pause(struct server *s, uint32_t key, const struct peer *peer, bool is_paused);
/* True: too many of its answers are unsent. */
bool server_is_congested(const struct server *s, uint32_t key, const struct peer *peer);
/* The sender of the last result of server_recv. After server_take_closed, the key of that
 * connection. */
struct sender server_sender(const struct server *s);
/* Is that the key of node `node` (its name on the list is node-N; 0: of any node)? Always on a
 * plain net. Routers have the same role, but must not speak for a node's replicas. A guest passes
 * for any node, and never for a certain one. */
bool server_heard_node(const struct server *s, unsigned node);
/* Returns the next message, round robin over the connections. Reads only as fast as it is called.
 * False: nothing more in this turn. Messages of revoked keys are answered with ERR_DENIED. */
bool server_recv(struct server *s, struct peer *from, struct frame *f);
/* Returns a connection that server_recv found closed, after its last message. The server keeps only
 * the latest ones; an owner that takes all of them in every turn misses none. */
bool server_take_closed(struct server *s, struct peer *closed);
/* Queues the message, which it borrows. False: the peer is gone or its queue is full. */
bool server_send_bytes(struct server *s, const struct peer *to, struct bytes message);
/* The same, but takes the frame, also on failure. */
bool server_send(struct server *s, const struct peer *to, struct frame *f);
/* Writes now: one system call for each connection with pending bytes. Never blocks. */
void server_flush(struct server *s);
/* Counts failed sends, denied messages, and messages that closed their connection. */
uint64_t server_dropped(const struct server *s);
/* The bound endpoint, with the port that "tcp://…:*" was given. Borrowed from the server. */
const char *server_endpoint(const struct server *s);

struct link;
/* Connects from the first endpoint_wait on, and reconnects. Messages wait for a connection.
 * ERR_INVALID: the endpoint is malformed. */
enum error_code link_open(struct net *n, const char *endpoint, struct link **out,
                          struct error *err);
/* As link_open, but nothing waits for a connection: link_send returns false while there is none,
 * and queued messages are dropped when one breaks. For owners that retry by themselves: a long
 * outage would otherwise cost memory and then deliver outdated messages. */
enum error_code link_open_unqueued(struct net *n, const char *endpoint, struct link **out,
                                   struct error *err);
/* Drops pending bytes. */
void link_close(struct link *l);
/* Drops the connection and all queued messages, and connects again. Not counted as a closed
 * connection. */
void link_reset(struct link *l);
/* The likely reason why there is no connection. Use it for error texts only: an attacker on the
 * path can fake it. */
enum link_trouble {
    LINK_NO_TROUBLE,
    LINK_KEY_REFUSED, /* the server does not allow our key */
    LINK_NO_HANDSHAKE /* the server has another key, or uses plain text */
};
enum link_trouble link_trouble(const struct link *l);
/* Counts its closed connections. Each one means that the peer probably died, or was unreachable for
 * seconds. */
unsigned link_endings(const struct link *l);
/* Is there a connection now, as far as is known? */
bool link_is_up(const struct link *l);
/* True in a forked child of its creator. Once the link is in its final wait set, this is safe on
 * any thread and in a signal handler. */
bool link_is_inherited(const struct link *l);
/* False: nothing more in this turn. */
bool link_recv(struct link *l, struct frame *f);
/* Queues the message, which it borrows. False: the queue is full, or see link_open_unqueued. A
 * connection that breaks or whose key is refused loses its queued messages. */
bool link_send_bytes(struct link *l, struct bytes message);
/* The same, but takes the frame on success. */
bool link_send(struct link *l, struct frame *f);
/* Writes now: one system call if bytes are pending. Never blocks. */
void link_flush(struct link *l);

/* Thread to thread: pointers, many senders, one receiver. The receiver takes ownership. */
struct inbox;
struct outbox;
enum error_code inbox_open(struct net *n, const char *name, struct inbox **out, struct error *err);
/* Queued messages are lost: receive them first. */
void inbox_close(struct inbox *b);
/* NULL: nothing waits. */
void *inbox_take(struct inbox *b);
/* The inbox of that name must be open in the process. */
enum error_code outbox_open(struct net *n, const char *name, struct outbox **out,
                            struct error *err);
void outbox_close(struct outbox *b);
/* Never blocks: the queue is bounded by the callers' work in flight. False: the inbox is closed,
 * and the message still belongs to the caller. */
bool outbox_put(struct outbox *b, void *message);
/* Makes the inbox ready without a message, until inbox_take next finds it empty. */
void outbox_ring(struct outbox *b);
/* False: a message waits that inbox_take has not fetched. It fetches several at once. */
bool outbox_is_empty(struct outbox *b);

struct waitable {
    struct server *server; /* at most one of these is set */
    struct link *link;
    struct inbox *inbox;
    int fd; /* when none of the above is; ignored if negative, else costs a second system call */
    bool ready; /* a message may wait, or the link went up or down */
};
/* Flushes, then waits until an item is ready, a signal arrives or timeout_ms has passed (-1: no
 * limit). Returns the number of ready items. Costs one epoll_wait for each wake-up.
 *
 * Items that are passed together form a wait set (one epoll instance) and stay in it. A wait drives
 * the connects, handshakes and writes of the whole set, but reports only the listed items. So an
 * owner applies backpressure by leaving its server out, and the replies still leave. All items of a
 * set belong to one thread; they may move to another thread only together. */
int endpoint_wait(struct waitable *items, size_t n, long timeout_ms);

/* For foreign event loops: call endpoint_wait when this descriptor is readable. It belongs to the
 * wait set and is valid while the same items are used. */
int endpoint_fd(struct waitable *items, size_t n);
/* Also call endpoint_wait after this time. -1: no timer runs. Servers and links only. */
long endpoint_next_timeout_ms(const struct waitable *items, size_t n);

#endif

#include "connection.h"

#include <net/endpoint.h>

#include <errno.h>
#include <netinet/in.h>
#include <netinet/tcp.h>
#include <sodium.h>
#include <sys/epoll.h>
#include <sys/socket.h>
#include <unistd.h>

enum {
    READ_MIN = 16 << 10,
    READ_MAX = 256 << 10,
    KEPT_MAX = 8 << 20 /* a larger buffer is freed as soon as it is empty */
};

/* --- queues --- */

static struct bytes queue_bytes(const struct byte_queue *q)
{
    if (!q->buf.data)
        return bytes_of(NULL, 0);
    return bytes_of(q->buf.data + q->done, q->buf.len - q->done);
}

/* Moves the rest to the front once it is the smaller part, so the cost stays linear. */
static void queue_consume(struct byte_queue *q, size_t n)
{
    if (q->buf.len > q->peak)
        q->peak = q->buf.len;
    q->done += n;
    size_t rest = q->buf.len - q->done;
    if (rest > q->done)
        return;
    if (rest > 0)
        memmove(q->buf.data, q->buf.data + q->done, rest);
    else if (q->buf.cap > KEPT_MAX)
        buf_free(&q->buf);
    q->buf.len = rest;
    q->done = 0;
}

static void queue_fit(struct byte_queue *q)
{
    struct bytes rest = queue_bytes(q);
    struct buf smaller = {0};
    buf_put(&smaller, rest.data, rest.len);
    buf_free(&q->buf);
    *q = (struct byte_queue){.buf = smaller};
}

static void queue_trim(struct byte_queue *q)
{
    size_t rest = queue_bytes(q).len, needed = q->peak > rest ? q->peak : rest;
    q->peak = 0;
    if (needed == 0 || q->buf.cap > 4 * (needed + READ_MIN))
        queue_fit(q);
}

void connection_shrink(struct connection *c)
{
    if (c->in.buf.cap > 4 * connection_unread(c))
        queue_fit(&c->in);
    if (c->out.buf.cap > 4 * connection_unsent(c))
        queue_fit(&c->out);
}

void connection_bound_socket(struct connection *c, int bytes)
{
    (void)setsockopt(c->watcher.fd, SOL_SOCKET, SO_SNDBUF, &bytes, sizeof bytes);
    (void)setsockopt(c->watcher.fd, SOL_SOCKET, SO_RCVBUF, &bytes, sizeof bytes);
}

void connection_trim(struct connection *c)
{
    queue_trim(&c->in);
    queue_trim(&c->out);
}

bool connection_has_buffers(const struct connection *c)
{
    return c->in.buf.data || c->out.buf.data;
}

/* --- opening and closing --- */

int connection_socket(struct ip ip, int unacknowledged_ms)
{
    const struct {
        int level, name, value;
    } options[] = {{SOL_SOCKET, SO_KEEPALIVE, 1},
                   {IPPROTO_TCP, TCP_NODELAY, 1},
                   {IPPROTO_TCP, TCP_KEEPIDLE, KEEPALIVE_IDLE_S},
                   {IPPROTO_TCP, TCP_KEEPINTVL, KEEPALIVE_EVERY_S},
                   {IPPROTO_TCP, TCP_KEEPCNT, KEEPALIVE_COUNT},
                   {IPPROTO_TCP, TCP_USER_TIMEOUT, unacknowledged_ms}};
    int fd = ip_socket(ip);
    for (size_t i = 0; fd >= 0 && i < sizeof options / sizeof *options; i++) {
        if (setsockopt(fd, options[i].level, options[i].name, &options[i].value, sizeof(int))) {
            (void)close(fd);
            return -1;
        }
    }
    return fd;
}

bool connection_init(struct connection *c, int fd, struct source *source,
                     void (*on_event)(void *ctx, uint32_t events), void *ctx)
{
    /* TCP signals EPOLLOUT only after a connect or a short write, so it can stay registered. */
    uint32_t events = EPOLLIN | EPOLLOUT | EPOLLRDHUP;
    *c = (struct connection){
        .watcher = {.fd = fd, .events = events, .on_event = on_event, .ctx = ctx}};
    if (watcher_start(&c->watcher, source))
        return true;
    (void)close(fd);
    return false;
}

void connection_close(struct connection *c)
{
    if (!c->watcher.source)
        return;
    bool is_inherited = source_is_inherited(c->watcher.source);
    watcher_stop(&c->watcher);
    if (!is_inherited)
        (void)close(c->watcher.fd);
    zmtp_close(&c->zmtp);
    buf_free(&c->in.buf);
    buf_free(&c->out.buf);
    *c = (struct connection){0};
}

void connection_note(struct connection *c, uint32_t events)
{
    c->is_readable |= (events & EPOLLIN) != 0;
    c->is_writable |= (events & EPOLLOUT) != 0;
    c->is_ending |= (events & (EPOLLRDHUP | EPOLLHUP | EPOLLERR)) != 0;
}

void connection_begin(struct connection *c, const struct zmtp_options *o)
{
    struct curve_entropy entropy = {0};
    if (o->own)
        randombytes_buf(&entropy, sizeof entropy);
    zmtp_init(&c->zmtp, o, &entropy, &c->out.buf);
    sodium_memzero(&entropy, sizeof entropy);
    c->is_writable = true;
}

/* --- reading --- */

bool connection_has_input(const struct connection *c)
{
    return c->may_have_frame || c->is_readable || c->is_ending;
}

size_t connection_unread(const struct connection *c)
{
    return queue_bytes(&c->in).len;
}

bool connection_is_over(const struct connection *c)
{
    return c->zmtp.state == ZMTP_CLOSED;
}

/* The room depends on the bytes received, never on the size that a frame announces. */
static size_t make_room(struct connection *c)
{
    struct buf *b = &c->in.buf;
    if (c->zmtp.state != ZMTP_OPEN) {
        size_t room = ZMTP_HANDSHAKE_BYTES - queue_bytes(&c->in).len;
        (void)buf_reserve(b, room);
        return room;
    }
    (void)buf_reserve(b, c->last_read < READ_MIN ? READ_MIN : c->last_read + 1);
    return b->cap - b->len < READ_MAX ? b->cap - b->len : READ_MAX;
}

static void read_once(struct connection *c)
{
    if (source_is_inherited(c->watcher.source)) {
        zmtp_close(&c->zmtp);
        return;
    }
    size_t room = make_room(c);
    ssize_t n = recv(c->watcher.fd, c->in.buf.data + c->in.buf.len, room, 0);
    /* A short read has emptied the socket; the next bytes cause a new event. */
    c->is_readable = n == (ssize_t)room;
    if (n > 0) {
        c->last_read = (size_t)n;
        c->bytes_read += (size_t)n;
        c->in.buf.len += (size_t)n;
        c->may_have_frame = true;
    } else if (n == 0 || errno != EAGAIN || c->is_ending) {
        zmtp_close(&c->zmtp);
    }
}

enum zmtp_event connection_step(struct connection *c, struct frame *message)
{
    if (!c->may_have_frame && connection_has_input(c))
        read_once(c);
    if (!c->may_have_frame)
        return ZMTP_NEEDS_INPUT;
    struct bytes all = queue_bytes(&c->in), rest = all;
    size_t unsent = connection_unsent(c);
    enum zmtp_event event = zmtp_step(&c->zmtp, &rest, &c->out.buf, message);
    queue_consume(&c->in, all.len - rest.len);
    c->may_have_frame = event != ZMTP_NEEDS_INPUT && rest.len > 0;
    if (unsent >= SEND_QUEUE_BYTES && connection_unsent(c) > unsent)
        zmtp_close(&c->zmtp); /* the peer sends PINGs and does not read */
    return event;
}

/* --- writing --- */

size_t connection_unsent(const struct connection *c)
{
    return queue_bytes(&c->out).len;
}

bool connection_send(struct connection *c, struct bytes message)
{
    if (connection_unsent(c) >= SEND_QUEUE_BYTES)
        return false;
    zmtp_send(&c->zmtp, message, &c->out.buf);
    return true;
}

void connection_flush(struct connection *c)
{
    struct bytes unsent = queue_bytes(&c->out);
    if (unsent.len == 0 || !c->is_writable)
        return;
    if (source_is_inherited(c->watcher.source)) {
        c->is_writable = false;
        c->is_ending = true;
        return;
    }
    ssize_t n = send(c->watcher.fd, unsent.data, unsent.len, MSG_NOSIGNAL);
    c->is_writable = n == (ssize_t)unsent.len;
    if (n >= 0)
        queue_consume(&c->out, (size_t)n);
    else if (errno != EAGAIN)
        c->is_ending = true;
}

/* Servers: the part that is the same for both carriers. */
#include "address.h"
#include "carrier.h"
#include "keys/keyring.h"
#include "net.h"

#include <proto/envelope.h>

#include <errno.h>
#include <stdio.h>

void endpoint_format(struct ip_port at, char out[ENDPOINT_SIZE])
{
    char host[IP_TEXT_SIZE];
    ip_format(at.ip, host);
    (void)snprintf(out, ENDPOINT_SIZE, ip_is_v4(at.ip) ? "tcp://%s:%u" : "tcp://[%s]:%u", host,
                   at.port);
}

/* --- opening and closing --- */

void server_init(struct server *s, const struct server_ops *ops, struct net *n, size_t max_message)
{
    *s = (struct server){.ops = ops,
                         .net = n,
                         .max_message = max_message,
                         .sender = {n->security ? 0 : ROLE_ALL, SENDER_NO_KEY}};
}

static enum error_code open_server(struct net *n, listen_cb listen_at, const char *endpoint,
                                   int64_t max_message, struct server **out, struct error *err)
{
    struct address at;
    *out = NULL;
    if (n->security && !n->security->serves)
        return error_set(err, ERR_IO, "cannot listen at %s: no list of allowed keys", endpoint);
    if (!address_init(&at, endpoint) || !address_resolve(&at))
        return error_set(err, ERR_IO,
                         "cannot listen at %s: expected tcp://HOST:PORT with a known host",
                         endpoint);
    for (size_t i = 0; i < at.n_known; i++) {
        *out = listen_at(n, (struct ip_port){at.known[i], at.port}, (size_t)max_message);
        if (*out)
            return ERR_OK;
        if (errno != EADDRNOTAVAIL)
            return error_set_sys(err, ERR_IO, errno, "cannot listen at %s", endpoint);
    }
    return error_set(err, ERR_IO,
                     "cannot listen at %s: this machine has no such address; correct it, or give "
                     "one of this machine as `bind`",
                     endpoint);
}

enum error_code server_open(struct net *n, const char *endpoint, int64_t max_message,
                            struct server **out, struct error *err)
{
    return open_server(n, n->carrier->listen, endpoint, max_message, out, err);
}

enum error_code server_open_bounded(struct net *n, const char *endpoint, int64_t max_message,
                                    struct server **out, struct error *err)
{
    return open_server(n, n->listen_bounded ? n->listen_bounded : listener_open_bounded, endpoint,
                       max_message, out, err);
}

void server_close(struct server *s)
{
    if (s)
        s->ops->close(s);
}

/* --- sending --- */

bool server_send_bytes(struct server *s, const struct peer *to, struct bytes message)
{
    bool is_queued = s->ops->send(s, to, message);
    s->dropped += !is_queued;
    return is_queued;
}

bool server_send(struct server *s, const struct peer *to, struct frame *f)
{
    bool is_queued = server_send_bytes(s, to, frame_bytes(f));
    frame_close(f);
    return is_queued;
}

void server_flush(struct server *s)
{
    s->source.ops->flush(s);
}

/* --- receiving --- */

void server_refuse(struct server *s, const struct peer *from, struct bytes request,
                   enum error_code code, const char *text)
{
    struct envelope asked = {.request_id = 0};
    struct buf out = {0};
    (void)envelope_decode(request, &asked, NULL);
    struct envelope e = {.type = MESSAGE_ERROR, .request_id = asked.request_id};
    size_t head = envelope_begin(&out);
    wire_error_encode(code, text, &out);
    envelope_finish(&out, head, &e);
    (void)s->ops->send(s, from, buf_bytes(&out));
    buf_free(&out);
    s->dropped++;
}

bool server_allows(const struct server *s, uint32_t key)
{
    struct sender from = {.key = key};
    return security_allows(s->net, &from, s->required) ||
           (s->guests && security_allows(s->net, &from, s->guests));
}

static bool is_of_guest(const struct server *s, struct bytes message)
{
    struct envelope e;
    _Static_assert(MESSAGE_TYPE_END <= 32, "a bit for each type");
    return s->sender.roles & s->guests && envelope_decode(message, &e, NULL) == ERR_OK &&
           s->guest_types & 1U << e.type;
}

bool server_admit(struct server *s, const struct peer *from, uint32_t key, struct bytes message)
{
    struct security *security = s->net->security;
    if (!security)
        return true;
    if (!security_identify(security, key, &s->sender)) {
        server_refuse(s, from, message, ERR_DENIED, "the key is not allowed any more");
        return false;
    }
    if ((s->sender.roles & s->required) == s->required || is_of_guest(s, message))
        return true;
    security_note_role(security, &s->sender, s->required);
    server_refuse(s, from, message, ERR_DENIED, "the key's role does not allow this");
    return false;
}

bool server_recv(struct server *s, struct peer *from, struct frame *f)
{
    return s->ops->recv(s, from, f);
}

bool server_take_closed(struct server *s, struct peer *closed)
{
    return s->ops->take_closed(s, closed);
}

void server_pause(struct server *s, uint32_t key, const struct peer *peer, bool is_paused)
{
    s->ops->pause(s, key, peer, is_paused);
}

bool server_is_congested(const struct server *s, uint32_t key, const struct peer *peer)
{
    return s->ops->is_congested(s, key, peer);
}

void server_require(struct server *s, unsigned role)
{
    s->required = role;
}

void server_admit_guests(struct server *s, unsigned role, uint32_t types)
{
    s->guests = role;
    s->guest_types = types;
}

struct sender server_sender(const struct server *s)
{
    return s->sender;
}

bool server_heard_node(const struct server *s, unsigned node)
{
    struct security *security = s->net->security;
    if (!security || (node == 0 && s->sender.roles & s->guests))
        return true;
    unsigned named = security_node_of(security, &s->sender);
    bool heard = named != 0 && (node == 0 || node == named);
    if (!heard)
        security_note_role(security, &s->sender, ROLE_NODE);
    return heard;
}

uint64_t server_dropped(const struct server *s)
{
    return s->dropped;
}

const char *server_endpoint(const struct server *s)
{
    return s->endpoint;
}

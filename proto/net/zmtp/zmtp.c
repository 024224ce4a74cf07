#include "zmtp.h"

#include <assert.h>
#include <sodium.h>
#include <strings.h>

enum { FLAG_MORE = 1, FLAG_LONG = 2, FLAG_COMMAND = 4, HEADER_MAX = 9, PING_CONTEXT_MAX = 16 };
/* Offsets in the greeting. */
enum {
    AT_SIGNATURE_END = 9,
    AT_MAJOR = 10,
    AT_MINOR = 11,
    AT_MECHANISM = 12,
    AT_AS_SERVER = 32,
    GREETING_SIZE = 64
};

#define LITERAL(text) bytes_of(text, sizeof(text) - 1)

static bool is_curve(const struct zmtp *z)
{
    return z->curve.own != NULL;
}

/* --- frames --- */

static void put_header(struct buf *out, uint8_t flags, size_t size)
{
    if (size > UINT8_MAX) {
        buf_put_u8(out, flags | FLAG_LONG);
        buf_put_be64(out, size);
    } else {
        buf_put_u8(out, flags);
        buf_put_u8(out, (uint8_t)size);
    }
}

static void put_frame(struct buf *out, uint8_t flags, struct bytes body)
{
    put_header(out, flags, body.len);
    buf_put(out, body.data, body.len);
}

static size_t frame_limit(const struct zmtp *z)
{
    if (z->state != ZMTP_OPEN)
        return ZMTP_HANDSHAKE_BYTES - HEADER_MAX;
    return z->max_message + (is_curve(z) ? CURVE_MESSAGE_OVERHEAD : 0);
}

static bool takes_delimiter(const struct zmtp *z)
{
    return z->is_server && z->state == ZMTP_OPEN && !z->has_delimiter;
}

/* Rejects an excessive size, and the MORE flag on anything but a plain delimiter, before the body
 * has arrived. `*kind`: FLAG_COMMAND, FLAG_MORE or 0. */
static enum zmtp_event take_frame(const struct zmtp *z, struct reader *r, unsigned *kind,
                                  struct bytes *body)
{
    uint8_t flags = reader_u8(r);
    uint64_t size = flags & FLAG_LONG ? reader_be64(r) : reader_u8(r);
    *kind = flags & ~(unsigned)FLAG_LONG;
    bool is_delimiter = *kind == FLAG_MORE && size == 0 && !is_curve(z) && takes_delimiter(z);
    if ((*kind != 0 && *kind != FLAG_COMMAND && !is_delimiter) || size > frame_limit(z))
        return ZMTP_VIOLATION;
    *body = reader_take(r, (size_t)size);
    return r->ok ? ZMTP_PROGRESS : ZMTP_NEEDS_INPUT;
}

/* Removes the name from the command if it is this one. */
static bool strip_name(struct bytes *command, const char *name)
{
    struct reader r = reader_of(*command);
    if (!bytes_equal(reader_take(&r, reader_u8(&r)), bytes_of_str(name)))
        return false;
    *command = reader_take(&r, reader_left(&r));
    return true;
}

/* --- metadata --- */

static struct bytes own_metadata(const struct zmtp *z)
{
    return z->is_server ? LITERAL("\13Socket-Type\0\0\0\6ROUTER")
                        : LITERAL("\13Socket-Type\0\0\0\6DEALER");
}

static bool is_partner(const struct zmtp *z, struct bytes socket_type)
{
    if (!z->is_server)
        return bytes_equal(socket_type, LITERAL("ROUTER"));
    return bytes_equal(socket_type, LITERAL("DEALER")) || bytes_equal(socket_type, LITERAL("REQ"));
}

/* Checks the socket type. Ignores all other properties, including the routing id. */
static bool is_good_metadata(const struct zmtp *z, struct bytes metadata)
{
    static const char TYPE[] = "Socket-Type";
    struct reader r = reader_of(metadata);
    bool has_type = false;
    while (r.ok && reader_left(&r) > 0) {
        struct bytes name = reader_take(&r, reader_u8(&r));
        size_t len = 0;
        for (int i = 0; i < 4; i++)
            len = len << 8 | reader_u8(&r);
        struct bytes value = reader_take(&r, len);
        if (name.len == sizeof TYPE - 1 &&
            strncasecmp((const char *)name.data, TYPE, name.len) == 0)
            has_type = is_partner(z, value);
    }
    return r.ok && has_type;
}

/* --- the handshake --- */

static void make_greeting(const struct zmtp *z, uint8_t greeting[GREETING_SIZE])
{
    struct bytes mechanism = bytes_of_str(is_curve(z) ? "CURVE" : "NULL");
    memset(greeting, 0, GREETING_SIZE);
    greeting[0] = 0xff;
    greeting[AT_SIGNATURE_END] = 0x7f;
    greeting[AT_MAJOR] = 3;
    greeting[AT_MINOR] = 1;
    memcpy(greeting + AT_MECHANISM, mechanism.data, mechanism.len);
    greeting[AT_AS_SERVER] = is_curve(z) && z->is_server;
}

/* Checks the bytes that have arrived so far. Ignores as-server, which libzmq never sets. */
static bool may_be_greeting(const struct zmtp *z, struct bytes b)
{
    uint8_t own[GREETING_SIZE];
    make_greeting(z, own);
    for (size_t i = 0; i < b.len && i < AT_AS_SERVER; i++) {
        bool is_fixed = i == 0 || i == AT_SIGNATURE_END || i >= AT_MECHANISM;
        if ((is_fixed && b.data[i] != own[i]) || (i == AT_MAJOR && b.data[i] < own[i]))
            return false;
    }
    return true;
}

/* Returns the next state. */
static enum zmtp_state begin_handshake(struct zmtp *z, struct buf *answer)
{
    if (!is_curve(z)) {
        struct bytes name = LITERAL("\5READY"), metadata = own_metadata(z);
        buf_put(answer, name.data, name.len);
        buf_put(answer, metadata.data, metadata.len);
        return ZMTP_READY;
    }
    if (z->is_server)
        return ZMTP_HELLO;
    return curve_put_hello(&z->curve, answer) ? ZMTP_WELCOME : ZMTP_CLOSED;
}

/* Checks the peer's last command, which carries its metadata. */
static bool finish_handshake(struct zmtp *z, struct bytes command)
{
    if (!is_curve(z))
        return strip_name(&command, "READY") && is_good_metadata(z, command);
    struct frame metadata = {0};
    bool ok = z->is_server ? curve_open_initiate(&z->curve, command, &metadata)
                           : curve_open_ready(&z->curve, command, &metadata);
    ok = ok && is_good_metadata(z, metadata.bytes);
    frame_close(&metadata);
    return ok;
}

static enum zmtp_state next_state(struct zmtp *z, struct bytes input, struct buf *answer)
{
    struct curve *c = &z->curve;
    switch (z->state) {
    case ZMTP_GREETING:
        return begin_handshake(z, answer);
    case ZMTP_HELLO:
        return curve_answer_hello(c, input, answer) ? ZMTP_INITIATE : ZMTP_CLOSED;
    case ZMTP_WELCOME:
        return curve_answer_welcome(c, input, own_metadata(z), answer) ? ZMTP_READY : ZMTP_CLOSED;
    case ZMTP_INITIATE:
        return finish_handshake(z, input) ? ZMTP_VERDICT : ZMTP_CLOSED;
    case ZMTP_READY:
        return finish_handshake(z, input) ? ZMTP_OPEN : ZMTP_CLOSED;
    case ZMTP_CLOSED:
    case ZMTP_VERDICT:
    case ZMTP_OPEN:
        break;
    }
    return ZMTP_CLOSED;
}

static enum zmtp_event advance_handshake(struct zmtp *z, struct bytes input, struct buf *out)
{
    struct buf answer = {0};
    z->state = next_state(z, input, &answer);
    if (answer.len > 0)
        put_frame(out, FLAG_COMMAND, buf_bytes(&answer));
    buf_free(&answer);
    if (z->state == ZMTP_CLOSED)
        return ZMTP_VIOLATION;
    return z->state == ZMTP_VERDICT ? ZMTP_CLIENT_KEY : ZMTP_PROGRESS;
}

void zmtp_judge(struct zmtp *z, bool is_allowed, struct buf *out)
{
    assert(z->state == ZMTP_VERDICT);
    if (!is_allowed) {
        /* libzmq expects a status code of RFC 27 as the reason. */
        put_frame(out, FLAG_COMMAND, LITERAL("\5ERROR\003400"));
        zmtp_close(z);
        return;
    }
    struct buf ready = {0};
    curve_put_ready(&z->curve, own_metadata(z), &ready);
    put_frame(out, FLAG_COMMAND, buf_bytes(&ready));
    buf_free(&ready);
    z->state = ZMTP_OPEN;
}

/* --- traffic --- */

_Static_assert((int)FLAG_MORE == CURVE_FLAG_MORE, "put_traffic passes it on");

/* `kind` as in take_frame. */
static void put_traffic(struct zmtp *z, uint8_t kind, struct bytes body, struct buf *out)
{
    assert(z->state == ZMTP_OPEN);
    if (!is_curve(z)) {
        put_frame(out, kind, body);
        return;
    }
    put_header(out, 0, CURVE_MESSAGE_OVERHEAD + body.len);
    curve_put_message(&z->curve, kind == FLAG_COMMAND ? CURVE_FLAG_COMMAND : kind, body, out);
}

void zmtp_send(struct zmtp *z, struct bytes message, struct buf *out)
{
    if (z->sends_delimiter)
        put_traffic(z, FLAG_MORE, LITERAL(""), out);
    put_traffic(z, 0, message, out);
}

/* Answers PING and ignores all other commands. */
static enum zmtp_event on_command(struct zmtp *z, struct bytes command, struct buf *out)
{
    enum { NAME = 5, TTL = 2 };
    uint8_t pong[NAME + PING_CONTEXT_MAX] = "\4PONG";
    if (!strip_name(&command, "PING"))
        return ZMTP_PROGRESS;
    if (command.len < TTL || command.len > TTL + PING_CONTEXT_MAX)
        return ZMTP_VIOLATION;
    memcpy(pong + NAME, command.data + TTL, command.len - TTL);
    put_traffic(z, FLAG_COMMAND, bytes_of(pong, NAME + command.len - TTL), out);
    return ZMTP_PROGRESS;
}

static enum zmtp_event on_delimiter(struct zmtp *z)
{
    z->has_delimiter = true;
    return ZMTP_PROGRESS;
}

static enum zmtp_event on_message(struct zmtp *z)
{
    z->sends_delimiter = z->has_delimiter;
    z->has_delimiter = false;
    return ZMTP_MESSAGE;
}

static enum zmtp_event on_encrypted(struct zmtp *z, struct bytes body, struct buf *out,
                                    struct frame *message)
{
    uint8_t flags;
    if (!curve_open_message(&z->curve, body, &flags, message))
        return ZMTP_VIOLATION;
    if (flags == CURVE_FLAG_MORE && message->bytes.len == 0 && takes_delimiter(z))
        return on_delimiter(z);
    if (flags == CURVE_FLAG_COMMAND)
        return on_command(z, message->bytes, out);
    return flags == 0 ? on_message(z) : ZMTP_VIOLATION;
}

/* --- steps --- */

static enum zmtp_event step_greeting(struct zmtp *z, struct reader *r, struct buf *out)
{
    if (!may_be_greeting(z, bytes_of(r->p, reader_left(r))))
        return ZMTP_VIOLATION;
    struct bytes greeting = reader_take(r, GREETING_SIZE);
    return r->ok ? advance_handshake(z, greeting, out) : ZMTP_NEEDS_INPUT;
}

static enum zmtp_event step_frame(struct zmtp *z, struct reader *r, struct buf *out,
                                  struct frame *message)
{
    unsigned kind = 0;
    struct bytes body = {0};
    enum zmtp_event event = take_frame(z, r, &kind, &body);
    if (event != ZMTP_PROGRESS)
        return event;
    if (z->state != ZMTP_OPEN) {
        if (!z->is_server && strip_name(&body, "ERROR"))
            return ZMTP_REFUSED;
        return kind == FLAG_COMMAND ? advance_handshake(z, body, out) : ZMTP_VIOLATION;
    }
    if (is_curve(z))
        return on_encrypted(z, body, out, message); /* only the flags inside the box count */
    if (kind == FLAG_COMMAND)
        return on_command(z, body, out);
    if (kind == FLAG_MORE)
        return on_delimiter(z);
    return frame_copy(message, body) == ERR_OK ? on_message(z) : ZMTP_VIOLATION;
}

static enum zmtp_event step(struct zmtp *z, struct bytes *in, struct buf *out,
                            struct frame *message)
{
    assert(z->state != ZMTP_CLOSED && z->state != ZMTP_VERDICT);
    struct reader r = reader_of(*in);
    enum zmtp_event event =
        z->state == ZMTP_GREETING ? step_greeting(z, &r, out) : step_frame(z, &r, out, message);
    if (event != ZMTP_MESSAGE)
        frame_close(message);
    if (event == ZMTP_REFUSED || event == ZMTP_VIOLATION)
        zmtp_close(z);
    else if (event != ZMTP_NEEDS_INPUT)
        *in = bytes_of(r.p, reader_left(&r));
    return event;
}

/* A delimiter shares the step of its message: servers charge a key for steps without a message. */
enum zmtp_event zmtp_step(struct zmtp *z, struct bytes *in, struct buf *out, struct frame *message)
{
    bool had_delimiter = z->has_delimiter;
    enum zmtp_event event = step(z, in, out, message);
    return z->has_delimiter && !had_delimiter ? step(z, in, out, message) : event;
}

void zmtp_init(struct zmtp *z, const struct zmtp_options *o, const struct curve_entropy *entropy,
               struct buf *out)
{
    uint8_t greeting[GREETING_SIZE];
    *z = (struct zmtp){.state = ZMTP_GREETING,
                       .is_server = o->is_server,
                       .max_message = o->max_message,
                       .curve = {.is_server = o->is_server, .own = o->own}};
    if (o->own)
        z->curve.entropy = *entropy;
    if (o->own && !o->is_server)
        memcpy(z->curve.peer, o->server_key, CURVE_KEY);
    make_greeting(z, greeting);
    buf_put(out, greeting, sizeof greeting);
}

void zmtp_close(struct zmtp *z)
{
    sodium_memzero(z, sizeof *z);
    z->state = ZMTP_CLOSED;
}

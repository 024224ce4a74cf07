#include "curvezmq.h"

#include <assert.h>
#include <sodium.h>
#include <stdlib.h>

enum {
    MAC = crypto_box_MACBYTES,
    SHORT_NONCE = 8,
    HELLO_PADDING = 72, /* HELLO is longer than WELCOME, against amplification */
    HELLO_ZEROS = 64,
    HELLO_SIZE = 200,
    TWO_KEYS = 2 * CURVE_KEY,
    TOKEN = CURVE_LONG_NONCE + MAC + TWO_KEYS /* a cookie or a vouch */
};

static const uint8_t ZEROS[HELLO_PADDING];
static const char HELLO_NONCE[] = "CurveZMQHELLO---", INITIATE_NONCE[] = "CurveZMQINITIATE",
                  READY_NONCE[] = "CurveZMQREADY---", CLIENT_NONCE[] = "CurveZMQMESSAGEC",
                  SERVER_NONCE[] = "CurveZMQMESSAGES", WELCOME_NONCE[] = "WELCOME-",
                  COOKIE_NONCE[] = "COOKIE--", VOUCH_NONCE[] = "VOUCH---";

static void put_name(struct buf *out, const char *name)
{
    buf_put_u8(out, (uint8_t)strlen(name));
    buf_put(out, name, strlen(name));
}

static bool take_name(struct reader *r, const char *name)
{
    return bytes_equal(reader_take(r, reader_u8(r)), bytes_of_str(name));
}

/* Nonces consist of a fixed prefix and a tail, which precedes the box on the wire. */
static void make_nonce(uint8_t nonce[crypto_box_NONCEBYTES], const char *prefix,
                       const uint8_t *tail, size_t tail_len)
{
    memcpy(nonce, prefix, crypto_box_NONCEBYTES - tail_len);
    memcpy(nonce + crypto_box_NONCEBYTES - tail_len, tail, tail_len);
}

/* --- boxes with a random nonce --- */

/* Writes CURVE_LONG_NONCE + MAC + plain.len bytes. */
static void seal_long(const uint8_t *key, const char *prefix, const uint8_t *tail,
                      struct bytes plain, uint8_t *to)
{
    uint8_t nonce[crypto_box_NONCEBYTES];
    make_nonce(nonce, prefix, tail, CURVE_LONG_NONCE);
    memcpy(to, tail, CURVE_LONG_NONCE);
    (void)crypto_box_easy_afternm(to + CURVE_LONG_NONCE, plain.data, plain.len, nonce, key);
}

static bool open_long(const uint8_t *key, const char *prefix, struct reader *r, uint8_t *plain,
                      size_t len)
{
    uint8_t nonce[crypto_box_NONCEBYTES];
    struct bytes tail = reader_take(r, CURVE_LONG_NONCE), box = reader_take(r, MAC + len);
    if (!r->ok)
        return false;
    make_nonce(nonce, prefix, tail.data, CURVE_LONG_NONCE);
    return crypto_box_open_easy_afternm(plain, box.data, box.len, nonce, key) == 0;
}

/* --- boxes with a counted nonce --- */

/* Appends the next nonce and the box of head + rest. Encrypts in place. */
static void seal_short(struct curve *c, const char *prefix, struct bytes head, struct bytes rest,
                       struct buf *out)
{
    uint8_t nonce[crypto_box_NONCEBYTES];
    size_t start = out->len;
    assert(c->sent < UINT64_MAX);
    buf_put_be64(out, ++c->sent);
    buf_put(out, ZEROS, MAC);
    buf_put(out, head.data, head.len);
    buf_put(out, rest.data, rest.len);
    uint8_t *tail = out->data + start, *mac = tail + SHORT_NONCE, *text = mac + MAC;
    make_nonce(nonce, prefix, tail, SHORT_NONCE);
    (void)crypto_box_detached_afternm(text, mac, text, head.len + rest.len, nonce, c->key);
}

enum nonce_rule { FIRST_NONCE, NEXT_NONCE };

/* Opens the rest of a command. The caller closes `plain`, also on failure. */
static bool open_short(struct curve *c, const char *prefix, enum nonce_rule rule, struct reader *r,
                       struct frame *plain)
{
    uint8_t nonce[crypto_box_NONCEBYTES];
    const uint8_t *tail = r->p;
    uint64_t number = reader_be64(r);
    struct bytes box = reader_take(r, reader_left(r));
    if (!r->ok || box.len <= MAC)
        return false;
    if (rule == NEXT_NONCE && (number == 0 || number - 1 != c->received))
        return false;
    frame_close(plain);
    plain->memory = malloc(box.len - MAC);
    make_nonce(nonce, prefix, tail, SHORT_NONCE);
    if (!plain->memory ||
        crypto_box_open_easy_afternm(plain->memory, box.data, box.len, nonce, c->key) != 0)
        return false;
    plain->bytes = bytes_of(plain->memory, box.len - MAC);
    plain->full = true;
    c->received = number;
    return true;
}

/* --- the client --- */

bool curve_put_hello(struct curve *c, struct buf *out)
{
    if (crypto_scalarmult_base(c->client_transient, c->entropy.transient_secret) != 0 ||
        crypto_box_beforenm(c->key, c->peer, c->entropy.transient_secret) != 0)
        return false;
    put_name(out, "HELLO");
    buf_put_u8(out, 1); /* version 1.0 */
    buf_put_u8(out, 0);
    buf_put(out, ZEROS, HELLO_PADDING);
    buf_put(out, c->client_transient, CURVE_KEY);
    seal_short(c, HELLO_NONCE, bytes_of(ZEROS, HELLO_ZEROS), bytes_of(NULL, 0), out);
    return true;
}

static bool make_vouch(const struct curve *c, const uint8_t *server_transient, uint8_t *vouch)
{
    uint8_t key[CURVE_KEY], plain[TWO_KEYS];
    if (crypto_box_beforenm(key, server_transient, c->own->secret_key) != 0)
        return false;
    memcpy(plain, c->client_transient, CURVE_KEY);
    memcpy(plain + CURVE_KEY, c->peer, CURVE_KEY);
    seal_long(key, VOUCH_NONCE, c->entropy.box_nonce, bytes_of(plain, sizeof plain), vouch);
    sodium_memzero(key, sizeof key);
    return true;
}

bool curve_answer_welcome(struct curve *c, struct bytes welcome, struct bytes metadata,
                          struct buf *out)
{
    uint8_t plain[CURVE_KEY + TOKEN], proof[CURVE_KEY + TOKEN];
    const uint8_t *server_transient = plain, *cookie = plain + CURVE_KEY;
    struct reader r = reader_of(welcome);
    bool ok = take_name(&r, "WELCOME") &&
              open_long(c->key, WELCOME_NONCE, &r, plain, sizeof plain) && reader_left(&r) == 0 &&
              crypto_box_beforenm(c->key, server_transient, c->entropy.transient_secret) == 0 &&
              make_vouch(c, server_transient, proof + CURVE_KEY);
    sodium_memzero(&c->entropy, sizeof c->entropy);
    if (!ok)
        return false;
    memcpy(proof, c->own->public_key, CURVE_KEY);
    put_name(out, "INITIATE");
    buf_put(out, cookie, TOKEN);
    seal_short(c, INITIATE_NONCE, bytes_of(proof, sizeof proof), metadata, out);
    return true;
}

bool curve_open_ready(struct curve *c, struct bytes ready, struct frame *metadata)
{
    struct reader r = reader_of(ready);
    return take_name(&r, "READY") && open_short(c, READY_NONCE, FIRST_NONCE, &r, metadata);
}

/* --- the server --- */

static bool open_hello(struct curve *c, struct bytes hello)
{
    struct reader r = reader_of(hello);
    struct frame plain = {0};
    if (hello.len != HELLO_SIZE || !take_name(&r, "HELLO"))
        return false;
    uint8_t major = reader_u8(&r), minor = reader_u8(&r);
    struct bytes padding = reader_take(&r, HELLO_PADDING), transient = reader_take(&r, CURVE_KEY);
    if (!r.ok || major != 1 || minor != 0 || !sodium_is_zero(padding.data, padding.len))
        return false;
    memcpy(c->client_transient, transient.data, CURVE_KEY);
    bool ok = crypto_box_beforenm(c->key, c->client_transient, c->own->secret_key) == 0 &&
              open_short(c, HELLO_NONCE, FIRST_NONCE, &r, &plain) &&
              sodium_is_zero(plain.bytes.data, plain.bytes.len);
    frame_close(&plain);
    return ok;
}

/* Moves the transient secret into the cookie. Only this connection has the cookie's key, so an
 * INITIATE that was recorded elsewhere fails. */
static void make_cookie(struct curve *c, uint8_t *cookie)
{
    struct curve_entropy *e = &c->entropy;
    uint8_t plain[TWO_KEYS];
    memcpy(plain, c->client_transient, CURVE_KEY);
    memcpy(plain + CURVE_KEY, e->transient_secret, CURVE_KEY);
    seal_long(e->cookie_key, COOKIE_NONCE, e->cookie_nonce, bytes_of(plain, sizeof plain), cookie);
    sodium_memzero(plain, sizeof plain);
    sodium_memzero(e->transient_secret, CURVE_KEY);
}

bool curve_answer_hello(struct curve *c, struct bytes hello, struct buf *out)
{
    uint8_t plain[CURVE_KEY + TOKEN], box[CURVE_LONG_NONCE + MAC + sizeof plain];
    if (!open_hello(c, hello) || crypto_scalarmult_base(plain, c->entropy.transient_secret) != 0)
        return false;
    make_cookie(c, plain + CURVE_KEY);
    seal_long(c->key, WELCOME_NONCE, c->entropy.box_nonce, bytes_of(plain, sizeof plain), box);
    put_name(out, "WELCOME");
    buf_put(out, box, sizeof box);
    return true;
}

/* Removes the client's key and its vouch from the front of `plain`. */
static bool take_vouch(struct curve *c, const uint8_t *transient_secret, struct bytes *plain)
{
    uint8_t key[CURVE_KEY], vouch[TWO_KEYS];
    struct reader r = reader_of(*plain);
    struct bytes client = reader_take(&r, CURVE_KEY);
    bool ok = r.ok && crypto_box_beforenm(key, client.data, transient_secret) == 0 &&
              open_long(key, VOUCH_NONCE, &r, vouch, sizeof vouch) &&
              crypto_verify_32(vouch, c->client_transient) == 0 &&
              crypto_verify_32(vouch + CURVE_KEY, c->own->public_key) == 0;
    sodium_memzero(key, sizeof key);
    if (!ok)
        return false;
    memcpy(c->peer, client.data, CURVE_KEY);
    *plain = reader_take(&r, reader_left(&r));
    return true;
}

bool curve_open_initiate(struct curve *c, struct bytes initiate, struct frame *metadata)
{
    uint8_t cookie[TWO_KEYS];
    const uint8_t *transient_secret = cookie + CURVE_KEY;
    struct reader r = reader_of(initiate);
    bool ok = take_name(&r, "INITIATE") &&
              open_long(c->entropy.cookie_key, COOKIE_NONCE, &r, cookie, sizeof cookie) &&
              crypto_verify_32(cookie, c->client_transient) == 0 &&
              crypto_box_beforenm(c->key, c->client_transient, transient_secret) == 0 &&
              open_short(c, INITIATE_NONCE, NEXT_NONCE, &r, metadata) &&
              take_vouch(c, transient_secret, &metadata->bytes);
    sodium_memzero(cookie, sizeof cookie);
    sodium_memzero(&c->entropy, sizeof c->entropy);
    return ok;
}

void curve_put_ready(struct curve *c, struct bytes metadata, struct buf *out)
{
    put_name(out, "READY");
    seal_short(c, READY_NONCE, metadata, bytes_of(NULL, 0), out);
}

/* --- messages --- */

void curve_put_message(struct curve *c, uint8_t flags, struct bytes payload, struct buf *out)
{
    put_name(out, "MESSAGE");
    seal_short(c, c->is_server ? SERVER_NONCE : CLIENT_NONCE, bytes_of(&flags, 1), payload, out);
}

bool curve_open_message(struct curve *c, struct bytes message, uint8_t *flags,
                        struct frame *payload)
{
    struct reader r = reader_of(message);
    if (!take_name(&r, "MESSAGE") ||
        !open_short(c, c->is_server ? CLIENT_NONCE : SERVER_NONCE, NEXT_NONCE, &r, payload))
        return false;
    r = reader_of(payload->bytes);
    *flags = reader_u8(&r);
    payload->bytes = reader_take(&r, reader_left(&r));
    return true;
}

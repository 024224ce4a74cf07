#include "zmtp_pair.h"

#include <sodium.h>
#include <stdlib.h>

static struct curve_keys keys_of(int side)
{
    static struct curve_keys keys[2];
    struct curve_keys *k = &keys[side];
    if (k->secret_key[0] == 0) {
        memset(k->secret_key, 1 + side, CURVE_KEY);
        if (sodium_init() < 0 || crypto_scalarmult_base(k->public_key, k->secret_key) != 0)
            abort();
    }
    return *k;
}

void pair_end_init(struct pair_end *e, int side, bool is_curve, uint8_t seed)
{
    const uint8_t long_seed[randombytes_SEEDBYTES] = {seed, (uint8_t)side};
    struct curve_keys server = keys_of(PAIR_SERVER);
    struct curve_entropy entropy;
    randombytes_buf_deterministic(&entropy, sizeof entropy, long_seed);
    *e = (struct pair_end){.keys = keys_of(side)};
    struct zmtp_options o = {.is_server = side == PAIR_SERVER,
                             .max_message = PAIR_MESSAGE_MAX,
                             .own = is_curve ? &e->keys : NULL,
                             .server_key = server.public_key};
    zmtp_init(&e->zmtp, &o, &entropy, &e->out);
}

void pair_end_close(struct pair_end *e)
{
    buf_free(&e->out);
    buf_free(&e->heard);
}

size_t pair_end_feed(struct pair_end *e, struct bytes in)
{
    struct frame message = {0};
    size_t len = in.len;
    while (e->zmtp.state != ZMTP_CLOSED) {
        e->last = zmtp_step(&e->zmtp, &in, &e->out, &message);
        if (e->last == ZMTP_NEEDS_INPUT)
            break;
        if (e->last == ZMTP_CLIENT_KEY)
            zmtp_judge(&e->zmtp, !e->refuses, &e->out);
        buf_put(&e->heard, message.bytes.data, message.bytes.len);
    }
    return len - in.len;
}

void pair_init(struct pair_end pair[2], bool is_curve)
{
    for (int side = 0; side < 2; side++)
        pair_end_init(&pair[side], side, is_curve, 0);
}

void pair_close(struct pair_end pair[2])
{
    for (int side = 0; side < 2; side++)
        pair_end_close(&pair[side]);
}

static bool carry(const struct pair_end *from, struct pair_end *to)
{
    size_t n = pair_end_feed(to, bytes_of(from->out.data + to->taken, from->out.len - to->taken));
    to->taken += n;
    return n > 0;
}

void pair_run(struct pair_end pair[2])
{
    while (carry(&pair[0], &pair[1]) || carry(&pair[1], &pair[0]))
        ;
}

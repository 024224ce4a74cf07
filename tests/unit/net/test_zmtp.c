/* The ZMTP core against itself. test_zmtp_libzmq checks it against libzmq. */
#include "zmtp_pair.h"

#include <sodium.h>
#include <setjmp.h>
#include <stdarg.h>

#include <cmocka.h>

#define LITERAL(text) bytes_of(text, sizeof(text) - 1)

static void say(struct pair_end *e, const char *text)
{
    zmtp_send(&e->zmtp, bytes_of_str(text), &e->out);
}

static bool has_heard(const struct pair_end *e, const char *text)
{
    return bytes_equal(buf_bytes(&e->heard), bytes_of_str(text));
}

static void open_pair(struct pair_end pair[2], bool is_curve)
{
    pair_init(pair, is_curve);
    pair_run(pair);
    assert_int_equal(pair[PAIR_CLIENT].zmtp.state, ZMTP_OPEN);
    assert_int_equal(pair[PAIR_SERVER].zmtp.state, ZMTP_OPEN);
}

/* Each end's `out` holds a handshake and the message "text". */
static void record(struct pair_end pair[2], bool is_curve)
{
    open_pair(pair, is_curve);
    say(&pair[PAIR_CLIENT], "text");
    say(&pair[PAIR_SERVER], "text");
}

static void test_zmtp_waits_at_every_truncation(void **state)
{
    (void)state;
    for (int variant = 0; variant < 4; variant++) {
        struct pair_end pair[2], e;
        int side = variant % 2;
        record(pair, variant >= 2);
        pair_end_init(&e, side, variant >= 2, 0);
        const struct buf *stream = &pair[!side].out;
        for (size_t len = 0, taken = 0; len <= stream->len; len++) {
            struct frame exact = {0}; /* so that ASan sees a read past the end */
            assert_int_equal(frame_copy(&exact, bytes_of(stream->data + taken, len - taken)), 0);
            taken += pair_end_feed(&e, exact.bytes);
            frame_close(&exact);
            assert_int_equal(e.last, ZMTP_NEEDS_INPUT);
            assert_true(has_heard(&e, len == stream->len ? "text" : ""));
        }
        pair_end_close(&e);
        pair_close(pair);
    }
}

/* Padding, a higher version, as-server and filler: the greeting's bytes without effect. */
static bool is_ignored(size_t at, uint8_t value)
{
    return (at >= 1 && at <= 8) || (at == 10 && value >= 3) || at == 11 || (at >= 32 && at < 64);
}

static void test_zmtp_curve_detects_every_changed_byte(void **state)
{
    struct pair_end pair[2], e;
    (void)state;
    record(pair, true);
    for (int side = 0; side < 2; side++) {
        struct buf *stream = &pair[!side].out;
        for (size_t i = 0; i < 2 * stream->len; i++) {
            uint8_t *byte = &stream->data[i / 2], mask = i % 2 ? 0x80 : 0x01;
            *byte ^= mask;
            pair_end_init(&e, side, true, 0);
            (void)pair_end_feed(&e, buf_bytes(stream));
            if (!has_heard(&e, is_ignored(i / 2, *byte) ? "text" : ""))
                fail_msg("side %d, byte %zu, mask %#x", side, i / 2, mask);
            pair_end_close(&e);
            *byte ^= mask;
        }
    }
    pair_close(pair);
}

/* Replays the stream up to the frame at `at`, which gets this body. */
static void expect_short_frame_fails(int side, struct bytes stream, size_t at, struct bytes body)
{
    struct pair_end e;
    struct buf in = {0};
    buf_put(&in, stream.data, at);
    buf_put_u8(&in, stream.data[at] | 2);
    buf_put_be64(&in, body.len);
    buf_put(&in, body.data, body.len);
    pair_end_init(&e, side, true, 0);
    assert_int_equal(pair_end_feed(&e, buf_bytes(&in)), at);
    assert_int_equal(e.last, ZMTP_VIOLATION);
    pair_end_close(&e);
    buf_free(&in);
}

static void test_zmtp_curve_rejects_every_shortened_command(void **state)
{
    struct pair_end pair[2];
    (void)state;
    record(pair, true);
    for (int side = 0; side < 2; side++) {
        struct bytes stream = buf_bytes(&pair[!side].out);
        struct reader r = reader_of(stream);
        (void)reader_take(&r, 64);
        while (reader_left(&r) > 0) {
            size_t at = stream.len - reader_left(&r);
            bool is_long = reader_u8(&r) & 2;
            struct bytes body = reader_take(&r, is_long ? reader_be64(&r) : reader_u8(&r));
            for (size_t len = 0; len < body.len; len++)
                expect_short_frame_fails(side, stream, at, bytes_of(body.data, len));
        }
    }
    pair_close(pair);
}

static void test_zmtp_curve_rejects_a_replayed_connection(void **state)
{
    struct pair_end pair[2], e;
    (void)state;
    record(pair, true);
    for (int side = 0; side < 2; side++) {
        pair_end_init(&e, side, true, 1);
        (void)pair_end_feed(&e, buf_bytes(&pair[!side].out));
        assert_int_equal(e.last, ZMTP_VIOLATION);
        assert_true(has_heard(&e, ""));
        pair_end_close(&e);
    }
    pair_close(pair);
}

static void test_zmtp_curve_rejects_replayed_skipped_and_reflected_messages(void **state)
{
    enum { REPLAYED, SKIPPED, REFLECTED, CASES };
    (void)state;
    for (int how = 0; how < CASES; how++) {
        struct pair_end pair[2], *client = &pair[PAIR_CLIENT], *server = &pair[PAIR_SERVER];
        struct buf wrong = {0};
        open_pair(pair, true);
        say(client, "a");
        pair_run(pair);
        struct zmtp *sender = how == REFLECTED ? &server->zmtp : &client->zmtp;
        sender->curve.sent = server->zmtp.curve.received + (how == SKIPPED) - (how == REPLAYED);
        zmtp_send(sender, LITERAL("a"), &wrong);
        (void)pair_end_feed(server, buf_bytes(&wrong));
        assert_int_equal(server->last, ZMTP_VIOLATION);
        assert_true(has_heard(server, "a"));
        buf_free(&wrong);
        pair_close(pair);
    }
}

static void test_zmtp_curve_checks_the_vouch(void **state)
{
    enum { STOLEN_PUBLIC_KEY, LOW_ORDER_KEY, OTHER_SERVER, OTHER_CONNECTION, CASES };
    (void)state;
    for (int how = 0; how < CASES; how++) {
        struct pair_end pair[2], *client = &pair[PAIR_CLIENT];
        pair_init(pair, true);
        client->taken = pair_end_feed(client, buf_bytes(&pair[PAIR_SERVER].out)); /* sends HELLO */
        client->keys.secret_key[5] ^= how == STOLEN_PUBLIC_KEY;
        client->zmtp.curve.peer[5] ^= how == OTHER_SERVER;
        client->zmtp.curve.client_transient[5] ^= how == OTHER_CONNECTION;
        if (how == LOW_ORDER_KEY)
            memset(client->keys.public_key, 0, CURVE_KEY);
        pair_run(pair);
        assert_int_equal(client->zmtp.state, ZMTP_READY);
        assert_int_equal(pair[PAIR_SERVER].last, ZMTP_VIOLATION);
        pair_close(pair);
    }
}

static void test_zmtp_curve_wipes_transient_secrets(void **state)
{
    struct pair_end pair[2];
    (void)state;
    open_pair(pair, true);
    for (int side = 0; side < 2; side++) {
        const struct curve *c = &pair[side].zmtp.curve;
        assert_memory_equal(c->peer, pair[!side].keys.public_key, CURVE_KEY);
        assert_true(sodium_is_zero((const uint8_t *)&c->entropy, sizeof c->entropy));
        zmtp_close(&pair[side].zmtp);
        assert_true(sodium_is_zero(c->key, CURVE_KEY));
    }
    pair_close(pair);
}

static void test_zmtp_refusal_reaches_the_client(void **state)
{
    struct pair_end pair[2];
    (void)state;
    pair_init(pair, true);
    pair[PAIR_SERVER].refuses = true;
    pair_run(pair);
    assert_int_equal(pair[PAIR_CLIENT].last, ZMTP_REFUSED);
    assert_int_equal(pair[PAIR_SERVER].zmtp.state, ZMTP_CLOSED);
    pair_close(pair);
}

static void test_zmtp_rejects_bad_frames_early(void **state)
{
    const struct {
        struct bytes input;
        bool is_open, is_violation;
    } cases[] = {
        {LITERAL("\6\0\0\0\0\0\0\2\x77"), false, false}, /* the longest handshake command */
        {LITERAL("\6\0\0\0\0\0\0\2\x78"), false, true},
        {LITERAL("\0\1x"), false, true},
        {LITERAL("\4\6\5READY"), false, true},
        {LITERAL("\4\31\5READY\13Socket-Type\0\0\0\3PUB"), false, true},
        {LITERAL("\4\34\5READY\13socket-type\0\0\0\6DEALER"), false, false},
        {LITERAL("\2\0\0\0\0\0\0\3\xe8"), true, false}, /* the longest message */
        {LITERAL("\2\0\0\0\0\0\0\3\xe9"), true, true},
        {LITERAL("\4\31\5READY\13Socket-Type\0\0\0\3REQ"), false, false},
        {LITERAL("\1\0"), false, true}, /* a delimiter */
        {LITERAL("\1\0"), true, false},
        {LITERAL("\1\1"), true, true},     /* any other part with MORE */
        {LITERAL("\1\0\1\0"), true, true}, /* a second delimiter */
        {LITERAL("\5\0"), true, true},
        {LITERAL("\1\0\2\0\0\0\0\0\0\3\xe9"), true, true},
        {LITERAL("\4\5\4PING"), true, true}};
    (void)state;
    for (size_t i = 0; i < sizeof cases / sizeof *cases; i++) {
        struct pair_end pair[2], *server = &pair[PAIR_SERVER];
        pair_init(pair, false);
        if (cases[i].is_open)
            pair_run(pair);
        else
            (void)pair_end_feed(server, buf_bytes(&pair[PAIR_CLIENT].out));
        (void)pair_end_feed(server, cases[i].input);
        assert_int_equal(server->last, cases[i].is_violation ? ZMTP_VIOLATION : ZMTP_NEEDS_INPUT);
        pair_close(pair);
    }
}

static void test_zmtp_answers_ping(void **state)
{
    struct pair_end pair[2], *server = &pair[PAIR_SERVER];
    (void)state;
    open_pair(pair, false);
    buf_reset(&server->out);
    (void)pair_end_feed(server, LITERAL("\4\12\4PING\0\0xyz"));
    assert_true(bytes_equal(buf_bytes(&server->out), LITERAL("\4\10\4PONG"
                                                             "xyz")));
    assert_true(has_heard(server, ""));
    pair_close(pair);
}

/* Appends a frame with the MORE flag to the end's output. */
static void say_more(struct pair_end *e, struct bytes part)
{
    bool is_curve = e->zmtp.curve.own != NULL;
    buf_put_u8(&e->out, !is_curve);
    buf_put_u8(&e->out, (uint8_t)(part.len + (is_curve ? CURVE_MESSAGE_OVERHEAD : 0)));
    if (is_curve)
        curve_put_message(&e->zmtp.curve, CURVE_FLAG_MORE, part, &e->out);
    else
        buf_put(&e->out, part.data, part.len);
}

/* A server charges a key for each step that makes progress without a message. */
static void test_zmtp_delimiter_needs_no_step_of_its_own(void **state)
{
    (void)state;
    for (size_t variant = 0; variant < 200; variant++) {
        struct pair_end pair[2], *client = &pair[PAIR_CLIENT], *server = &pair[PAIR_SERVER];
        struct frame message = {0};
        open_pair(pair, variant % 2);
        buf_reset(&client->out);
        say_more(client, LITERAL(""));
        say(client, "text");
        struct bytes in = bytes_of(client->out.data, variant / 2 % client->out.len);
        size_t missing = client->out.len - in.len;
        assert_int_equal(zmtp_step(&server->zmtp, &in, &server->out, &message), ZMTP_NEEDS_INPUT);
        in.len += missing;
        assert_int_equal(zmtp_step(&server->zmtp, &in, &server->out, &message), ZMTP_MESSAGE);
        assert_true(in.len == 0 && bytes_equal(message.bytes, LITERAL("text")));
        frame_close(&message);
        pair_close(pair);
    }
}

static void test_zmtp_takes_one_empty_delimiter_and_only_at_a_server(void **state)
{
    enum { TWO_DELIMITERS, NOT_EMPTY, TO_THE_CLIENT, CASES };
    (void)state;
    for (int variant = 0; variant < 2 * CASES; variant++) {
        struct pair_end pair[2];
        int how = variant / 2, from = how == TO_THE_CLIENT ? PAIR_SERVER : PAIR_CLIENT;
        open_pair(pair, variant % 2);
        say_more(&pair[from], bytes_of_str(how == NOT_EMPTY ? "x" : ""));
        if (how == TWO_DELIMITERS)
            say_more(&pair[from], LITERAL(""));
        say(&pair[from], "text");
        pair_run(pair);
        assert_int_equal(pair[!from].last, ZMTP_VIOLATION);
        assert_true(has_heard(&pair[!from], ""));
        pair_close(pair);
    }
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(test_zmtp_waits_at_every_truncation),
        cmocka_unit_test(test_zmtp_curve_detects_every_changed_byte),
        cmocka_unit_test(test_zmtp_curve_rejects_every_shortened_command),
        cmocka_unit_test(test_zmtp_curve_rejects_a_replayed_connection),
        cmocka_unit_test(test_zmtp_curve_rejects_replayed_skipped_and_reflected_messages),
        cmocka_unit_test(test_zmtp_curve_checks_the_vouch),
        cmocka_unit_test(test_zmtp_curve_wipes_transient_secrets),
        cmocka_unit_test(test_zmtp_refusal_reaches_the_client),
        cmocka_unit_test(test_zmtp_rejects_bad_frames_early),
        cmocka_unit_test(test_zmtp_delimiter_needs_no_step_of_its_own),
        cmocka_unit_test(test_zmtp_takes_one_empty_delimiter_and_only_at_a_server),
        cmocka_unit_test(test_zmtp_answers_ping),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}

/* libzmq is the reference: it talks to our servers and links, with NULL and with CURVE. */
#include "zmtp/z85.h"

#include <net/security.h>

#include <stdio.h>
#include <stdlib.h>
#include <zmq.h>
#include <setjmp.h>
#include <stdarg.h>

#include <cmocka.h>

#include <tempdir.h>

enum { PATIENCE_MS = 30000, LARGEST = 3 << 20 };
/* Around the change from short to long frames, for both mechanisms. */
static const size_t SIZES[] = {0, 1, 222, 223, 255, 256, 70000, LARGEST};

struct world {
    bool is_curve;
    char *dir;
    struct key_pair ours, theirs;
    struct net *net;
    struct waitable end; /* our server or link */
    struct peer peer;    /* of the last message */
    void *context, *socket;
    msec_t deadline_ms;
};

static int setup(void **state)
{
    struct world *w = calloc(1, sizeof *w);
    w->is_curve = *state != NULL;
    w->dir = tempdir_make();
    w->context = zmq_ctx_new();
    w->deadline_ms = clock_mono_ms() + PATIENCE_MS;
    assert_int_equal(zmq_ctx_set(w->context, ZMQ_BLOCKY, 0), 0);
    assert_int_equal(key_pair_make("ours", &w->ours, NULL), ERR_OK);
    assert_int_equal(zmq_curve_keypair(w->theirs.public_key, w->theirs.secret_key), 0);
    assert_int_equal(net_open(&w->net, NULL), ERR_OK);
    *state = w;
    return 0;
}

static int teardown(void **state)
{
    struct world *w = *state;
    (void)zmq_close(w->socket);
    (void)zmq_ctx_term(w->context);
    server_close(w->end.server);
    link_close(w->end.link);
    net_close(w->net);
    tempdir_remove(w->dir);
    free(w);
    return 0;
}

static void set_text(struct world *w, int option, const char *text)
{
    assert_int_equal(zmq_setsockopt(w->socket, option, text, strlen(text)), 0);
}

static void set_int(struct world *w, int option, int value)
{
    assert_int_equal(zmq_setsockopt(w->socket, option, &value, sizeof value), 0);
}

static void open_socket(struct world *w, int type)
{
    w->socket = zmq_socket(w->context, type);
    set_int(w, ZMQ_HEARTBEAT_IVL, 2); /* PINGs come between the messages */
    set_int(w, ZMQ_HEARTBEAT_TIMEOUT, PATIENCE_MS);
}

static void secure(struct world *w)
{
    char path[600];
    (void)snprintf(path, sizeof path, "%s/allowed", w->dir);
    FILE *out = fopen(path, "w");
    assert_non_null(out);
    assert_true(fprintf(out, "%s node node-1\n", w->theirs.public_key) > 0);
    assert_int_equal(fclose(out), 0);
    struct security_options o = {.own = &w->ours, .allowed = path, .serves = true};
    assert_int_equal(net_secure(w->net, &o, NULL), ERR_OK);
    set_text(w, ZMQ_CURVE_SECRETKEY, w->theirs.secret_key);
}

static void connect_their_client(struct world *w, int type)
{
    char longest_id[256] = "";
    memset(longest_id, 'x', sizeof longest_id - 1);
    open_socket(w, type);
    set_text(w, ZMQ_ROUTING_ID, longest_id);
    if (w->is_curve) {
        secure(w);
        set_text(w, ZMQ_CURVE_PUBLICKEY, w->theirs.public_key);
        set_text(w, ZMQ_CURVE_SERVERKEY, w->ours.public_key);
    }
    assert_int_equal(server_open(w->net, "tcp://127.0.0.1:*", LARGEST, &w->end.server, NULL), 0);
    assert_int_equal(zmq_connect(w->socket, server_endpoint(w->end.server)), 0);
}

static void connect_our_link(struct world *w)
{
    char endpoint[64];
    size_t size = sizeof endpoint;
    open_socket(w, ZMQ_ROUTER);
    if (w->is_curve) {
        secure(w);
        set_int(w, ZMQ_CURVE_SERVER, 1);
    }
    assert_int_equal(zmq_bind(w->socket, "tcp://127.0.0.1:*"), 0);
    assert_int_equal(zmq_getsockopt(w->socket, ZMQ_LAST_ENDPOINT, endpoint, &size), 0);
    assert_int_equal(net_know_node(w->net, endpoint, 1, NULL), ERR_OK);
    assert_int_equal(link_open(w->net, endpoint, &w->end.link, NULL), ERR_OK);
}

/* One turn of our end, which echoes. */
static void turn(struct world *w)
{
    struct frame f = {0};
    assert_true(clock_mono_ms() < w->deadline_ms);
    (void)endpoint_wait(&w->end, 1, 1);
    while (w->end.server && server_recv(w->end.server, &w->peer, &f))
        assert_true(server_send(w->end.server, &w->peer, &f));
    while (w->end.link && link_recv(w->end.link, &f))
        assert_true(link_send(w->end.link, &f));
}

/* Valid until the next call. */
static struct bytes await_part(struct world *w)
{
    static uint8_t part[LARGEST];
    int n;
    while ((n = zmq_recv(w->socket, part, sizeof part, ZMQ_DONTWAIT)) < 0)
        turn(w);
    return bytes_of(part, (size_t)n);
}

/* A ROUTER needs `id`. */
static void expect_echoes(struct world *w, struct bytes id)
{
    static uint8_t data[LARGEST];
    for (size_t i = 0; i < sizeof data; i++)
        data[i] = (uint8_t)(i % 251);
    for (size_t i = 0; i < sizeof SIZES / sizeof *SIZES; i++) {
        if (id.len)
            assert_int_equal(zmq_send(w->socket, id.data, id.len, ZMQ_SNDMORE), id.len);
        assert_int_equal(zmq_send(w->socket, data, SIZES[i], 0), SIZES[i]);
        if (id.len)
            assert_true(bytes_equal(await_part(w), id));
        assert_true(bytes_equal(await_part(w), bytes_of(data, SIZES[i])));
    }
}

static void test_libzmq_dealer_talks_to_our_server(void **state)
{
    struct world *w = *state;
    connect_their_client(w, ZMQ_DEALER);
    expect_echoes(w, bytes_of(NULL, 0));
    assert_int_equal(w->peer.id, 1); /* one connection, and its routing id was ignored */
}

/* A REQ socket sends a delimiter, and takes only answers that have one. */
static void test_libzmq_req_talks_to_our_server(void **state)
{
    struct world *w = *state;
    connect_their_client(w, ZMQ_REQ);
    expect_echoes(w, bytes_of(NULL, 0));
    assert_int_equal(w->peer.id, 1);
}

static void test_libzmq_router_talks_to_our_link(void **state)
{
    struct world *w = *state;
    struct frame id = {0};
    connect_our_link(w);
    assert_true(link_send_bytes(w->end.link, bytes_of_str("hello")));
    assert_int_equal(frame_copy(&id, await_part(w)), ERR_OK);
    assert_true(bytes_equal(await_part(w), bytes_of_str("hello")));
    expect_echoes(w, id.bytes);
    frame_close(&id);
}

static void test_libzmq_multipart_message_ends_the_connection(void **state)
{
    struct world *w = *state;
    struct peer closed;
    connect_their_client(w, ZMQ_DEALER);
    assert_int_equal(zmq_send(w->socket, "a", 1, ZMQ_SNDMORE), 1);
    assert_int_equal(zmq_send(w->socket, "b", 1, 0), 1);
    while (!server_take_closed(w->end.server, &closed))
        turn(w);
    assert_int_equal(w->peer.id, 0);
    assert_int_equal(server_dropped(w->end.server), 1);
}

static void test_libzmq_agrees_on_keys(void **state)
{
    char public_key[KEY_SIZE], secret_key[KEY_SIZE], derived[KEY_SIZE];
    uint8_t raw[Z85_KEY_BYTES];
    (void)state;
    for (int i = 0; i < 100; i++) {
        assert_int_equal(zmq_curve_keypair(public_key, secret_key), 0);
        assert_true(key_public_of(secret_key, derived));
        assert_string_equal(derived, public_key);
    }
    memcpy(derived, "%nSc0", 5); /* 2^32 - 1 */
    assert_true(z85_decode_key(bytes_of_str(derived), raw));
    derived[4] = '1';
    assert_false(z85_decode_key(bytes_of_str(derived), raw));
}

int main(void)
{
    static char curve;
#define BOTH(test)                                                                                 \
    {#test " (NULL)", test, setup, teardown, NULL},                                                \
    {                                                                                              \
#test " (CURVE)", test, setup, teardown, &curve                                            \
    }
    const struct CMUnitTest tests[] = {
        BOTH(test_libzmq_dealer_talks_to_our_server),
        BOTH(test_libzmq_req_talks_to_our_server),
        BOTH(test_libzmq_router_talks_to_our_link),
        BOTH(test_libzmq_multipart_message_ends_the_connection),
        cmocka_unit_test(test_libzmq_agrees_on_keys),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}

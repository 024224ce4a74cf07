/* IPv6, dual-stack sockets and host names, on both carriers. The name server is a stand-in. Servers
 * on :: open only in a network namespace of the test's own. */
#include "carrier_rig.h"

#include <base/clock.h>

#include <net/if.h>
#include <netdb.h>
#include <pthread.h>
#include <sched.h>
#include <stdio.h>
#include <stdlib.h>
#include <sys/ioctl.h>
#include <sys/socket.h>
#include <unistd.h>

enum { PATIENCE_MS = 60000, MESSAGE_MAX = 1000, ENDPOINT_MAX = 80, RECORDS_MAX = 3 };

static bool has_own_network;

/* --- the name "node.test" --- */

static pthread_mutex_t records_mutex = PTHREAD_MUTEX_INITIALIZER;
static const char *records[RECORDS_MAX];

static void set_records(const char *a, const char *b, const char *c)
{
    (void)pthread_mutex_lock(&records_mutex);
    records[0] = a;
    records[1] = b;
    records[2] = c;
    (void)pthread_mutex_unlock(&records_mutex);
}

struct answer {
    struct addrinfo items[RECORDS_MAX];
    struct sockaddr_storage addresses[RECORDS_MAX];
};

/* NOLINTBEGIN(*-reserved-identifier): the linker's names */
int __wrap_getaddrinfo(const char *name, const char *port, const struct addrinfo *hints,
                       struct addrinfo **out);
void __wrap_freeaddrinfo(struct addrinfo *found);

int __wrap_getaddrinfo(const char *name, const char *port, const struct addrinfo *hints,
                       struct addrinfo **out)
{
    struct answer *a = strcmp(name, "node.test") == 0 ? calloc(1, sizeof *a) : NULL;
    (void)port;
    (void)hints;
    if (!a)
        return EAI_NONAME;
    (void)pthread_mutex_lock(&records_mutex);
    for (size_t i = 0; i < RECORDS_MAX && records[i]; i++) {
        struct ip_port at = {0};
        (void)ip_parse(bytes_of_str(records[i]), &at.ip);
        (void)ip_to_socket(at, &a->addresses[i]);
        a->items[i] = (struct addrinfo){.ai_family = a->addresses[i].ss_family,
                                        .ai_addr = (struct sockaddr *)&a->addresses[i]};
        if (i > 0)
            a->items[i - 1].ai_next = &a->items[i];
    }
    (void)pthread_mutex_unlock(&records_mutex);
    *out = a->items;
    return 0;
}

void __wrap_freeaddrinfo(struct addrinfo *found)
{
    free(found);
}
/* NOLINTEND(*-reserved-identifier) */

/* --- the rig --- */

static struct ip ip_of(const char *text)
{
    struct ip ip;
    assert_true(ip_parse(bytes_of_str(text), &ip));
    return ip;
}

static const char *port_of(const struct server *s)
{
    return strrchr(server_endpoint(s), ':') + 1;
}

static struct server *open_server(struct net *n, const char *host, const char *port)
{
    char endpoint[ENDPOINT_MAX];
    struct server *s;
    (void)snprintf(endpoint, sizeof endpoint, "tcp://%s:%s", host, port);
    assert_int_equal(server_open(n, endpoint, MESSAGE_MAX, &s, NULL), ERR_OK);
    return s;
}

static struct link *open_link(struct net *n, const char *host, const char *port)
{
    char endpoint[ENDPOINT_MAX];
    struct link *l;
    (void)snprintf(endpoint, sizeof endpoint, "tcp://%s:%s", host, port);
    assert_int_equal(link_open_unqueued(n, endpoint, &l, NULL), ERR_OK);
    return l;
}

static void expect_delivery(struct link *l, struct server *s)
{
    struct frame f = {0};
    struct peer from;
    for (msec_t end = clock_mono_ms() + PATIENCE_MS; !server_recv(s, &from, &f);) {
        struct waitable w[] = {{.server = s}, {.link = l}};
        assert_true(clock_mono_ms() < end);
        (void)link_send_bytes(l, bytes_of_str("hello"));
        (void)endpoint_wait(w, 2, 20);
    }
    assert_true(bytes_equal(frame_bytes(&f), bytes_of_str("hello")));
    frame_close(&f);
}

/* Connects from a loopback address to the same one. False: the server hangs up. */
static bool is_greeted(struct server *s, const char *address)
{
    struct sockaddr_storage at;
    uint8_t first;
    unsigned size = ip_to_socket((struct ip_port){ip_of(address), 0}, &at);
    int fd = socket(at.ss_family, SOCK_STREAM, 0);
    assert_int_equal(bind(fd, (struct sockaddr *)&at, size), 0);
    (void)ip_to_socket((struct ip_port){ip_of(address), (uint16_t)strtol(port_of(s), NULL, 10)},
                       &at);
    assert_int_equal(connect(fd, (struct sockaddr *)&at, size), 0);
    struct waitable w[] = {{.server = s}, {.fd = fd}};
    for (msec_t end = clock_mono_ms() + PATIENCE_MS; !w[1].ready; (void)endpoint_wait(w, 2, 100))
        assert_true(clock_mono_ms() < end);
    bool has_byte = recv(fd, &first, 1, 0) == 1;
    assert_int_equal(close(fd), 0);
    return has_byte;
}

/* --- tests --- */

static void test_subnets_of_both_kinds(void **state)
{
    static const struct {
        const char *text, *shown, *inside, *outside;
    } CASES[] = {{"10.1.2.3/23", "10.1.2.0/23", "10.1.3.255", "10.1.4.0"},
                 {"0.0.0.0/0", "0.0.0.0/0", "255.0.0.1", "::1"},
                 {"FD00:0:0:7::9/62", "fd00:0:0:4::/62", "fd00:0:0:5::1", "fd00:0:0:8::"},
                 {"::1", "::1/128", "::1", "0.0.0.1"},
                 {"::ffff:10.0.0.0/104", "10.0.0.0/8", "::ffff:10.9.9.9", "11.0.0.0"}};
    struct subnet s;
    char shown[SUBNET_TEXT_SIZE];
    (void)state;
    for (size_t i = 0; i < sizeof CASES / sizeof *CASES; i++) {
        assert_true(subnet_parse(CASES[i].text, &s));
        subnet_format(s, shown);
        assert_string_equal(shown, CASES[i].shown);
        assert_true(subnets_contain(&s, 1, ip_of(CASES[i].inside)));
        assert_false(subnets_contain(&s, 1, ip_of(CASES[i].outside)));
    }
    assert_false(subnet_parse("fd00::/129", &s));
    assert_false(subnet_parse("fe80::1%eth0", &s));
}

static void test_the_cluster_network_holds_on_each_kind_of_socket(void **state)
{
    static const struct {
        const char *host, *subnet, *peer;
        bool is_welcome;
    } CASES[] = {{"[::]", "127.0.0.4/31", "127.0.0.5", true},
                 {"[::]", "127.0.0.4/31", "127.0.0.6", false},
                 {"[::]", "127.0.0.4/31", "::1", false},
                 {"[::]", "0.0.0.0/0", "::1", false},
                 {"[::]", "::1", "::1", true},
                 {"[::]", "::1", "127.0.0.1", false},
                 {"[::]", "::/0", "127.0.0.1", true},
                 {"0.0.0.0", "::1", "127.0.0.1", false},
                 {"0.0.0.0", "::/0", "127.0.0.1", true},
                 {"[::1]", "fd00::/8", "::1", false}};
    (void)state;
    if (!has_own_network)
        skip();
    for (size_t i = 0; i < 2 * (sizeof CASES / sizeof *CASES); i++) {
        struct subnet subnet;
        struct net *n = open_net(i % 2);
        assert_true(subnet_parse(CASES[i / 2].subnet, &subnet));
        net_accept_only(n, &subnet, 1);
        struct server *s = open_server(n, CASES[i / 2].host, "*");
        if (is_greeted(s, CASES[i / 2].peer) != CASES[i / 2].is_welcome)
            fail_msg("case %zu, libzmq %zu", i / 2, i % 2);
        server_close(s);
        net_close(n);
    }
}

static void test_a_link_tries_each_address_of_a_name_and_follows_a_move(void **state)
{
    (void)state;
    if (!has_own_network) /* another program could have the port on another address */
        skip();
    for (int uses_libzmq = 0; uses_libzmq < 2; uses_libzmq++) {
        struct net *n = open_net(uses_libzmq);
        struct server *s = open_server(n, "[::1]", "7101");
        assert_string_equal(server_endpoint(s), "tcp://[::1]:7101");
        set_records("127.0.0.2", "192.0.2.1", "::1"); /* refuses, has no route, serves */
        struct link *l = open_link(n, "node.test", "7101");
        expect_delivery(l, s);
        server_close(s);
        s = open_server(n, "127.0.0.3", "7101");
        set_records("127.0.0.3", NULL, NULL);
        expect_delivery(l, s);
        link_close(l);
        server_close(s);
        net_close(n);
    }
}

static void test_a_server_binds_the_first_own_address_of_a_name_with_ipv4_first(void **state)
{
    (void)state;
    for (int uses_libzmq = 0; uses_libzmq < 2; uses_libzmq++) {
        struct error err;
        struct net *n = open_net(uses_libzmq);
        set_records("::1", "198.51.100.1", "127.0.0.2");
        struct server *s = open_server(n, "node.test", "*");
        assert_non_null(strstr(server_endpoint(s), "tcp://127.0.0.2:"));
        server_close(s);
        set_records("198.51.100.1", NULL, NULL);
        assert_int_equal(server_open(n, "tcp://node.test:*", MESSAGE_MAX, &s, &err), ERR_IO);
        assert_non_null(strstr(err.msg, "`bind`"));
        net_close(n);
    }
}

static bool enter_own_network(void)
{
    struct ifreq loopback = {.ifr_name = "lo", .ifr_flags = IFF_UP};
    if (unshare(CLONE_NEWUSER | CLONE_NEWNET) != 0)
        return false;
    int fd = socket(AF_INET, SOCK_DGRAM, 0);
    bool is_up = ioctl(fd, SIOCSIFFLAGS, &loopback) == 0;
    return close(fd) == 0 && is_up;
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(test_subnets_of_both_kinds),
        cmocka_unit_test(test_the_cluster_network_holds_on_each_kind_of_socket),
        cmocka_unit_test(test_a_link_tries_each_address_of_a_name_and_follows_a_move),
        cmocka_unit_test(test_a_server_binds_the_first_own_address_of_a_name_with_ipv4_first),
    };
    has_own_network = enter_own_network();
    return cmocka_run_group_tests(tests, NULL, NULL);
}

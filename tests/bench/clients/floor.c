/* The floor of a request on this machine: its messages and its syncs, and no other work.
 *
 *     bench_floor event RATE SECONDS FOLDER   8 messages and 3 synced appends, in an open loop
 *     bench_floor read REPLICAS SECONDS       8 messages (3 replicas) or 4 (1), one in flight
 *
 *     client <-> router <-> leader <-> two followers
 *
 * Each is a process with one thread; the links are loopback TCP. The leader appends while its
 * followers do, and answers when one of them has answered. Requests that wait together share a
 * write and a sync. Messages have no content, so the processes only count bytes. */
#include "common.h"
#include "pace.h"

#include <arpa/inet.h>
#include <errno.h>
#include <fcntl.h>
#include <netinet/tcp.h>
#include <poll.h>
#include <stdbool.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/wait.h>
#include <unistd.h>

enum {
    MESSAGE_BYTES = 128,
    IN_FLIGHT_MAX = 256, /* they fit into a socket's buffer, so no write blocks */
    BLOCK_BYTES = 4096,
    LOG_BYTES = 4 << 20,
    FOLLOWERS_MAX = 2
};

static _Alignas(BLOCK_BYTES) char buffer[IN_FLIGHT_MAX * MESSAGE_BYTES];

static void must(bool ok, const char *action)
{
    if (!ok)
        die("cannot %s: errno %d", action, errno);
}

/* A ring of blocks that were written ahead, so that a sync changes no metadata. */
struct ring {
    int fd; /* -1: there is no log */
    size_t end;
};

static void ring_append(struct ring *r, size_t bytes)
{
    if (r->fd < 0)
        return;
    bytes = (bytes + BLOCK_BYTES - 1) / BLOCK_BYTES * BLOCK_BYTES;
    if (r->end + bytes > LOG_BYTES)
        r->end = 0;
    must(pwrite(r->fd, buffer, bytes, (off_t)r->end) == (ssize_t)bytes, "append");
    r->end += bytes;
}

static struct ring ring_open(const char *folder)
{
    char *path;
    if (!folder)
        return (struct ring){.fd = -1};
    must(asprintf(&path, "%s/floor-XXXXXX", folder) > 0, "name a log");
    struct ring r = {.fd = mkostemp(path, O_DSYNC)};
    must(r.fd >= 0 && unlink(path) == 0, "create a log");
    free(path);
    (void)fcntl(r.fd, F_SETFL, O_DIRECT); /* not every file system has it */
    while (r.end < LOG_BYTES)
        ring_append(&r, sizeof buffer);
    return r;
}

/* A server ends when a neighbour has closed its link. */
static size_t take(int fd)
{
    ssize_t n = read(fd, buffer, sizeof buffer);
    if (n <= 0)
        _exit(0);
    return (size_t)n;
}

static void give(int fd, size_t bytes)
{
    must(write(fd, buffer, bytes) == (ssize_t)bytes, "send");
}

static void connect_pair(int ends[2])
{
    struct sockaddr_in in = {.sin_family = AF_INET, .sin_addr.s_addr = htonl(INADDR_LOOPBACK)};
    struct sockaddr *address = (struct sockaddr *)&in;
    socklen_t size = sizeof in;
    int listener = socket(AF_INET, SOCK_STREAM, 0), on = 1;
    must(listener >= 0 && bind(listener, address, size) == 0 && listen(listener, 1) == 0 &&
             getsockname(listener, address, &size) == 0,
         "listen");
    ends[0] = socket(AF_INET, SOCK_STREAM, 0);
    must(ends[0] >= 0 && connect(ends[0], address, size) == 0, "connect");
    ends[1] = accept(listener, NULL, NULL);
    must(ends[1] >= 0, "accept");
    for (size_t i = 0; i < 2; i++)
        must(setsockopt(ends[i], IPPROTO_TCP, TCP_NODELAY, &on, sizeof on) == 0, "set TCP_NODELAY");
    (void)close(listener);
}

/* A follower, or a leader without followers. */
static _Noreturn void answer(int fd, const char *folder)
{
    struct ring log = ring_open(folder);
    for (;;) {
        size_t bytes = take(fd);
        ring_append(&log, bytes);
        give(fd, bytes);
    }
}

/* A router or a leader: passes each request from fds[0] to all others, and its first answer back.
 */
static _Noreturn void relay(struct pollfd *fds, size_t n, const char *folder)
{
    struct ring log = ring_open(folder);
    size_t acked[1 + FOLLOWERS_MAX] = {0}, answered = 0;
    for (;;) {
        must(poll(fds, n, -1) > 0, "poll");
        for (size_t i = 1; i < n; i++) {
            acked[i] += fds[i].revents ? take(fds[i].fd) : 0;
            if (acked[i] > answered) {
                give(fds[0].fd, acked[i] - answered);
                answered = acked[i];
            }
        }
        if (!fds[0].revents)
            continue;
        size_t bytes = take(fds[0].fd);
        for (size_t i = 1; i < n; i++)
            give(fds[i].fd, bytes);
        ring_append(&log, bytes);
    }
}

/* Starts a server, which takes the links to the next servers. Returns the link to it. */
static int start_server(const int *next, size_t n_next, const char *folder)
{
    int ends[2];
    connect_pair(ends);
    pid_t pid = fork();
    must(pid >= 0, "fork");
    if (pid == 0) {
        struct pollfd fds[1 + FOLLOWERS_MAX] = {{.fd = ends[1], .events = POLLIN}};
        for (size_t i = 0; i < n_next; i++)
            fds[1 + i] = (struct pollfd){.fd = next[i], .events = POLLIN};
        (void)close(ends[0]);
        if (n_next == 0)
            answer(ends[1], folder);
        relay(fds, 1 + n_next, folder);
    }
    for (size_t i = 0; i < n_next; i++)
        (void)close(next[i]);
    (void)close(ends[1]);
    return ends[0];
}

struct client {
    int fd;
    double due_s[IN_FLIGHT_MAX]; /* a ring: answers come in order */
    size_t sent, answered, received_bytes;
};

static void on_due(void *ctx, double due_s)
{
    struct client *c = ctx;
    c->due_s[c->sent++ % IN_FLIGHT_MAX] = due_s;
    give(c->fd, MESSAGE_BYTES);
}

static void on_readable(void *ctx, size_t index, struct pace *p)
{
    struct client *c = ctx;
    (void)index;
    ssize_t n = read(c->fd, buffer, sizeof buffer);
    must(n > 0, "receive an answer");
    c->received_bytes += (size_t)n;
    while (c->answered < c->received_bytes / MESSAGE_BYTES)
        pace_answer(p, c->due_s[c->answered++ % IN_FLIGHT_MAX]);
}

/* Without a folder, no server has a log. */
static void measure(size_t n_followers, long rate, long seconds, const char *folder)
{
    int followers[FOLLOWERS_MAX] = {0};
    for (size_t i = 0; i < n_followers; i++)
        followers[i] = start_server(NULL, 0, folder);
    int leader = start_server(followers, n_followers, folder);
    struct client c = {.fd = start_server(&leader, 1, NULL)};
    pace_run(&(struct pace_options){.rate = (size_t)rate,
                                    .seconds = (size_t)seconds,
                                    .in_flight = rate ? IN_FLIGHT_MAX : 1,
                                    .fds = &c.fd,
                                    .n_fds = 1,
                                    .ctx = &c,
                                    .send = on_due,
                                    .receive = on_readable});
    (void)close(c.fd);
    for (size_t i = 0; i < 2 + n_followers; i++)
        (void)wait(NULL);
}

int main(int argc, char **argv)
{
    if (argc == 5 && strcmp(argv[1], "event") == 0)
        measure(FOLLOWERS_MAX, number_of(argv[2], 1, "RATE"), number_of(argv[3], 1, "SECONDS"),
                argv[4]);
    else if (argc == 4 && strcmp(argv[1], "read") == 0 &&
             (strcmp(argv[2], "1") == 0 || strcmp(argv[2], "3") == 0))
        measure((size_t)number_of(argv[2], 1, "REPLICAS") - 1, 0, number_of(argv[3], 1, "SECONDS"),
                NULL);
    else
        die("usage: bench_floor event RATE SECONDS FOLDER | read 1|3 SECONDS");
    return 0;
}

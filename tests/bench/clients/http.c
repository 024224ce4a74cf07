/* The measuring client of an HTTP service on loopback: kept connections, one request on each.
 *
 *     bench_http ingest PORT KEY CONNECTIONS EVENTS BATCH   lines to POST /v1/events
 *     bench_http post PORT KEY CONNECTIONS BODIES PATH      each line as the body of a POST
 *     bench_http get PORT KEY CONNECTIONS IDS SECONDS       GET /v1/profiles/ID
 *
 * A profile counts as missed unless it has the identity that was asked for.
 */
#include "common.h"

#include <arpa/inet.h>
#include <errno.h>
#include <netinet/tcp.h>
#include <stdbool.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/epoll.h>
#include <unistd.h>

enum { CONNECTIONS_MAX = 256, ANSWER_MAX = 256 * 1024, HEAD_MAX = 1024, SILENCE_MS = 60000 };
enum { BODY_LINES_MAX = 256 }; /* a whole body has at most the bytes of so many lines */

struct connection {
    int fd;
    size_t line; /* the first one of its request */
    double sent;
    size_t len;
    char answer[ANSWER_MAX];
};

struct run {
    const char *key;
    const char *path; /* of whole bodies; NULL: none */
    struct lines lines;
    size_t next, batch; /* batch 0: profiles */
    double end;         /* of a run of profiles */
    char *request;
    uint64_t accepted, missed;
    struct latencies latencies;
};

static int connect_to(long port)
{
    struct sockaddr_in to = {.sin_family = AF_INET,
                             .sin_port = htons((uint16_t)port),
                             .sin_addr.s_addr = htonl(INADDR_LOOPBACK)};
    int on = 1, fd = socket(AF_INET, SOCK_STREAM, 0);
    if (fd < 0 || setsockopt(fd, IPPROTO_TCP, TCP_NODELAY, &on, sizeof on) ||
        connect(fd, (struct sockaddr *)&to, sizeof to))
        die("cannot connect: errno %d", errno);
    return fd;
}

/* These three return the length of the request; 0: the run is over. */
static size_t make_get(struct run *r)
{
    if (now_s() >= r->end)
        return 0;
    const char *id = r->lines.line[r->next];
    r->next = (r->next + 1) % r->lines.n;
    return (size_t)snprintf(
        r->request, HEAD_MAX,
        "GET /v1/profiles/%.256s HTTP/1.1\r\nHost: bench\r\nAuthorization: Bearer %.256s\r\n\r\n",
        id, r->key);
}

static size_t make_post(struct run *r)
{
    size_t end = r->next + r->batch < r->lines.n ? r->next + r->batch : r->lines.n, body = 0;
    for (size_t i = r->next; i < end; i++)
        body += strlen(r->lines.line[i]) + 1;
    if (body > r->batch * PEER_LINE_MAX)
        die("lines of more than %d bytes", PEER_LINE_MAX);
    if (body == 0)
        return 0;
    char *at =
        r->request +
        snprintf(r->request, HEAD_MAX,
                 "POST /v1/events HTTP/1.1\r\nHost: bench\r\nAuthorization: Bearer %.256s\r\n"
                 "Content-Type: application/x-ndjson\r\nContent-Length: %zu\r\n\r\n",
                 r->key, body);
    for (; r->next < end; r->next++) {
        at = stpcpy(at, r->lines.line[r->next]);
        *at++ = '\n';
    }
    return (size_t)(at - r->request);
}

static size_t make_whole_post(struct run *r)
{
    if (r->next == r->lines.n)
        return 0;
    const char *body = r->lines.line[r->next++];
    if (strlen(body) > r->batch * PEER_LINE_MAX)
        die("a body is too long");
    int head = snprintf(r->request, HEAD_MAX,
                        "POST %.256s HTTP/1.1\r\nHost: bench\r\nAuthorization: Bearer %.256s\r\n"
                        "Content-Length: %zu\r\n\r\n",
                        r->path, r->key, strlen(body));
    return (size_t)(stpcpy(r->request + head, body) - r->request);
}

static bool send_next(struct run *r, struct connection *c)
{
    c->line = r->next;
    c->len = 0;
    size_t len = r->path ? make_whole_post(r) : r->batch ? make_post(r) : make_get(r);
    c->sent = now_s();
    if (len > 0 && send(c->fd, r->request, len, MSG_NOSIGNAL) != (ssize_t)len)
        die("cannot send: errno %d", errno);
    return len > 0;
}

/* The answer's body; NULL: it has not all arrived. */
static const char *receive(struct connection *c)
{
    ssize_t n = read(c->fd, c->answer + c->len, ANSWER_MAX - 1 - c->len);
    if (n <= 0)
        die("the connection has ended, or an answer is too long");
    c->len += (size_t)n;
    c->answer[c->len] = '\0';
    const char *blank = strstr(c->answer, "\r\n\r\n"),
               *length = strstr(c->answer, "Content-Length: ");
    if (!blank)
        return NULL;
    if (!length)
        die("an answer without Content-Length");
    return c->len - (size_t)(blank + 4 - c->answer) >= strtoul(length + 16, NULL, 10) ? blank + 4
                                                                                      : NULL;
}

static void take_answer(struct run *r, const struct connection *c, const char *body)
{
    bool is_ok = strncmp(c->answer, "HTTP/1.1 200", 12) == 0;
    latencies_add(&r->latencies, now_s() - c->sent);
    if (r->batch == 0) {
        const char *value = strchr(r->lines.line[c->line], ':');
        r->missed += !is_ok || !value || !strstr(body, value + 1);
        return;
    }
    const char *accepted = strstr(body, "\"accepted\":");
    if (!is_ok || (!accepted && !r->path))
        die("a batch was refused: %.300s", body);
    r->accepted += accepted ? strtoull(accepted + 11, NULL, 10) : 0;
}

static void drive(struct run *r, struct connection *all, size_t n)
{
    struct epoll_event ready[CONNECTIONS_MAX];
    size_t open = 0;
    int epoll = epoll_create1(0);
    for (size_t i = 0; i < n; i++) {
        struct epoll_event e = {.events = EPOLLIN, .data.ptr = &all[i]};
        if (!send_next(r, &all[i]))
            break;
        if (epoll_ctl(epoll, EPOLL_CTL_ADD, all[i].fd, &e))
            die("epoll: errno %d", errno);
        open++;
    }
    while (open > 0) {
        int count = epoll_wait(epoll, ready, CONNECTIONS_MAX, SILENCE_MS);
        if (count <= 0)
            die("no answer");
        for (int i = 0; i < count; i++) {
            struct connection *c = ready[i].data.ptr;
            const char *body = receive(c);
            if (!body)
                continue;
            take_answer(r, c, body);
            if (send_next(r, c))
                continue;
            (void)epoll_ctl(epoll, EPOLL_CTL_DEL, c->fd, NULL);
            open--;
        }
    }
    (void)close(epoll);
}

int main(int argc, char **argv)
{
    bool is_post = argc == 7 && strcmp(argv[1], "post") == 0;
    if (argc != 7 || (!is_post && strcmp(argv[1], "ingest") != 0 && strcmp(argv[1], "get") != 0))
        die("usage: bench_http ingest|post|get PORT KEY CONNECTIONS FILE BATCH|PATH|SECONDS");
    size_t n = (size_t)number_of(argv[4], 1, "CONNECTIONS"),
           last = is_post ? BODY_LINES_MAX : (size_t)number_of(argv[6], 1, "BATCH or SECONDS");
    struct run r = {
        .key = argv[3], .path = is_post ? argv[6] : NULL, .batch = argv[1][0] == 'g' ? 0 : last};
    lines_read(&r.lines, argv[5]);
    if (n > CONNECTIONS_MAX || r.lines.n == 0)
        die("expected a file with lines, and at most %d connections", CONNECTIONS_MAX);
    r.request = need(malloc(HEAD_MAX + r.batch * PEER_LINE_MAX));
    struct connection *all = need(calloc(n, sizeof *all));
    for (size_t i = 0; i < n; i++)
        all[i].fd = connect_to(number_of(argv[2], 1, "PORT"));
    double begin = now_s();
    r.end = begin + (double)last;
    drive(&r, all, n);
    if (r.batch)
        ingest_print(r.lines.n, r.accepted, now_s() - begin);
    else
        latencies_print(&r.latencies, now_s() - begin, r.missed);
    latencies_free(&r.latencies);
    lines_free(&r.lines);
    free(r.request);
    free(all);
    return 0;
}

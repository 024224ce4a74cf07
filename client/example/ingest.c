/* An ingester in an epoll loop. It reads lines "MESSAGE_ID PHONE CITY" from a pipe; each sets the
 * city and adds a point. It prints the id of each event that counts, and outlasts any outage. */
#include <oneid/oneid.h>

#include <err.h>
#include <errno.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/epoll.h>
#include <unistd.h>

enum { DEADLINE_MS = 3000, WINDOW = 1000 };
static bool has_failed;

static void fail(const char *why)
{
    warnx("event dropped: %s", why);
    has_failed = true;
}

static void on_done(void *client, const struct oneid_result *r)
{
    const struct oneid_event *e = oneid_result_event(r); /* with its stamp: a retry keeps order */
    if (e && oneid_result_code(r) == ONEID_OK)
        puts(e->message_id.data);
    else if (!e || !oneid_is_retryable(oneid_result_code(r)))
        fail(oneid_result_text(r));
    else if (oneid_then(oneid_ingest(client, e, DEADLINE_MS), on_done, client) != ONEID_OK)
        fail(oneid_error_text());
    else
        warnx("retrying: %s", oneid_result_text(r));
}

static void send_line(struct oneid_client *client, char *line)
{
    struct oneid_event e = {.size = sizeof e, .n_ids = 1, .n_traits = 1, .n_counters = 1};
    e.message_id = oneid_str_of(strtok(line, " "));
    e.ids = &(struct oneid_identity){"phone", oneid_str_of(strtok(NULL, " "))};
    e.traits = &(struct oneid_value){"city", ONEID_TEXT, .text = oneid_str_of(strtok(NULL, "\r"))};
    e.counters = &(struct oneid_value){"points", ONEID_INTEGER, .integer = 1};
    if (e.traits->text.len == 0)
        fail("a line needs three words, less than 2 KiB, and no NUL");
    else if (oneid_then(oneid_ingest(client, &e, DEADLINE_MS), on_done, client) != ONEID_OK)
        fail(oneid_error_text());
}

/* Sends the complete lines of one read. False: the input has ended. */
static bool read_lines(struct oneid_client *client)
{
    static char line[2048];
    static size_t used; /* sizeof line: the line is bad, and is passed on as an empty one */
    char chunk[4096];
    ssize_t n = read(STDIN_FILENO, chunk, sizeof chunk);
    for (ssize_t i = 0; i < n; i++) {
        if (chunk[i] == '\n') {
            line[used < sizeof line ? used : 0] = '\0';
            send_line(client, line);
            used = 0;
        } else if (used < sizeof line) {
            line[used] = chunk[i];
            used = chunk[i] ? used + 1 : sizeof line;
        }
    }
    if (n < 0 || (n == 0 && used > 0))
        fail("the last line is unreadable or unfinished");
    return n > 0;
}

static void watch(int epoll, int op, int fd)
{
    if (epoll_ctl(epoll, op, fd, &(struct epoll_event){EPOLLIN, {.fd = fd}}) != 0)
        err(1, "cannot watch descriptor %d (the input must be a pipe)", fd);
}

static void run(struct oneid_client *client)
{
    int epoll = epoll_create1(0);
    watch(epoll, EPOLL_CTL_ADD, oneid_fd(client));
    for (bool has_input = true, is_reading = false; has_input || oneid_in_flight(client) > 0;) {
        bool has_room = has_input && oneid_in_flight(client) < WINDOW;
        if (has_room != is_reading)
            watch(epoll, has_room ? EPOLL_CTL_ADD : EPOLL_CTL_DEL, STDIN_FILENO);
        is_reading = has_room;
        struct epoll_event ready = {.data.fd = -1};
        if (epoll_wait(epoll, &ready, 1, oneid_next_timeout_ms(client)) < 0 && errno != EINTR)
            err(1, "epoll_wait");
        if (ready.data.fd == STDIN_FILENO)
            has_input = read_lines(client);
        oneid_poll(client, 0);
        fflush(stdout);
    }
    close(epoll);
}

int main(int argc, char **argv)
{
    if (argc < 2)
        errx(2, "usage: ingest ROUTER... [ROUTER_KEY...]");
    struct oneid_options o = {
        .size = sizeof o, .key_file = getenv("ONEID_KEY"), .trust_file = getenv("ONEID_TRUST")};
    o.routers = (const char *const *)argv + 1;
    o.n_routers = (size_t)(argc - 1) / (o.key_file ? 2 : 1);
    o.server_keys = o.key_file ? o.routers + o.n_routers : NULL;
    struct oneid_client *client;
    if (oneid_open(&o, &client) != ONEID_OK)
        errx(1, "%s", oneid_error_text());
    run(client);
    return oneid_close(client) != ONEID_OK || has_failed;
}

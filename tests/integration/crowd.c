/* oneid-test-crowd PID N ROUTER...: each JSON line of standard input gets a client of its own. When
 * all are connected they send at once, and process PID (0: none) is killed after the Nth has sent.
 * Prints the outcome and the balance of each line. */
#include <base/descriptors.h>
#include <formats/event_line.h>
#include <oneid/oneid.h>

#include <inttypes.h>
#include <signal.h>
#include <stdio.h>
#include <stdlib.h>

enum { CLIENTS_MAX = 1000, LINE_BYTES = 512, DEADLINE_MS = 120000 };

struct sender {
    char line[LINE_BYTES];
    struct oneid_client *client;
    bool is_waiting;
    enum oneid_code code;
    int64_t balance;
};

static void must(bool ok, const char *what)
{
    if (ok)
        return;
    (void)fprintf(stderr, "crowd: cannot %s\n", what);
    abort();
}

static void on_answer(void *ctx, const struct oneid_result *r)
{
    struct sender *s = ctx;
    const struct oneid_outcome *outcome = oneid_result_outcome(r);
    s->is_waiting = false;
    s->code = oneid_result_code(r);
    s->balance = outcome ? outcome->balance : 0;
}

static void connect_to(struct sender *s, const char *router)
{
    struct oneid_options o = {.size = sizeof o,
                              .routers = &router,
                              .n_routers = 1,
                              .deadline_ms = DEADLINE_MS,
                              .max_in_flight = 4};
    struct oneid_identity nobody = {"openid", {"x", 1}};
    must(oneid_open(&o, &s->client) == ONEID_OK, "open a client");
    must(oneid_then(oneid_resolve(s->client, &nobody, 0), on_answer, s) == ONEID_OK, "ask");
    s->is_waiting = true;
}

static void send_line(struct sender *s, struct event_line *reader)
{
    struct complaint c;
    const struct oneid_event *e = event_line_read(reader, bytes_of_str(s->line), &c);
    must(oneid_then(oneid_ingest(s->client, e, 0), on_answer, s) == ONEID_OK, "submit");
    s->is_waiting = true;
    (void)oneid_poll(s->client, 0);
}

static void wait_for_all(struct sender *senders, size_t n)
{
    for (size_t waiting = n; waiting > 0;) {
        waiting = 0;
        for (size_t i = 0; i < n; i++) {
            if (senders[i].is_waiting)
                (void)oneid_poll(senders[i].client, waiting++ == 0 ? 20 : 0);
        }
    }
}

int main(int argc, char **argv)
{
    static struct sender senders[CLIENTS_MAX];
    struct event_line *reader = event_line_new();
    must(argc > 3 && reader, "start");
    pid_t victim = (pid_t)strtol(argv[1], NULL, 10);
    size_t n = 0, kill_after = strtoul(argv[2], NULL, 10);
    descriptors_allow_many();
    for (; n < CLIENTS_MAX && fgets(senders[n].line, LINE_BYTES, stdin); n++)
        connect_to(&senders[n], argv[3 + n % (size_t)(argc - 3)]);
    wait_for_all(senders, n);
    for (size_t i = 0; i < n; i++) {
        send_line(&senders[i], reader);
        if (victim > 0 && i + 1 == kill_after)
            must(kill(victim, SIGKILL) == 0, "kill the node");
    }
    wait_for_all(senders, n);
    for (size_t i = 0; i < n; i++) {
        (void)printf("%s: %" PRId64 "\n", oneid_code_text(senders[i].code), senders[i].balance);
        oneid_close(senders[i].client);
    }
    event_line_free(reader);
    return 0;
}

/* top: a live screen of nodes, shards, rates, latencies and tasks. */
#include "commands.h"
#include "looks.h"
#include "screen.h"

#include <base/alloc.h>
#include <base/clock.h>

#include <signal.h>
#include <stdlib.h>
#include <sys/signalfd.h>
#include <unistd.h>

enum { INTERVAL_S = 2, SLEEP_MAX_MS = 1000 };

struct top {
    const struct options *options;
    struct looks looks;
    struct screen screen;
    struct top_frame frame;
    int signals;
    msec_t look_ms; /* when the next one is due */
    bool is_over;
};

static void draw(const struct top *t)
{
    struct buf text = {0};
    struct top_size size = screen_size();
    size.rows = t->options->limit;
    if (t->looks.now)
        top_frame_show(&t->frame, size, &text);
    screen_draw(buf_bytes(&text));
    buf_free(&text);
}

static void print(struct top *t)
{
    const struct options *o = t->options;
    if (o->json) {
        struct emit e;
        emit_init(&e, stdout);
        top_frame_emit(&t->frame, o->limit, &e);
    } else {
        struct buf text = {0};
        top_frame_show(&t->frame, (struct top_size){.rows = o->limit}, &text);
        (void)printf("%.*s%s", (int)text.len, (const char *)text.data, o->once ? "" : "\n");
        buf_free(&text);
    }
    t->is_over = fflush(stdout) != 0 || o->once;
}

/* Plain frames begin with the second look, which has rates. */
static void take_look(struct top *t)
{
    top_frame_of(t->looks.now, t->looks.before, &t->frame);
    if (t->screen.is_entered)
        draw(t);
    else if (t->looks.before)
        print(t);
}

/* --- signals and keys --- */

/* Before the clients start their threads. -1: it has failed. */
static int catch_signals(bool has_screen)
{
    static const int ENDING[] = {SIGINT, SIGTERM},
                     OF_SCREEN[] = {SIGHUP, SIGQUIT, SIGTSTP, SIGCONT, SIGWINCH};
    sigset_t set;
    (void)sigemptyset(&set);
    for (size_t i = 0; i < sizeof ENDING / sizeof *ENDING; i++)
        (void)sigaddset(&set, ENDING[i]);
    for (size_t i = 0; has_screen && i < sizeof OF_SCREEN / sizeof *OF_SCREEN; i++)
        (void)sigaddset(&set, OF_SCREEN[i]);
    (void)pthread_sigmask(SIG_BLOCK, &set, NULL);
    return signalfd(-1, &set, SFD_CLOEXEC);
}

static void take_signal(struct top *t)
{
    struct signalfd_siginfo info = {0};
    if (read(t->signals, &info, sizeof info) != (ssize_t)sizeof info)
        return;
    if (info.ssi_signo == SIGTSTP) {
        screen_leave(&t->screen);
        (void)raise(SIGSTOP);
    }
    if (info.ssi_signo == SIGTSTP || info.ssi_signo == SIGCONT)
        screen_enter(&t->screen);
    else if (info.ssi_signo != SIGWINCH)
        t->is_over = true;
    if (!t->is_over)
        draw(t);
}

static void take_key(struct top *t)
{
    char key = 0;
    t->is_over |= read(STDIN_FILENO, &key, 1) != 1 || key == 'q' || key == 'Q';
}

/* --- the loop --- */

static void turn(struct top *t)
{
    struct pollfd fds[2 + CLUSTER_ROUTERS_MAX] = {
        {.fd = t->signals, .events = POLLIN},
        {.fd = t->screen.has_keys ? STDIN_FILENO : -1, .events = POLLIN}};
    msec_t now = clock_mono_ms();
    if (!t->looks.next && now >= t->look_ms) {
        looks_begin(&t->looks);
        t->look_ms =
            now + 1000 * (msec_t)(t->options->interval ? t->options->interval : INTERVAL_S);
    }
    int timeout_ms = t->looks.next ? SLEEP_MAX_MS : (int)(t->look_ms - now);
    looks_watch(&t->looks, fds + 2, &timeout_ms);
    (void)poll(fds, 2 + t->looks.n_routers, timeout_ms);
    if (looks_run(&t->looks))
        take_look(t);
    if (fds[0].revents)
        take_signal(t);
    if (fds[1].revents)
        take_key(t);
}

static int show(struct top *t, bool has_screen)
{
    if (has_screen)
        screen_enter(&t->screen);
    while (!t->is_over)
        turn(t);
    screen_leave(&t->screen);
    if (!t->options->once || !t->frame.silence)
        return EXIT_OK;
    complain("no router answers: %s", t->frame.silence);
    return EXIT_PROBLEM;
}

static int run_live_top(const struct options *o)
{
    bool has_screen = !o->json && !o->once && screen_is_possible();
    int signals = catch_signals(has_screen);
    if (signals < 0) {
        complain("top: no file descriptor is left");
        return EXIT_PROBLEM;
    }
    struct top *t = zalloc_or_abort(sizeof *t);
    t->options = o;
    t->signals = signals;
    int rc = looks_open(&t->looks, o);
    if (rc == EXIT_OK)
        rc = show(t, has_screen);
    looks_close(&t->looks);
    free(t);
    (void)close(signals);
    return rc;
}

static const struct command_option TOP_OPTIONS[] = {
    OPTION_NUMBER("interval", "N", interval, 3600, "seconds between frames (default: 2)"),
    OPTION_FLAG("once", once, "print one frame, after one interval"),
    OPTION_LIMIT("at most N nodes and N shards"), OPTIONS_END};
static const char TOP_ABOUT[] =
    "Troubled nodes and shards come first, then the busiest. q or Ctrl-C quits. Without a\n"
    "terminal, or with --json, it prints one frame after another.";
COMMAND(TOP_COMMAND, "top", "", "Show nodes, shards, rates, latencies and tasks, live",
        .run = run_live_top, .about = TOP_ABOUT, .options = TOP_OPTIONS);

#include "ticker.h"

#include <base/alloc.h>
#include <base/clock.h>

#include <inttypes.h>
#include <pthread.h>
#include <stdarg.h>
#include <stdbool.h>
#include <stdio.h>
#include <stdlib.h>
#include <sys/ioctl.h>
#include <time.h>
#include <unistd.h>

enum { EARLY_MS = 60000, EARLY_EVERY_S = 5, LATE_EVERY_S = 30, COLUMNS = 80 };

struct ticker {
    const char *command;
    bool is_terminal;
    msec_t began_ms;
    pthread_t thread;
    pthread_mutex_t mutex; /* guards all below */
    pthread_cond_t closing;
    char text[300]; /* empty: nothing is shown */
    bool is_drawn, is_closing;
};

/* A line that wraps cannot be overwritten. */
static int terminal_width(void)
{
    struct winsize size;
    return ioctl(STDERR_FILENO, TIOCGWINSZ, &size) == 0 && size.ws_col > 1 ? size.ws_col : COLUMNS;
}

static void show(struct ticker *t)
{
    char line[sizeof t->text + 64];
    (void)snprintf(line, sizeof line, "%s: %" PRId64 " s: %s", t->command,
                   (clock_mono_ms() - t->began_ms) / 1000, t->text);
    if (t->is_terminal)
        (void)fprintf(stderr, "\r%.*s\033[K", terminal_width() - 1, line);
    else
        (void)fprintf(stderr, "%s\n", line);
    t->is_drawn = t->is_terminal;
}

static time_t pause_s(const struct ticker *t)
{
    if (t->is_terminal)
        return 1;
    return clock_mono_ms() - t->began_ms < EARLY_MS ? EARLY_EVERY_S : LATE_EVERY_S;
}

static void *run(void *ticker)
{
    struct ticker *t = ticker;
    struct timespec due;
    (void)clock_gettime(CLOCK_MONOTONIC, &due);
    due.tv_sec += pause_s(t);
    (void)pthread_mutex_lock(&t->mutex);
    while (!t->is_closing) {
        if (pthread_cond_timedwait(&t->closing, &t->mutex, &due) == 0)
            continue;
        if (t->text[0])
            show(t);
        (void)clock_gettime(CLOCK_MONOTONIC, &due);
        due.tv_sec += pause_s(t);
    }
    (void)pthread_mutex_unlock(&t->mutex);
    return NULL;
}

static void free_ticker(struct ticker *t)
{
    (void)pthread_cond_destroy(&t->closing);
    (void)pthread_mutex_destroy(&t->mutex);
    free(t);
}

struct ticker *ticker_open(const char *command)
{
    struct ticker *t = alloc_or_abort(sizeof *t);
    pthread_condattr_t monotonic;
    *t = (struct ticker){
        .command = command, .is_terminal = isatty(STDERR_FILENO) == 1, .began_ms = clock_mono_ms()};
    (void)pthread_mutex_init(&t->mutex, NULL);
    (void)pthread_condattr_init(&monotonic);
    (void)pthread_condattr_setclock(&monotonic, CLOCK_MONOTONIC);
    (void)pthread_cond_init(&t->closing, &monotonic);
    (void)pthread_condattr_destroy(&monotonic);
    if (pthread_create(&t->thread, NULL, run, t) == 0)
        return t;
    free_ticker(t);
    return NULL;
}

void ticker_close(struct ticker *t)
{
    if (!t)
        return;
    ticker_hush(t);
    (void)pthread_mutex_lock(&t->mutex);
    t->is_closing = true;
    (void)pthread_cond_signal(&t->closing);
    (void)pthread_mutex_unlock(&t->mutex);
    (void)pthread_join(t->thread, NULL);
    free_ticker(t);
}

void ticker_say(struct ticker *t, const char *fmt, ...)
{
    va_list args;
    if (!t)
        return;
    va_start(args, fmt);
    (void)pthread_mutex_lock(&t->mutex);
    (void)vsnprintf(t->text, sizeof t->text, fmt, args);
    (void)pthread_mutex_unlock(&t->mutex);
    va_end(args);
}

void ticker_hush(struct ticker *t)
{
    if (!t)
        return;
    (void)pthread_mutex_lock(&t->mutex);
    if (t->is_drawn)
        (void)fputs("\r\033[K", stderr);
    t->is_drawn = false;
    t->text[0] = '\0';
    (void)pthread_mutex_unlock(&t->mutex);
}

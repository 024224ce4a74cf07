#include <base/iso_time.h>
#include <base/logger.h>

#include "spool.h"

#include <errno.h>
#include <fcntl.h>
#include <pthread.h>
#include <stdarg.h>
#include <stdatomic.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <unistd.h>

enum { LINE_SIZE = 1024, BUFFER_SIZE = 32 * 1024 };

struct log {
    pthread_mutex_t mutex; /* guards the buffer, and fd against a reopening */
    int fd;
    _Atomic enum log_level least;
    char who[32];
    char *path;          /* NULL: standard error */
    struct spool *spool; /* NULL: callers write themselves */
    size_t n_dropped;    /* writes that the spool refused */
    size_t n_buffered;
    char buffer[BUFFER_SIZE];
};

const char *const LOG_LEVEL_NAMES[LOG_LEVELS] = {"debug", "info", "warn", "error"};

bool log_level_parse(const char *name, enum log_level *out)
{
    for (int level = 0; level < LOG_LEVELS; level++) {
        if (strcmp(name, LOG_LEVEL_NAMES[level]) == 0) {
            *out = (enum log_level)level;
            return true;
        }
    }
    return false;
}

void log_set_level(struct log *log, enum log_level least)
{
    if (log)
        log->least = least;
}

bool log_wants(const struct log *log, enum log_level level)
{
    return log && level >= atomic_load_explicit(&log->least, memory_order_relaxed);
}

static int open_file(const char *path)
{
    return path ? open(path, O_WRONLY | O_CREAT | O_APPEND | O_CLOEXEC, 0600) : STDERR_FILENO;
}

enum error_code log_open(const char *path, const char *who, enum log_level least, struct log **out,
                         struct error *err)
{
    struct log *log = calloc(1, sizeof *log);
    if (!log)
        return error_set(err, ERR_NOMEM, "log");
    log->fd = open_file(path);
    if (log->fd < 0) {
        int sys = errno;
        free(log);
        return error_set_sys(err, ERR_IO, sys, "log file %s", path);
    }
    log->least = least;
    (void)snprintf(log->who, sizeof log->who, "%s", who);
    log->path = path ? strdup(path) : NULL;
    (void)pthread_mutex_init(&log->mutex, NULL);
    *out = log;
    return ERR_OK;
}

enum error_code log_never_block(struct log *log, struct error *err)
{
    log->spool = spool_open();
    return log->spool ? ERR_OK : error_set(err, ERR_NOMEM, "the log's thread");
}

enum error_code log_reopen(struct log *log, struct error *err)
{
    if (!log || !log->path)
        return ERR_OK;
    int fd = open_file(log->path);
    if (fd < 0)
        return error_set_sys(err, ERR_IO, errno, "log file %s", log->path);
    (void)pthread_mutex_lock(&log->mutex);
    int old = log->fd;
    log->fd = fd;
    (void)pthread_mutex_unlock(&log->mutex);
    spool_drain(log->spool);
    (void)close(old);
    return ERR_OK;
}

void log_close(struct log *log)
{
    if (!log)
        return;
    log_flush(log);
    spool_close(log->spool);
    if (log->fd != STDERR_FILENO)
        (void)close(log->fd);
    (void)pthread_mutex_destroy(&log->mutex);
    free(log->path);
    free(log);
}

static size_t put_prefix(const struct log *log, enum log_level level, const char *event, char *line,
                         size_t cap)
{
    int n =
        snprintf(line, cap, "%s %s %s %s", iso_time_stamp(clock_wall_ms(), ISO_MILLISECONDS).text,
                 LOG_LEVEL_NAMES[level], log->who, event);
    return n > 0 ? (size_t)n : 0;
}

/* @log log_lines_dropped (lines): The log could not be written for a while. Action: Check its disk,
 * or the program that reads standard error. */
static void report_dropped(struct log *log)
{
    char line[LINE_SIZE];
    if (log->n_dropped == 0)
        return;
    size_t n = put_prefix(log, LOG_LEVEL_WARN, "log_lines_dropped", line, sizeof line / 2);
    n += (size_t)snprintf(line + n, sizeof line - n, " lines=%zu\n", log->n_dropped);
    if (spool_put(log->spool, log->fd, line, n))
        log->n_dropped = 0;
}

static void write_buffer(struct log *log)
{
    if (log->n_buffered == 0)
        return;
    if (!log->spool) {
        ssize_t wrote = write(log->fd, log->buffer, log->n_buffered);
        (void)wrote; /* a log that cannot be written must not stop the store */
    } else if (!spool_put(log->spool, log->fd, log->buffer, log->n_buffered)) {
        log->n_dropped++;
    } else {
        report_dropped(log);
    }
    log->n_buffered = 0;
}

__attribute__((format(printf, 5, 0))) static void put_line(struct log *log, enum log_level level,
                                                           bool may_wait, const char *event,
                                                           const char *fmt, va_list ap)
{
    if (!log_wants(log, level))
        return;
    char line[LINE_SIZE];
    size_t n = put_prefix(log, level, event, line, sizeof line / 2);
    line[n++] = ' ';
    int k = vsnprintf(line + n, sizeof line - n - 1, fmt, ap);
    if (k > 0)
        n += (size_t)k < sizeof line - n - 1 ? (size_t)k : sizeof line - n - 2;
    for (size_t i = 0; i < n; i++) {
        if (line[i] == '\n')
            line[i] = ' ';
    }
    line[n++] = '\n';
    (void)pthread_mutex_lock(&log->mutex);
    memcpy(log->buffer + log->n_buffered, line, n);
    log->n_buffered += n;
    if (!may_wait || log->n_buffered > BUFFER_SIZE - LINE_SIZE)
        write_buffer(log);
    (void)pthread_mutex_unlock(&log->mutex);
}

void log_event(struct log *log, enum log_level level, const char *event, const char *fmt, ...)
{
    va_list ap;
    va_start(ap, fmt);
    put_line(log, level, false, event, fmt, ap);
    va_end(ap);
}

void log_event_buffered(struct log *log, const char *event, const char *fmt, ...)
{
    va_list ap;
    va_start(ap, fmt);
    put_line(log, LOG_LEVEL_INFO, true, event, fmt, ap);
    va_end(ap);
}

void log_flush(struct log *log)
{
    if (!log)
        return;
    (void)pthread_mutex_lock(&log->mutex);
    write_buffer(log);
    bool has_dropped = log->n_dropped > 0;
    (void)pthread_mutex_unlock(&log->mutex);
    spool_drain(log->spool);
    if (!has_dropped)
        return;
    (void)pthread_mutex_lock(&log->mutex); /* the process may end before it has another line */
    report_dropped(log);
    (void)pthread_mutex_unlock(&log->mutex);
    spool_drain(log->spool);
}

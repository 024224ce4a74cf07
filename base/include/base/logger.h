/* The log interface: one event name and key=value fields per line.
 *
 * A `struct log` is passed in, never global. Log where an error is handled; layers that return it
 * stay silent. Never log identity values or traits: One-IDs, counts and hashes only.
 * log_event may be called from any thread; lines are written whole. */
#ifndef BASE_LOGGER_H
#define BASE_LOGGER_H

#include <base/error.h>

enum log_level { LOG_LEVEL_DEBUG, LOG_LEVEL_INFO, LOG_LEVEL_WARN, LOG_LEVEL_ERROR };

/* As flags and the cluster file name them. */
enum { LOG_LEVELS = LOG_LEVEL_ERROR + 1 };
extern const char *const LOG_LEVEL_NAMES[LOG_LEVELS];
/* False: no level has this name. */
bool log_level_parse(const char *name, enum log_level *out);
/* A server logs its start at `info` or below, because tools and operators wait for those lines. */
static inline enum log_level log_level_of_start(enum log_level level)
{
    return level < LOG_LEVEL_INFO ? level : LOG_LEVEL_INFO;
}

struct log;

/* Opens `path` for appending, mode 0600, or standard error when `path` is NULL. `who` ("node-1") is
 * copied and starts each line after the time. */
enum error_code log_open(const char *path, const char *who, enum log_level least, struct log **out,
                         struct error *err);
/* Before other threads log. From then on a file that blocks delays one line by 100 ms. Later lines
 * wait in memory; beyond 64 KiB they are dropped and counted. ERR_NOMEM. */
enum error_code log_never_block(struct log *log, struct error *err);
/* Opens the same path again (after a rotation); keeps the old file when that fails. */
enum error_code log_reopen(struct log *log, struct error *err);
void log_close(struct log *log);
/* Drops later lines below `least`. Any thread. */
void log_set_level(struct log *log, enum log_level least);
/* True if lines of this level are written. For lines whose fields take work. */
bool log_wants(const struct log *log, enum log_level level);

/* One line: time, level, who, `event`, then the formatted fields ("shard=%u index=%lu").
 * `log` may be NULL: then nothing is written. */
void log_event(struct log *log, enum log_level level, const char *event, const char *fmt, ...)
    __attribute__((format(printf, 4, 5)));
/* For frequent lines, at level info. The line waits for log_flush, log_event or a full buffer. */
void log_event_buffered(struct log *log, const char *event, const char *fmt, ...)
    __attribute__((format(printf, 3, 4)));
/* Waits until all lines are written. */
void log_flush(struct log *log);

#endif

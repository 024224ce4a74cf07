/* Shows on standard error what a command waits for. A thread does so, because one request may block
 * for seconds. A terminal has one line that is overwritten, from the first second. Other output
 * gets a line every 5 s, and after a minute every 30 s. */
#ifndef CTL_TICKER_H
#define CTL_TICKER_H

struct ticker;

/* Keeps `command`. NULL: there is no thread; the other functions accept that. */
struct ticker *ticker_open(const char *command);
void ticker_close(struct ticker *t);
void ticker_say(struct ticker *t, const char *fmt, ...) __attribute__((format(printf, 2, 3)));
/* Clears the line for other output, until the next ticker_say. */
void ticker_hush(struct ticker *t);

#endif

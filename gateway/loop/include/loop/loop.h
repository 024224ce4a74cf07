/* A process's one event loop: descriptors and timers. One thread; callbacks must not block. */
#ifndef LOOP_LOOP_H
#define LOOP_LOOP_H

#include <base/clock.h>
#include <base/error.h>

struct loop;

enum error_code loop_open(struct loop **out, struct error *err);
/* Accepts NULL. */
void loop_free(struct loop *l);
/* Sleeps until the next descriptor or timer, at most `timeout_ms` (-1: no limit), and runs their
 * callbacks. */
void loop_turn(struct loop *l, int timeout_ms);
/* Monotonic; as of the last wake-up. */
msec_t loop_now(const struct loop *l);

/* The owner zeroes it, sets `fire` and `ctx`, and stops it before freeing it. */
struct loop_timer {
    void (*fire)(void *ctx);
    void *ctx;
    msec_t due;   /* private */
    size_t place; /* private; 0: not running */
};

/* Fires once, never inside this call. Restarts a running timer. */
void loop_timer_start(struct loop *l, struct loop_timer *t, msec_t after_ms);
/* Accepts a timer that is not running. */
void loop_timer_stop(struct loop *l, struct loop_timer *t);

/* LOOP_HANGUP: the peer has closed its side. Watch for it alone; it is reported once. */
enum { LOOP_READ = 1, LOOP_WRITE = 2, LOOP_ERROR = 4, LOOP_HANGUP = 8 };
typedef void (*loop_ready_cb)(void *ctx, int fd, unsigned events);

/* Level-triggered. Replaces an earlier watch of `fd`. False: the system refused. */
bool loop_watch(struct loop *l, int fd, unsigned events, loop_ready_cb ready, void *ctx);
/* Call it before closing `fd`. Safe inside any callback. */
void loop_unwatch(struct loop *l, int fd);

#endif

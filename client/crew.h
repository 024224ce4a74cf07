/* The threads that share a client: one mutex, and the Leader/Followers pattern (Schmidt et al.,
 * 2000). There is no background thread.
 *
 * One blocked thread is the driver. It sleeps on the sockets without the lock, and takes the
 * answers of all. The others are parked, each on its own semaphore, until they have a result or
 * become the driver. Whenever the lock is free and a thread is parked, there is a driver.
 *
 * Only crew_unlock wakes threads: it compares the state with the plans of all sleepers. So code
 * under the lock just changes the state. Functions need the lock unless they say otherwise. */
#ifndef CLIENT_CREW_H
#define CLIENT_CREW_H

#include "bell.h"
#include "call.h"

#include <pthread.h>

TAILQ_HEAD(sleepers, sleeper);

struct crew {
    struct calls calls; /* first: a call's table is also its crew */
    pthread_mutex_t mutex;
    struct call_queue done; /* their callbacks are due */
    size_t n_done;
    bool has_unsent;  /* a call with a callback waits for a flush */
    usec_t turned_us; /* the time of the last turn */

    struct sleeper *driver;
    usec_t driver_wakes_us; /* 0: it is awake, and will flush before it sleeps */
    struct bell driver_bell;
    struct sleepers parked;
    struct sleeper *to_wake; /* after the unlock */

    bool is_polling; /* a thread is in crew_poll or crew_drain, perhaps in a callback */
    pthread_t polling_thread;
    struct sleeper *poller; /* that thread, while it is blocked */

    int loop_fd; /* for the application's event loop: the sockets and loop_bell; -1: none */
    msec_t loop_wakes_ms; /* the loop polls by then without a ring */
    struct bell loop_bell;

    _Atomic unsigned wakers;      /* threads in crew_wake or crew_interrupt */
    _Atomic bool is_woken;        /* the poll shall return */
    _Atomic uint64_t interrupted; /* the calls up to this number shall end */
    uint64_t cancelled;           /* the calls up to this number have ended */
};

/* These two need no lock. Init takes a zeroed crew; close it also after an error. In a forked
 * child, close leaves the descriptors alone. */
enum error_code crew_init(struct crew *c, const struct oneid_options *o, struct error *err);
void crew_close(struct crew *c);

void crew_lock(struct crew *c);
void crew_unlock(struct crew *c);
/* True: a thread waits or polls. */
bool crew_is_busy(const struct crew *c);
/* In a forked child, without the lock. False: the fork came while a thread was changing the crew.
 */
bool crew_is_intact(struct crew *c);

/* Queues the callback when the call ends. */
void crew_then(struct crew *c, struct oneid_call *call, oneid_cb cb, void *ctx);

/* These three release the lock. The last two need `is_polling` to be false. */
struct oneid_result *crew_wait(struct crew *c, struct oneid_call *call);
/* Returns the number of callbacks. */
int crew_poll(struct crew *c, usec_t timeout_us);
/* Cancels all calls and runs their callbacks. */
void crew_drain(struct crew *c);

/* As oneid_fd (-1: see errno) and oneid_next_timeout_ms. */
int crew_loop_fd(struct crew *c);
int crew_loop_timeout_ms(struct crew *c);

/* These need no lock, and are safe in a signal handler. The thread that they wake may close the
 * crew at once. */
void crew_wake(struct crew *c);
void crew_interrupt(struct crew *c);

#endif

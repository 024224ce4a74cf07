/* The threads that share a client: one mutex, and the Leader/Followers pattern (Schmidt et al.,
 * 2000). There is no background thread.
 *
 * One blocked thread is the driver. It sleeps on the sockets without the lock, and takes the
 * answers of all. The others are parked, each on its own semaphore, until they have a result or
 * become the driver. Whenever the lock is free and a thread is parked, there is a driver.
 *
 * Only driver_unlock wakes threads: it compares the state with the plans of all sleepers. So code
 * under the lock just changes the state. Functions need the lock unless they say otherwise. */
#ifndef CLIENT_DRIVER_H
#define CLIENT_DRIVER_H

#include "wakeup.h"
#include "call.h"

#include <pthread.h>

TAILQ_HEAD(sleepers, sleeper);

struct driver {
    struct calls calls; /* first: a call's table is also its driver */
    pthread_mutex_t mutex;
    struct call_queue done; /* their callbacks are due */
    size_t n_done;
    bool has_unsent;  /* a call with a callback waits for a flush */
    usec_t turned_us; /* the time of the last turn */

    struct sleeper *driver;
    usec_t driver_wakes_us; /* 0: it is awake, and will flush before it sleeps */
    struct wakeup driver_wakeup;
    struct sleepers parked;
    struct sleeper *to_wake; /* after the unlock */

    bool is_polling; /* a thread is in driver_poll or driver_drain, perhaps in a callback */
    pthread_t polling_thread;
    struct sleeper *poller; /* that thread, while it is blocked */

    int loop_fd; /* for the application's event loop: the sockets and loop_wakeup; -1: none */
    msec_t loop_wakes_ms; /* the loop polls by then without a ring */
    struct wakeup loop_wakeup;

    _Atomic unsigned wakers;      /* threads in driver_wake or driver_interrupt */
    _Atomic bool is_woken;        /* the poll should return */
    _Atomic uint64_t interrupted; /* the calls up to this number should end */
    uint64_t cancelled;           /* the calls up to this number have ended */
};

/* These two need no lock. Init takes a zeroed driver; close it also after an error. In a forked
 * child, close leaves the descriptors alone. */
enum error_code driver_init(struct driver *c, const struct oneid_options *o, struct error *err);
void driver_close(struct driver *c);

void driver_lock(struct driver *c);
void driver_unlock(struct driver *c);
/* True: a thread waits or polls. */
bool driver_is_busy(const struct driver *c);
/* In a forked child, without the lock. False: the fork came while a thread was changing the driver.
 */
bool driver_is_intact(struct driver *c);

/* Queues the callback when the call ends. */
void driver_then(struct driver *c, struct oneid_call *call, oneid_cb cb, void *ctx);

/* These three release the lock. The last two need `is_polling` to be false. */
struct oneid_result *driver_wait(struct driver *c, struct oneid_call *call);
/* Returns the number of callbacks. */
int driver_poll(struct driver *c, usec_t timeout_us);
/* Cancels all calls and runs their callbacks. */
void driver_drain(struct driver *c);

/* As oneid_fd (-1: see errno) and oneid_next_timeout_ms. */
int driver_loop_fd(struct driver *c);
int driver_loop_timeout_ms(struct driver *c);

/* These need no lock, and are safe in a signal handler. The thread that they wake may close the
 * driver at once. */
void driver_wake(struct driver *c);
void driver_interrupt(struct driver *c);

#endif

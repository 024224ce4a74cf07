#include "driver.h"

#include <errno.h>
#include <limits.h>
#include <poll.h>
#include <semaphore.h>
#include <stdatomic.h>
#include <sys/epoll.h>
#include <unistd.h>

#define NEVER_US INT64_MAX

enum { WAKER_PAUSE_US = 100 };

_Static_assert(ATOMIC_LLONG_LOCK_FREE == 2, "signal handlers use 64-bit atomics");

/* A blocked thread; lies on its stack. Each parking gets exactly one post, so the struct outlives
 * the waker's use of it. */
struct sleeper {
    sem_t semaphore;
    struct oneid_result *result; /* of a waiter */
    usec_t until_us;             /* of the poller */
    bool is_parked;
    bool may_leave; /* it was woken with its result, and does not need the lock again */
    TAILQ_ENTRY(sleeper) in_parked;
    struct sleeper *next_to_wake;
};

static int timeout_until(msec_t until_ms, msec_t now)
{
    if (until_ms == NEVER_MS)
        return -1;
    if (until_ms <= now)
        return 0;
    return until_ms - now < INT_MAX ? (int)(until_ms - now) : INT_MAX;
}

/* --- waking --- */

static bool has_news_for_poll(const struct driver *c)
{
    return c->n_done > 0 || c->is_woken;
}

static bool is_satisfied(const struct driver *c, const struct sleeper *s)
{
    if (s == c->poller)
        return has_news_for_poll(c) || c->turned_us >= s->until_us;
    return s->result != NULL;
}

/* The driver also keeps the time for a parked poller. */
static usec_t driver_due_us(const struct driver *c, const struct sleeper *driver)
{
    if (c->has_unsent || is_satisfied(c, driver))
        return 0;
    msec_t due_ms = transport_due_ms(c->calls.transport);
    usec_t due_us = due_ms < NEVER_US / 1000 ? due_ms * 1000 : NEVER_US;
    const struct sleeper *p = c->poller;
    return p && p->until_us < due_us && !is_satisfied(c, p) ? p->until_us : due_us;
}

static msec_t loop_timer_ms(const struct driver *c)
{
    return transport_is_idle(c->calls.transport) ? NEVER_MS : transport_due_ms(c->calls.transport);
}

static bool has_work_for_loop(const struct driver *c)
{
    return c->has_unsent || has_news_for_poll(c);
}

static void unpark(struct driver *c, struct sleeper *s)
{
    TAILQ_REMOVE(&c->parked, s, in_parked);
    s->is_parked = false;
    s->may_leave = s->result != NULL;
    s->next_to_wake = c->to_wake;
    c->to_wake = s;
}

static void plan_wakeups(struct driver *c)
{
    if (c->poller && c->poller->is_parked && is_satisfied(c, c->poller))
        unpark(c, c->poller);
    if (!c->driver && !TAILQ_EMPTY(&c->parked)) {
        c->driver = TAILQ_FIRST(&c->parked); /* the newest will probably stay longest */
        unpark(c, c->driver);
    }
    if (c->driver && driver_due_us(c, c->driver) < c->driver_wakes_us) {
        c->driver_wakes_us = 0;
        wakeup_ring(&c->driver_wakeup);
    }
    if (c->loop_fd >= 0 && !c->is_polling &&
        (has_work_for_loop(c) || loop_timer_ms(c) < c->loop_wakes_ms))
        wakeup_ring(&c->loop_wakeup);
}

void driver_unlock(struct driver *c)
{
    plan_wakeups(c);
    struct sleeper *s = c->to_wake;
    c->to_wake = NULL;
    (void)pthread_mutex_unlock(&c->mutex);
    for (struct sleeper *next; s; s = next) {
        next = s->next_to_wake;
        (void)sem_post(&s->semaphore);
    }
}

static void take_interrupt(struct driver *c)
{
    uint64_t last = c->interrupted;
    if (last == c->cancelled)
        return;
    c->cancelled = last;
    (void)calls_cancel(&c->calls, 1, last);
}

void driver_lock(struct driver *c)
{
    (void)pthread_mutex_lock(&c->mutex);
    take_interrupt(c);
}

void driver_wake(struct driver *c)
{
    c->wakers++;
    c->is_woken = true;
    wakeup_ring(&c->driver_wakeup);
    wakeup_ring(&c->loop_wakeup);
    c->wakers--;
}

void driver_interrupt(struct driver *c)
{
    c->wakers++;
    uint64_t last = c->calls.last_number, seen = c->interrupted;
    while (seen < last && !atomic_compare_exchange_weak(&c->interrupted, &seen, last))
        ;
    driver_wake(c);
    c->wakers--;
}

/* --- blocking --- */

static void flush(struct driver *c, msec_t now)
{
    c->has_unsent = false;
    transport_flush(c->calls.transport, now);
}

static void turn(struct driver *c)
{
    c->has_unsent = false;
    c->turned_us = clock_mono_us();
    transport_turn(c->calls.transport, c->turned_us / 1000);
}

static void sleep_on(struct pollfd *fds, size_t n, usec_t until_us)
{
    usec_t gap = until_us - clock_mono_us();
    struct timespec t = {.tv_sec = (time_t)(gap / 1000000),
                         .tv_nsec = (long)(gap % 1000000) * 1000};
    if (gap > 0)
        (void)ppoll(fds, n, until_us == NEVER_US ? NULL : &t, NULL);
}

static void drive(struct driver *c, const struct sleeper *self)
{
    struct pollfd fds[] = {{.fd = transport_fd(c->calls.transport), .events = POLLIN},
                           {.fd = c->driver_wakeup.fd, .events = POLLIN}};
    flush(c, clock_mono_ms());
    usec_t until_us = driver_due_us(c, self);
    c->driver_wakes_us = until_us;
    driver_unlock(c);
    sleep_on(fds, sizeof fds / sizeof *fds, until_us);
    wakeup_clear(&c->driver_wakeup);
    driver_lock(c);
    c->driver_wakes_us = 0;
    turn(c);
}

/* Releases the lock. */
static void park(struct driver *c, struct sleeper *self)
{
    if (c->driver_wakes_us != 0)
        flush(c, clock_mono_ms());
    (void)sem_init(&self->semaphore, 0, 0);
    self->is_parked = true;
    TAILQ_INSERT_HEAD(&c->parked, self, in_parked);
    driver_unlock(c);
    while (sem_wait(&self->semaphore) != 0) /* a signal */
        ;
    (void)sem_destroy(&self->semaphore);
}

/* Returns with the lock, unless `may_leave` is set. */
static void block(struct driver *c, struct sleeper *self)
{
    while (!is_satisfied(c, self)) {
        if (!c->driver || c->driver == self) {
            c->driver = self;
            drive(c, self);
            continue;
        }
        park(c, self);
        if (self->may_leave)
            return;
        driver_lock(c);
    }
    if (c->driver == self)
        c->driver = NULL;
}

bool driver_is_busy(const struct driver *c)
{
    return c->driver || c->is_polling;
}

/* --- delivering results --- */

static void deliver(struct oneid_call *call)
{
    struct driver *c = (struct driver *)call->table;
    struct sleeper *waiter = call->waiter;
    if (call->is_unclaimed)
        return;
    if (waiter) {
        waiter->result = call_release(call);
        if (waiter->is_parked)
            unpark(c, waiter);
    } else if (call->cb) {
        STAILQ_INSERT_TAIL(&c->done, call, in_queue);
        c->n_done++;
    } else {
        oneid_result_free(call_release(call));
        c->is_woken = true; /* the application may poll until nothing is in flight */
    }
}

struct oneid_result *driver_wait(struct driver *c, struct oneid_call *call)
{
    struct sleeper self = {0};
    if (call->result)
        self.result = call_release(call);
    else
        call->waiter = &self;
    block(c, &self);
    if (!self.may_leave)
        driver_unlock(c);
    return self.result;
}

void driver_then(struct driver *c, struct oneid_call *call, oneid_cb cb, void *ctx)
{
    call->cb = cb;
    call->ctx = ctx;
    if (call->result)
        deliver(call);
    else
        c->has_unsent = true;
}

/* Frees the call's place first, so that the callback can start another call. False, without the
 * lock: the callback has forked, and this is the child. */
static bool run_callback(struct driver *c, struct oneid_call *call)
{
    oneid_cb cb = call->cb;
    void *ctx = call->ctx;
    STAILQ_REMOVE_HEAD(&c->done, in_queue);
    c->n_done--;
    const struct oneid_call *next = STAILQ_FIRST(&c->done);
    if (next) {
        __builtin_prefetch(next->ctx, 1);
        __builtin_prefetch(next->result, 1);
    }
    struct oneid_result *result = call_release(call);
    driver_unlock(c);
    cb(ctx, result);
    oneid_result_free(result);
    if (transport_is_inherited(c->calls.transport))
        return false;
    driver_lock(c);
    return true;
}

static void begin_poll(struct driver *c)
{
    c->is_polling = true;
    c->polling_thread = pthread_self();
}

/* Runs only the callbacks that are due now, so that a poll ends under any load. Releases the lock.
 */
static int finish_poll(struct driver *c)
{
    int ran = 0, due = (int)c->n_done;
    while (ran < due && !STAILQ_EMPTY(&c->done)) {
        ran++;
        if (!run_callback(c, STAILQ_FIRST(&c->done))) {
            c->is_polling = false;
            return ran;
        }
    }
    if (c->has_unsent)
        flush(c, clock_mono_ms());
    c->is_polling = false;
    c->loop_wakes_ms = loop_timer_ms(c);
    wakeup_clear(&c->loop_wakeup);
    driver_unlock(c);
    return ran;
}

int driver_poll(struct driver *c, usec_t timeout_us)
{
    usec_t now_us = clock_mono_us();
    bool has_limit = timeout_us >= 0 && timeout_us < NEVER_US - now_us;
    struct sleeper self = {.until_us = has_limit ? now_us + timeout_us : NEVER_US};
    begin_poll(c);
    if (timeout_us == 0 || has_news_for_poll(c)) {
        flush(c, now_us / 1000);
        turn(c);
    } else {
        c->poller = &self;
        block(c, &self);
        c->poller = NULL;
    }
    if (atomic_exchange(&c->is_woken, false))
        take_interrupt(c);
    return finish_poll(c);
}

void driver_drain(struct driver *c)
{
    begin_poll(c);
    calls_abandon(&c->calls);
    c->has_unsent = false;
    (void)finish_poll(c);
}

/* --- event loops --- */

static bool add_readable(int epoll_fd, int fd)
{
    struct epoll_event e = {.events = EPOLLIN};
    return epoll_ctl(epoll_fd, EPOLL_CTL_ADD, fd, &e) == 0;
}

int driver_loop_fd(struct driver *c)
{
    if (c->loop_fd >= 0 || !wakeup_start(&c->loop_wakeup))
        return c->loop_fd;
    int fd = epoll_create1(EPOLL_CLOEXEC);
    if (fd < 0)
        return -1;
    if (add_readable(fd, c->loop_wakeup.fd) && add_readable(fd, transport_fd(c->calls.transport)))
        c->loop_fd = fd;
    else
        (void)close(fd);
    return c->loop_fd;
}

int driver_loop_timeout_ms(struct driver *c)
{
    c->loop_wakes_ms = loop_timer_ms(c);
    return has_work_for_loop(c) ? 0 : timeout_until(c->loop_wakes_ms, clock_mono_ms());
}

/* --- opening and closing --- */

enum error_code driver_init(struct driver *c, const struct oneid_options *o, struct error *err)
{
    (void)pthread_mutex_init(&c->mutex, NULL);
    STAILQ_INIT(&c->done);
    TAILQ_INIT(&c->parked);
    wakeup_init(&c->driver_wakeup);
    wakeup_init(&c->loop_wakeup);
    c->loop_fd = -1;
    c->loop_wakes_ms = NEVER_MS;
    if (!wakeup_start(&c->driver_wakeup))
        return error_set_sys(err, ERR_IO, errno, "cannot create an eventfd");
    return calls_init(&c->calls, o, deliver, err);
}

bool driver_is_intact(struct driver *c)
{
    return pthread_mutex_trylock(&c->mutex) == 0 && pthread_mutex_unlock(&c->mutex) == 0;
}

void driver_close(struct driver *c)
{
    if (!c->calls.transport || !transport_is_inherited(c->calls.transport)) {
        while (c->wakers > 0)
            sleep_on(NULL, 0, clock_mono_us() + WAKER_PAUSE_US);
        if (c->loop_fd >= 0)
            (void)close(c->loop_fd);
        wakeup_close(&c->driver_wakeup);
        wakeup_close(&c->loop_wakeup);
        (void)pthread_mutex_destroy(&c->mutex);
    }
    calls_close(&c->calls);
}

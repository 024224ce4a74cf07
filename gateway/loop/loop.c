#include <loop/loop.h>

#include <base/alloc.h>
#include <base/bytes.h>

#include <errno.h>
#include <limits.h>
#include <stdlib.h>
#include <sys/epoll.h>
#include <unistd.h>

enum { EVENTS_AT_ONCE = 64 };

struct watch {
    loop_ready_cb ready; /* NULL: not watched */
    void *ctx;
    uint32_t generation; /* tells a reused descriptor from the one that an event is about */
};

struct slot {
    struct loop_timer *timer;
    uint64_t number; /* of the start: orders timers that are due together */
};

struct loop {
    int epoll;
    msec_t now;
    struct buf watches; /* struct watch, by descriptor */
    struct buf slots;   /* struct slot: a binary heap; a timer's place counts from 1 */
    uint64_t starts;
};

enum error_code loop_open(struct loop **out, struct error *err)
{
    int epoll = epoll_create1(EPOLL_CLOEXEC);
    if (epoll < 0)
        return error_set_sys(err, ERR_IO, errno, "epoll");
    *out = alloc_or_abort(sizeof **out);
    **out = (struct loop){.epoll = epoll, .now = clock_mono_ms()};
    return ERR_OK;
}

void loop_free(struct loop *l)
{
    if (!l)
        return;
    (void)close(l->epoll);
    buf_free(&l->watches);
    buf_free(&l->slots);
    free(l);
}

msec_t loop_now(const struct loop *l)
{
    return l->now;
}

/* --- timers --- */

static size_t n_timers(const struct loop *l)
{
    return l->slots.len / sizeof(struct slot);
}

static struct slot *slot_at(const struct loop *l, size_t place)
{
    return (struct slot *)(void *)l->slots.data + (place - 1);
}

static bool is_before(const struct slot *a, const struct slot *b)
{
    return a->timer->due != b->timer->due ? a->timer->due < b->timer->due : a->number < b->number;
}

static void put(struct loop *l, size_t place, struct slot s)
{
    *slot_at(l, place) = s;
    s.timer->place = place;
}

/* Fills the hole at `place` so that the heap is in order. */
static void settle(struct loop *l, size_t place, struct slot s)
{
    for (; place > 1 && is_before(&s, slot_at(l, place / 2)); place /= 2)
        put(l, place, *slot_at(l, place / 2));
    for (size_t child; (child = 2 * place) <= n_timers(l); place = child) {
        if (child < n_timers(l) && is_before(slot_at(l, child + 1), slot_at(l, child)))
            child++;
        if (!is_before(slot_at(l, child), &s))
            break;
        put(l, place, *slot_at(l, child));
    }
    put(l, place, s);
}

void loop_timer_start(struct loop *l, struct loop_timer *t, msec_t after_ms)
{
    struct slot s = {t, l->starts++};
    t->due = l->now + (after_ms > 0 ? after_ms : 0);
    if (!t->place) {
        buf_put(&l->slots, &s, sizeof s);
        t->place = n_timers(l);
    }
    settle(l, t->place, s);
}

void loop_timer_stop(struct loop *l, struct loop_timer *t)
{
    if (!t->place)
        return;
    struct slot last = *slot_at(l, n_timers(l));
    l->slots.len -= sizeof last;
    if (last.timer != t)
        settle(l, t->place, last);
    t->place = 0;
}

/* A timer that a callback starts waits for the next turn, so descriptors are not starved. */
static void fire_timers(struct loop *l)
{
    uint64_t starts = l->starts;
    while (n_timers(l) > 0) {
        struct slot first = *slot_at(l, 1);
        if (first.timer->due > l->now || first.number >= starts)
            return;
        loop_timer_stop(l, first.timer);
        first.timer->fire(first.timer->ctx);
    }
}

/* --- descriptors --- */

static struct watch *watch_of(struct loop *l, int fd)
{
    size_t size = ((size_t)fd + 1) * sizeof(struct watch);
    if (l->watches.len < size) {
        memset(buf_reserve(&l->watches, size - l->watches.len), 0, size - l->watches.len);
        l->watches.len = size;
    }
    return (struct watch *)(void *)l->watches.data + fd;
}

bool loop_watch(struct loop *l, int fd, unsigned events, loop_ready_cb ready, void *ctx)
{
    if (fd < 0)
        return false;
    struct watch *w = watch_of(l, fd);
    struct epoll_event e = {.events = (events & LOOP_READ ? EPOLLIN : 0U) |
                                      (events & LOOP_WRITE ? EPOLLOUT : 0U) |
                                      (events & LOOP_HANGUP ? EPOLLRDHUP | EPOLLONESHOT : 0U),
                            .data.u64 = (uint64_t)w->generation << 32 | (uint32_t)fd};
    if (epoll_ctl(l->epoll, w->ready ? EPOLL_CTL_MOD : EPOLL_CTL_ADD, fd, &e) != 0)
        return false;
    w->ready = ready;
    w->ctx = ctx;
    return true;
}

void loop_unwatch(struct loop *l, int fd)
{
    struct watch *w = fd < 0 ? NULL : watch_of(l, fd);
    if (!w || !w->ready)
        return;
    (void)epoll_ctl(l->epoll, EPOLL_CTL_DEL, fd, NULL);
    *w = (struct watch){.generation = w->generation + 1};
}

static void dispatch(struct loop *l, struct epoll_event e)
{
    int fd = (int)(e.data.u64 & INT_MAX);
    struct watch w = *watch_of(l, fd);
    if (w.ready && w.generation == e.data.u64 >> 32)
        w.ready(w.ctx, fd,
                (e.events & (EPOLLIN | EPOLLHUP) ? LOOP_READ : 0U) |
                    (e.events & EPOLLOUT ? LOOP_WRITE : 0U) |
                    (e.events & EPOLLERR ? LOOP_ERROR : 0U) |
                    (e.events & EPOLLRDHUP ? LOOP_HANGUP : 0U));
}

void loop_turn(struct loop *l, int timeout_ms)
{
    struct epoll_event events[EVENTS_AT_ONCE];
    if (n_timers(l) > 0) {
        msec_t left = slot_at(l, 1)->timer->due - clock_mono_ms();
        left = left < 0 ? 0 : left;
        if (timeout_ms < 0 || left < timeout_ms)
            timeout_ms = left < INT_MAX ? (int)left : INT_MAX;
    }
    int n = epoll_wait(l->epoll, events, EVENTS_AT_ONCE, timeout_ms);
    l->now = clock_mono_ms();
    for (int i = 0; i < n; i++)
        dispatch(l, events[i]);
    fire_timers(l);
}

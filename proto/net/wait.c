#include "wait.h"

#include <net/endpoint.h>

#include <limits.h>
#include <poll.h>
#include <pthread.h>
#include <stdio.h>
#include <stdlib.h>
#include <sys/epoll.h>
#include <unistd.h>

enum { EVENTS_MAX = 256 };

struct wait_set {
    int fd;              /* epoll */
    unsigned fork_depth; /* of its creator */
    struct ring sources, watchers;
};

static _Noreturn void out_of_memory(void)
{
    (void)fprintf(stderr, "oneid: out of memory while waiting for sockets\n");
    abort();
}

/* --- forks --- */

/* Rises in each forked child, while it has one thread. Unlike getpid, it costs no system call. */
static unsigned fork_depth;

static void note_fork(void)
{
    fork_depth++;
}

static void watch_forks(void)
{
    if (pthread_atfork(NULL, NULL, note_fork) != 0)
        out_of_memory();
}

bool source_is_inherited(const struct source *s)
{
    return s->set->fork_depth != fork_depth;
}

/* --- sets --- */

static void set_free(struct wait_set *set)
{
    if (set->fork_depth == fork_depth)
        (void)close(set->fd);
    free(set);
}

bool source_init(struct source *s, const struct source_ops *ops)
{
    static pthread_once_t once = PTHREAD_ONCE_INIT;
    (void)pthread_once(&once, watch_forks);
    struct wait_set *set = malloc(sizeof *set);
    if (!set)
        return false;
    *set = (struct wait_set){.fd = epoll_create1(EPOLL_CLOEXEC), .fork_depth = fork_depth};
    if (set->fd < 0) {
        free(set);
        return false;
    }
    ring_init(&set->sources, NULL);
    ring_init(&set->watchers, NULL);
    *s = (struct source){.ops = ops, .set = set};
    ring_init(&s->in_set, s);
    ring_append(&set->sources, &s->in_set);
    return true;
}

void source_close(struct source *s)
{
    if (!s->set)
        return;
    ring_remove(&s->in_set);
    if (!ring_next(&s->set->sources))
        set_free(s->set);
    s->set = NULL;
}

bool watcher_start(struct watcher *w, struct source *s)
{
    struct epoll_event e = {.events = w->events | EPOLLET, .data.ptr = w};
    if (epoll_ctl(s->set->fd, EPOLL_CTL_ADD, w->fd, &e) != 0)
        return false;
    w->source = s;
    ring_init(&w->in_set, w);
    ring_append(&s->set->watchers, &w->in_set);
    return true;
}

void watcher_stop(struct watcher *w)
{
    if (!w->source)
        return;
    /* A forked child shares the epoll instance and must leave its parent's entries alone. */
    if (!source_is_inherited(w->source))
        (void)epoll_ctl(w->source->set->fd, EPOLL_CTL_DEL, w->fd, NULL);
    ring_remove(&w->in_set);
    w->source = NULL;
}

static void merge(struct wait_set *to, struct wait_set *from)
{
    for (struct source *s; (s = ring_pop(&from->sources));) {
        s->set = to;
        ring_append(&to->sources, &s->in_set);
    }
    for (struct watcher *w; (w = ring_pop(&from->watchers));) {
        if (!watcher_start(w, w->source))
            out_of_memory();
    }
    set_free(from);
}

/* NULL: the item is a plain descriptor. */
static struct source *source_of(const struct waitable *w)
{
    if (w->server)
        return (struct source *)w->server;
    return w->link ? (struct source *)w->link : (struct source *)w->inbox;
}

/* NULL: all items are plain descriptors or inherited. */
static struct wait_set *common_set(const struct waitable *items, size_t n)
{
    struct wait_set *set = NULL;
    for (size_t i = 0; i < n; i++) {
        struct source *s = source_of(&items[i]);
        if (!s || source_is_inherited(s))
            continue;
        if (!set)
            set = s->set;
        else if (s->set != set)
            merge(set, s->set);
    }
    return set;
}

/* --- one wake-up --- */

/* Returns the earlier of `until` and the set's next timer. */
static msec_t flush_all(struct wait_set *set, msec_t until)
{
    for (struct source *s = ring_next(&set->sources); s; s = ring_next(&s->in_set)) {
        if (s->ops->flush)
            s->ops->flush(s);
        msec_t due = s->ops->due_ms ? s->ops->due_ms(s) : NEVER_MS;
        until = due < until ? due : until;
    }
    return until;
}

static void drive_all(struct wait_set *set, msec_t now)
{
    for (struct source *s = ring_next(&set->sources); s; s = ring_next(&s->in_set)) {
        if (s->ops->drive)
            s->ops->drive(s, now);
    }
}

static int timeout_until(msec_t until, msec_t now)
{
    if (until == NEVER_MS)
        return -1;
    if (until <= now)
        return 0;
    return until - now < INT_MAX ? (int)(until - now) : INT_MAX;
}

/* False: a signal arrived. */
static bool take_events(const struct wait_set *set, int timeout_ms)
{
    struct epoll_event events[EVENTS_MAX];
    int n = epoll_wait(set->fd, events, EVENTS_MAX, timeout_ms);
    for (int i = 0; i < n; i++) {
        const struct watcher *w = events[i].data.ptr;
        if (w->on_event)
            w->on_event(w->ctx, events[i].events);
    }
    return n >= 0;
}

/* Plain descriptors stay out of the set, because their owners close them without notice. */
static bool poll_descriptors(struct waitable *items, size_t n, int set_fd, int timeout_ms)
{
    struct pollfd *fds = calloc(n + 1, sizeof *fds);
    if (!fds)
        out_of_memory();
    for (size_t i = 0; i < n; i++)
        fds[i] = (struct pollfd){.fd = source_of(&items[i]) ? -1 : items[i].fd, .events = POLLIN};
    fds[n] = (struct pollfd){.fd = set_fd, .events = POLLIN};
    int woken = poll(fds, n + 1, timeout_ms);
    for (size_t i = 0; i < n; i++)
        items[i].ready = fds[i].revents != 0;
    free(fds);
    return woken >= 0;
}

/* False: a signal arrived. */
static bool sleep_once(const struct wait_set *set, struct waitable *items, size_t n, int timeout_ms)
{
    bool has_descriptors = false;
    for (size_t i = 0; i < n; i++) {
        struct source *s = source_of(&items[i]);
        items[i].ready = false;
        if (!s)
            has_descriptors |= items[i].fd >= 0;
        else if (timeout_ms != 0 && (s->has_news || s->ops->is_ready(s, true)))
            timeout_ms = 0;
    }
    if (!has_descriptors)
        return take_events(set, timeout_ms);
    return poll_descriptors(items, n, set->fd, timeout_ms) && take_events(set, 0);
}

static int collect(struct waitable *items, size_t n)
{
    int ready = 0;
    for (size_t i = 0; i < n; i++) {
        struct source *s = source_of(&items[i]);
        if (s) {
            items[i].ready = s->ops->is_ready(s, false) || s->has_news;
            s->has_news = false;
        }
        ready += items[i].ready;
    }
    return ready;
}

int endpoint_wait(struct waitable *items, size_t n, long timeout_ms)
{
    struct wait_set *set = common_set(items, n);
    msec_t now = clock_mono_ms();
    msec_t end = timeout_ms < 0 || timeout_ms > NEVER_MS - now ? NEVER_MS : now + timeout_ms;
    if (!set) {
        (void)poll_descriptors(items, n, -1, timeout_until(end, now));
        return collect(items, n);
    }
    for (;;) {
        bool is_interrupted = !sleep_once(set, items, n, timeout_until(flush_all(set, end), now));
        now = clock_mono_ms();
        drive_all(set, now);
        int ready = collect(items, n);
        if (ready > 0 || is_interrupted || now >= end)
            return ready;
    }
}

/* --- foreign event loops --- */

int endpoint_fd(struct waitable *items, size_t n)
{
    const struct wait_set *set = common_set(items, n);
    return set ? set->fd : -1;
}

long endpoint_next_timeout_ms(const struct waitable *items, size_t n)
{
    msec_t until = NEVER_MS;
    for (size_t i = 0; i < n; i++) {
        struct source *s = source_of(&items[i]);
        msec_t due = s->has_news || s->ops->is_ready(s, false) ? 0 : s->ops->due_ms(s);
        until = due < until ? due : until;
    }
    return timeout_until(until, clock_mono_ms());
}

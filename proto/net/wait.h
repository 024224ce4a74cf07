/* Wait sets: one epoll instance for all sockets of a thread's servers, links and inboxes.
 *
 * Each of these is a source. It begins in a set of its own, and endpoint_wait merges the sets of
 * its items. Descriptors are registered once, edge-triggered, so a source must remember an event
 * until it has exhausted the descriptor. */
#ifndef PROTO_NET_WAIT_H
#define PROTO_NET_WAIT_H

#include "ring.h"

#include <base/clock.h>

#include <stdbool.h>

#define NEVER_MS INT64_MAX

/* `owner` is the struct that begins with the source. All but is_ready may be NULL. */
struct source_ops {
    void (*flush)(void *owner);
    msec_t (*due_ms)(const void *owner);    /* the latest time for the next `drive` */
    void (*drive)(void *owner, msec_t now); /* after every wake-up: does I/O and runs timers */
    bool (*is_ready)(void *owner, bool will_sleep);
};

/* The first member of struct server, struct link and struct inbox. */
struct source {
    const struct source_ops *ops;
    struct wait_set *set;
    struct ring in_set;
    bool has_news; /* reports the source as ready once */
};

/* False: see errno. */
bool source_init(struct source *s, const struct source_ops *ops);
/* Stop its watchers first. Accepts a zeroed source. */
void source_close(struct source *s);
/* True in a forked child of its creator. The child must do no I/O on it: it shares the parent's
 * sockets and session keys, so it would steal input and reuse nonces. */
bool source_is_inherited(const struct source *s);

struct watcher {
    int fd;
    uint32_t events; /* of epoll */
    /* Only takes note; must not stop any watcher. May be NULL. */
    void (*on_event)(void *ctx, uint32_t events);
    void *ctx;
    struct source *source; /* NULL: not started */
    struct ring in_set;
};

/* The caller sets the first four fields. False: see errno. */
bool watcher_start(struct watcher *w, struct source *s);
/* Call it before the descriptor is closed. Accepts a watcher that was not started. */
void watcher_stop(struct watcher *w);

#endif

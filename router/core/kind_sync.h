/* Keeps the router's copy of the kinds of coupon up to date. One round runs at a time:
 *
 *   [fix and shrink kinds] ──> [fetch a newer catalogue] ──> read the pages of changes
 *
 * A request whose look-up has missed waits for a round that begins after it, and then starts again.
 * So no router calls a kind unknown once its definition has been answered. Without such requests, a
 * round runs each second while the cluster has kinds. */
#ifndef ROUTE_KIND_SYNC_H
#define ROUTE_KIND_SYNC_H

#include "asks.h"
#include "catalogue_sync.h"
#include "waiters.h"

#include <proto/coupon_kinds.h>

struct kind_sync {
    struct gathers *gathers;
    struct catalogue_sync *catalogue_sync;
    struct coupon_kinds kinds;
    uint32_t generation;
    uint64_t after; /* the copy has so many changes of that generation */
    struct waiters waiters;
    uint64_t n_rounds;  /* that have begun */
    struct ref task;    /* of the last round */
    struct asks asks;   /* its command */
    struct buf content; /* of that command */
    msec_t round_ms;    /* when a round is due without a waiting request */
    bool has_failed;    /* the last round, so waiting requests keep to `round_ms` */
    bool wants_grants;  /* the next round gives the schema the event of grants */
    int32_t shrunk_day; /* on this day, no kind was left to shrink */
};

void kind_sync_init(struct kind_sync *s, struct catalogue_sync *catalogue_sync);
/* After tasks_close. Accepts a zeroed one. */
void kind_sync_close(struct kind_sync *s);

/* Call it in a task's `start`, before the look-ups in `kinds`. */
void kind_sync_begin(struct kind_sync *s, const struct task *t);
/* For a cluster's first grant: makes the request wait until shard 0 has added the built-in event.
 * The error counts only if the request has waited already. */
enum error_code kind_sync_want_grants(struct kind_sync *s, struct error *err);
/* Call it after them. True: the task now waits, and its `start` must return at once. Its state has
 * been freed, and `start` gets a copy of the request later. */
bool kind_sync_defer(struct kind_sync *s, struct task *t, const struct request *q);
/* Lets the task wait for the next round in any case. */
void kind_sync_await(struct kind_sync *s, struct task *t, const struct request *q);

/* Begins a round if one is due. */
void kind_sync_tick(struct kind_sync *s);
msec_t kind_sync_wake_ms(const struct kind_sync *s);

#endif

/* Posts one batch of transitions to a webhook's receiver, and retries each until it is accepted.
 *
 * A member belongs to one lane, and a lane has one post open. So a member's transitions keep their
 * order. */
#ifndef PUSH_DELIVERY_H
#define PUSH_DELIVERY_H

#include "message.h"
#include "post.h"

#include <cluster/webhooks.h>

struct lane {
    struct delivery *delivery;
    size_t at;         /* its transition in the batch */
    unsigned failures; /* of that transition */
    struct post *post;
    struct loop_timer retry;
};

/* The owner zeroes it and sets the first group of fields. It must not move. */
struct delivery {
    struct loop *loop;
    struct poster *poster;
    const struct cluster_webhook *config;
    struct secrets secrets;
    msec_t until_ms;            /* by the loop's clock: no post begins after the lease */
    void (*on_done)(void *ctx); /* the whole batch was accepted, and is gone */
    /* A transition has failed several times in a row. `reason` NULL: none does any more. */
    void (*on_trouble)(void *ctx, const char *reason);
    void *ctx;

    uint64_t accepted, failed;  /* posts */
    struct oneid_result *batch; /* NULL: idle */
    uint64_t run;
    msec_t listed_ms;
    size_t left; /* transitions */
    struct lane lanes[WEBHOOK_PARALLEL_MAX];
};

/* Keeps a copy of the batch, which is not empty. Callbacks never run inside this call. */
void delivery_start(struct delivery *d, const struct oneid_result *batch, uint64_t run);
/* Cuts the open posts and drops the batch. Accepts an idle delivery. */
void delivery_stop(struct delivery *d);

#endif

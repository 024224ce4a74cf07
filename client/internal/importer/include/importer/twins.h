/* A shard knows an order's number only within one person, so an export that corrects the buyer
 * makes a second order: a *twin*. After an import's last row, this has the router look its orders
 * up in batches, and counts those that move (docs/internals/moves.md). One thread. */
#ifndef IMPORTER_TWINS_H
#define IMPORTER_TWINS_H

#include <importer/effects.h>

struct twins_plan {
    struct oneid_client *client;               /* from which nothing is hidden */
    struct oneid_client *(*writer)(void *ctx); /* for one event */
    void (*on_end)(void *ctx, bool is_cancelled);
    void *ctx;
    uint32_t import_id;
    bool is_backfill;
};

/* Zero it to start. */
struct twins {
    struct effects_tally moved;
    uint64_t unchecked; /* orders: the cluster has not answered, or too many people share numbers */
    struct twins_search *search; /* private */
};

/* Takes the successful answer to a line's event, which has an effect. Lines whose upper 16 bits
 * are equal belong to one file. */
void twins_note(struct twins *t, uint64_t line, const struct oneid_result *r);
/* Makes one call at a time, and then calls `on_end`. False: nothing has begun, and `on_end` is not
 * called. */
bool twins_seek(struct twins *t, const struct twins_plan *plan);
/* No call may be pending. */
void twins_close(struct twins *t);

#endif

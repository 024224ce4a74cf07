/* Finds the new orders of an import that another person has too. A shard knows an order's number
 * only within one person, so an export that corrects the buyer makes a second order: a *twin*.
 *
 * Each look-up asks all shards. So only the oldest new orders are examined, because a corrected
 * order was in an earlier export, and is older than those that are really new. One thread. */
#ifndef IMPORTER_TWINS_H
#define IMPORTER_TWINS_H

#include <importer/effects.h>

enum { TWINS_EXAMINED = 100 };

struct twins_order {
    uint64_t line, one_id;
    int64_t ts_ms;
    char event[NAME_MAX_LEN + 1], key[RECORD_KEY_MAX + 1];
};

/* Zero it to start. It owns nothing, except while it seeks. */
struct twins {
    struct twins_order oldest[TWINS_EXAMINED];
    size_t n, newest; /* `newest` is an index of `oldest` */
    /* While it seeks: */
    struct oneid_client *client;
    struct effects_tally *found;
    void (*on_end)(void *ctx);
    void *ctx;
    size_t order, match;               /* the indexes that are being examined */
    struct oneid_result *search, *own; /* of that order: who has its number; its buyer's history */
};

/* Takes the successful answer to a line's event, which has an effect. */
void twins_note(struct twins *t, uint64_t line, const struct oneid_result *r);
/* Adds the lines of twins to `found`, one call at a time, and then calls `on_end`. A call that
 * fails ends it early. False: nothing has begun, and `on_end` is not called. */
bool twins_seek(struct twins *t, struct oneid_client *client, struct effects_tally *found,
                void (*on_end)(void *ctx), void *ctx);

#endif

/* Collects one batch of a watch's transitions from all shards.
 *
 * A core: events in, effects out, no clock, no socket. First it reads every shard without waiting.
 * If none has transitions, it sends reads that wait, and the first transition ends the batch. A
 * shard that does not answer makes the batch partial and loses nothing: its place in the cursor is
 * unchanged, or for `now` becomes the request's time. A read that a shard holds for a batch that
 * has ended is superseded by the next one, which has the same watcher number.
 *
 * A segment that is not yet watched, or was not asked for on this day, is started at the shard
 * first: WATCH_START through its log.
 *
 *   COLLECTING ──> WAITING ──> done
 *        └────────────────────> done: there are transitions, or a place has moved
 *
 * UNWATCH tells all shards that the segment is no longer watched, and reads nothing.
 *
 * A watch on fields works alike, under the name that its fields give it. Values of members that a
 * split has moved are fetched from their present shards before the parent's place moves on.
 *
 * A cursor from before a split gets a place for the child. That is read only once the parent's has
 * passed the fork, or the parent has answered with all that it has.
 */
#ifndef WATCH_WATCH_BATCH_H
#define WATCH_WATCH_BATCH_H

#include <base/clock.h>
#include <cluster/map.h>
#include <proto/command.h>
#include <proto/request.h>

struct watch_batch;

enum {
    WATCH_BATCH_SILENT_MS = 1000,   /* a shard that has not answered a read by then is left out */
    WATCH_BATCH_STARTING_MS = 3000, /* ... if the watch must be started first */
    WATCH_BATCH_RESEND_MS = 100,    /* doubles with each retry */
    WATCH_BATCH_SLICE_MS = 2000,    /* the longest wait of one read */
    WATCH_BATCH_MARGIN_MS = 50,     /* the answer leaves this long before the deadline */
    WATCH_BATCH_LIMIT = 1000,       /* default number of transitions in a batch */
    WATCH_BATCH_LIMIT_MAX = 10000,
    WATCH_BATCH_VALUES_MAX = 8000, /* of all fields: the longest texts fit one message */
    WATCH_BATCH_WAIT_MAX_MS = 30000,
};

struct watch_batch_effect {
    enum { WATCH_BATCH_START = 1, WATCH_BATCH_READ, WATCH_BATCH_ANSWER } kind;
    shard_id shard;                /* START, READ */
    uint32_t call;                 /* START, READ: comes back with the reply */
    const struct command *command; /* START, READ */
    const struct response *answer; /* ANSWER: the last effect; lives until watch_batch_free */
};
struct watch_batch_effects {
    struct watch_batch_effect *items;
    size_t n, cap;
};
void watch_batch_effects_free(struct watch_batch_effects *fx);

struct watch_batch_begin {
    const struct request *request; /* WATCH, UNWATCH, or one of their kin for fields; copied */
    uint64_t catalogue; /* not 0: shards answer only with the definitions of this version */
    uint64_t cluster_id;
    uint32_t generation;
    uint64_t number; /* for a watcher without a cursor; not 0 */
    shard_id n_shards;
    const struct cluster_map *map; /* kept; may be NULL if no shard has split */
    int32_t today;
    msec_t time_ms;     /* the cluster's */
    msec_t deadline_ms; /* monotonic */
};

/* An answer with an error may come at once. NULL when memory runs out. */
struct watch_batch *watch_batch_new(const struct watch_batch_begin *begin, msec_t now,
                                    struct watch_batch_effects *fx);
void watch_batch_free(struct watch_batch *f);
void watch_batch_reply(struct watch_batch *f, shard_id shard, uint32_t call,
                       const struct reply *reply, msec_t now, struct watch_batch_effects *fx);
void watch_batch_tick(struct watch_batch *f, msec_t now, struct watch_batch_effects *fx);
/* The map has more shards. The batch begins again, and drops the replies so far. Call it before any
 * other step. */
void watch_batch_follow_layout(struct watch_batch *f, msec_t now, struct watch_batch_effects *fx);
/* The latest time for the next tick. */
msec_t watch_batch_wake_ms(const struct watch_batch *f);
uint64_t watch_batch_catalogue(const struct watch_batch *f);
/* Changes it for the next reads. */
void watch_batch_set_catalogue(struct watch_batch *f, uint64_t version);
/* Of a watch on fields. They live as long as the batch. */
const struct bytes *watch_batch_fields(const struct watch_batch *f, size_t *n);
/* Has it asked a shard to write to its log, or to scan the segment's members? */
bool watch_batch_is_costly(const struct watch_batch *f);

#endif

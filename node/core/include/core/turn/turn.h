/* The surroundings of a shard during a turn of its loop: the time, the map, and the place for its
 * effects. One for each loop, on that loop's thread.
 *
 * Work that can wait is due at a *tick*. Ticks are half a heartbeat apart and the same for all
 * shards of a loop, so that they share one wake-up, one message and one sync. */
#ifndef TURN_TURN_H
#define TURN_TURN_H

#include <core/turn/board.h>
#include <core/turn/bundle.h>

#define TURN_NEVER INT64_MAX

/* In bytes. */
struct node_limits {
    uint64_t memtable;   /* of a shard, or of its log since the last checkpoint: starts one */
    uint64_t ration;     /* of all memtables: memory.h */
    uint64_t log_keep;   /* log that a replica keeps below its checkpoint */
    uint64_t log_rest;   /* the same, once all replicas have all entries */
    uint64_t log_join;   /* further log while a state is copied */
    uint64_t queue;      /* of each kind of waiting mail: queues.h */
    size_t entry_cache;  /* applied entries that a replica keeps in memory */
    size_t entry_caches; /* the same for all shards of the cluster; 0: any */
    size_t turn;         /* entries that a turn applies itself; workers apply more */
};

/* All times are monotonic. */
struct turn {
    struct board *board;
    struct node_limits limits;
    uint16_t loop;
    msec_t election_ms, heartbeat_ms, tick_ms; /* intervals */

    msec_t now;
    usec_t now_us;
    msec_t asleep_ms; /* as in node_time */
    bool is_tick;
    msec_t next_tick;
    msec_t due;               /* the next step of the shard that is being stepped */
    msec_t stopping_ms;       /* when STOP came; 0: not yet */
    msec_t hurry_until;       /* nothing is deferred until then */
    size_t apply_left;        /* of limits.turn */
    uint64_t page_nanos;      /* the work of its pages so far: shard/scans.h */
    struct yield_count waits; /* of requests, since the last tick */

    const struct cluster_map *map; /* NULL: the node has none yet, and no shards */
    uint64_t epoch;                /* of it */
    struct effects *out;
    struct bundles bundles;
    uint32_t *jobs; /* by shard: those that have not come back */
    struct batch *spare;
    struct arena scratch;
};

void turn_init(struct turn *t, struct board *board, uint16_t loop, struct node_limits limits);
void turn_close(struct turn *t);
void turn_start(struct turn *t, usec_t now_us, struct effects *out);
/* Takes the board's map if that is newer. */
void turn_follow_map(struct turn *t);
/* Sends the bundles. Returns when the deferred items are due. */
msec_t turn_end(struct turn *t);

/* The first tick at or after `at` that is still to come. */
msec_t turn_tick_at(const struct turn *t, msec_t at);
/* The shard wants a step at that time, or at the tick for that time. */
void turn_due(struct turn *t, msec_t at);
void turn_due_at_tick(struct turn *t, msec_t at);

/* Adds a new mail to the effects; the caller fills in the rest. */
struct mail *turn_emit(struct turn *t, enum mail_kind kind, shard_id shard);
/* The same for a job that the shard must see again before it is removed. */
struct mail *turn_job(struct turn *t, enum mail_kind kind, shard_id shard);
/* Takes a mail, and makes it an effect of that kind. */
void turn_forward(struct turn *t, enum mail_kind kind, struct mail *m);
/* The first one counts. `is_damage`: see MAIL_FATAL. */
void turn_fatal(struct turn *t, shard_id shard, const char *event, const struct error *err,
                bool is_damage);

/* Both take the request, and answer it with an error. `leader` 0: not known. */
void turn_refuse(struct turn *t, struct mail *request, enum error_code code, const char *text);
void turn_redirect(struct turn *t, struct mail *request, node_id leader);
/* Both take the batch: the one sends its answers, the other NOT_LEADER. */
void turn_answer_batch(struct turn *t, struct batch *b, uint16_t age_ms);
void turn_redirect_batch(struct turn *t, struct batch *b, node_id leader);

#endif

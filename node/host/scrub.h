/* Removes the bytes of erased people from a replica's files while it serves. Private to host/.
 *
 *   IDLE ─▶ INDEX ─▶ CHECKPOINT ─▶ SAVING ─▶ STATE ─▶ REPLACE ─▶ TRIM ─▶ LOG ─▶ IDLE
 *           └──────── has the node's turn ────────┘
 *
 * A round covers the erasures that were applied when it began. Only its end is recorded, in the
 * log. Every step can be repeated, so after a crash or a failure the round begins again. The record
 * also holds for a state that comes from another replica later: that is a row-by-row copy, and it
 * is not older than the trimmed log. */
#ifndef HOST_SCRUB_H
#define HOST_SCRUB_H

#include "message.h"
#include "pace.h"

#include <pthread.h>

struct host_shared;
struct log_thread;

enum scrub_phase {
    SCRUB_IDLE,
    SCRUB_INDEX,      /* cleans the index in memory, one chunk in each loop turn */
    SCRUB_CHECKPOINT, /* waits for a checkpoint to begin */
    SCRUB_SAVING,     /* the checkpoint saves the index and deletes the rows */
    SCRUB_STATE,      /* the checkpoint thread rewrites the state, between checkpoints */
    SCRUB_REPLACE,    /* the new file is whole; waits for checks and copies that read the old one */
    SCRUB_TRIM,       /* waits for followers and old copies, and trims the log */
    SCRUB_LOG         /* the log thread replaces all segments and records the round */
};

struct scrub_goal {
    uint64_t erasures; /* machine_erasures */
    uint64_t index;    /* of a log entry at which the state has them all */
    msec_t since_ms;   /* monotonic: when the oldest was applied; 0: none waits */
};

/* Of the shard thread. */
struct scrub {
    enum scrub_phase phase;
    uint64_t scrubbed;             /* as recorded in the log */
    struct scrub_goal round, next; /* `next`: applied since the round began */
    uint32_t cursor;               /* of index_scrub */
    msec_t began_ms, again_ms;     /* monotonic: the round; its next attempt */
    msec_t step_ms;                /* monotonic: when the last step of the rewrite began */
    uint64_t copied;               /* REPLACE: index of the checkpoint that the new file equals */
    uint64_t padded;               /* the index behind which this leader has proposed an entry */
    bool yields;                   /* a checkpoint may go before the next step */
    bool has_failed;               /* since the last whole round */
};

struct scrub_pace {
    pthread_mutex_t lock;
    struct pace pace;
};

/* --- scrub.c: the shard thread --- */
/* After the state was opened, and after each entry. */
void scrub_notice(struct shard *s);
/* In each loop turn, before index_publish. */
void scrub_tick(struct shard *s, msec_t now);
/* True: the loop shall not sleep. */
bool scrub_has_work(const struct shard *s);
void scrub_checkpoint_begun(struct shard *s);
void scrub_checkpoint_done(struct shard *s, bool is_index_saved);
/* Where a checkpoint could begin. True: a step of the rewrite has begun instead. */
bool scrub_copy(struct shard *s, msec_t now);
void scrub_copied(struct shard *s, const struct message *m);
void scrub_logged(struct shard *s, enum error_code code);
/* Before the state is closed, which cancels its rewrite. */
void scrub_close(struct shard *s);
/* Age of the oldest erasure that is not scrubbed; 0: none. */
msec_t scrub_age_ms(const struct shard *s, msec_t now);
bool scrub_is_late(const struct shard *s, msec_t now);

/* Any thread. */
void scrub_charge(struct host_shared *h, msec_t work_ms);
void scrub_log_failure(struct host_shared *h, const struct error *err);

/* --- scrub_log.c: the log thread --- */
struct log_scrub {
    struct message *waiting; /* LOG_SCRUB, linked by `next` */
    bool has_remains;        /* segments hold entries of a shard that has left */
    msec_t again_ms;         /* monotonic: after a failure */
};

/* Takes a LOG_SCRUB. */
void log_scrub_add(struct log_thread *t, struct message *m);
/* At start, and after a shard may have been forgotten. */
void log_scrub_notice(struct log_thread *t);
/* Between transactions. Returns the milliseconds until the next step; -1: there is none. */
long log_scrub_step(struct log_thread *t);
void log_scrub_close(struct log_thread *t);

#endif

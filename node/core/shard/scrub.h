/* Removes the bytes of erased people from a replica's files while it serves.
 *
 *   IDLE ─▶ INDEX ─▶ CHECKPOINT ─▶ STATE ─▶ REPLACE ─▶ TRIM ─▶ LOG ─▶ IDLE
 *           └── has the node's turn ──┘
 *
 * A round covers the erasures that were applied when it began. Only its end is recorded, in the
 * log. Every step can be repeated, so after a crash or a failure the round begins again. The record
 * also holds for a state that comes from another replica later: that is a row-by-row copy, and it
 * is not older than the trimmed log. */
#ifndef SHARD_SCRUB_H
#define SHARD_SCRUB_H

#include "fold.h"
#include "writes.h"

enum scrub_phase {
    SCRUB_IDLE,
    SCRUB_INDEX,      /* cleans the index in memory, one chunk in each step */
    SCRUB_CHECKPOINT, /* checkpoints save the index and delete the rows */
    SCRUB_STATE,      /* a fold writes a base without them */
    SCRUB_REPLACE,    /* waits for checks and copies that read the old files */
    SCRUB_TRIM,       /* waits for followers, archives and old copies, and trims the log */
    SCRUB_LOG         /* a job replaces all segments of the log and records the round */
};

struct scrub_goal {
    uint64_t erasures; /* machine_erasures */
    uint64_t index;    /* of a log entry at which the state has them all */
    msec_t since_ms;   /* when the oldest was applied; 0: none waits */
};

/* Zero it, and set the first five. Times are monotonic. */
struct scrub {
    struct group *group;
    struct applier *applier;
    struct checkpoint *checkpoint;
    struct fold *fold;
    struct writes *writes;
    enum scrub_phase phase;
    uint64_t scrubbed;             /* as recorded in the log */
    struct scrub_goal round, next; /* `next`: applied since the round began */
    msec_t began_ms, again_ms;     /* the round; its next attempt */
    msec_t job_ms;                 /* when the job began that is out; 0: none is */
    uint32_t cursor;               /* of index_scrub */
    uint64_t awaited;              /* the checkpoint */
    uint64_t failures;             /* of folds, when the round asked for one */
    uint64_t padded;               /* the index behind which this leader has proposed an entry */
    bool has_failed;               /* since the last whole round */
};

/* Needs the state. `is_interrupted`: the round should end early. */
void scrub_step(struct scrub *k, bool is_interrupted);
/* One of its jobs came back. */
void scrub_job_done(struct scrub *k, const struct mail *job);
/* Ends the round; the next one takes over its erasures. No job is out. */
void scrub_abandon(struct scrub *k);

/* Age of the oldest erasure that is not scrubbed; 0: none. */
msec_t scrub_age_ms(const struct scrub *k);
bool scrub_is_late(const struct scrub *k);
/* True: an erasure has waited for half of its deadline. */
bool scrub_is_urgent(const struct scrub *k);

#endif

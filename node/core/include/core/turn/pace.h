/* Decides when the shards of a node scrub their files. A core: no clock, lock or I/O.
 *
 * One shard has the turn at a time. Work earns a pause of PACE_FACTOR times its length. Pauses add
 * up, and the node takes only their part beyond PACE_CREDIT_MS: small nodes are clean at once, and
 * frequent erasures cost 2 % of the time. From half of the deadline on, an erasure is urgent and
 * waits for nothing but the turn. Times are monotonic; `since` is when the oldest erasure that
 * waits was applied. */
#ifndef TURN_PACE_H
#define TURN_PACE_H

#include <base/clock.h>

#include <stdbool.h>

enum {
    PACE_GATHER_MS = 2000, /* the commands of one erase share a scrub */
    PACE_FACTOR = 50,
    PACE_CREDIT_MS = 50 * 60 * 1000,
    PACE_AWAY_MS = 600000 /* the log is kept this long for a follower that does not answer */
};

struct pace {
    msec_t deadline_ms; /* from an erasure to the end of its scrub */
    msec_t rested_ms;   /* when all pauses are over */
    bool is_taken;      /* the turn */
};

/* True: the caller has the turn until pace_give. */
bool pace_take(struct pace *p, msec_t since, msec_t now);
void pace_give(struct pace *p);
void pace_charge(struct pace *p, msec_t work_ms, msec_t now);
/* The pause after a scrub that stopped early. A short deadline shortens it. */
msec_t pace_retry_ms(const struct pace *p, msec_t work_ms);

/* These read only the deadline. */
bool pace_is_urgent(const struct pace *p, msec_t since, msec_t now);
bool pace_is_late(const struct pace *p, msec_t since, msec_t now);
/* Is the log still kept for a follower that lacks a part of it? */
bool pace_waits_for(const struct pace *p, bool is_answering, msec_t since, msec_t now);

#endif

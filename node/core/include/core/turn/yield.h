/* Makes background work yield to requests (docs/internals/yielding.md). A core: no clock, lock or
 * I/O. Times are monotonic.
 *
 * The *pace* is the share of the time, in per cent, for which such work may run. It falls quickly
 * while requests are late, and rises slowly while they are not. As in LEDBAT (RFC 6817), a wait is
 * compared with the least of the recent past, so a slow disk or a far follower is no queue. */
#ifndef TURN_YIELD_H
#define TURN_YIELD_H

#include <base/clock.h>

#include <stdbool.h>
#include <stdint.h>

enum {
    YIELD_FULL = 100,
    YIELD_CALM = 50, /* from this pace on, the load leaves room for a task */
    YIELD_FLOOR = 20,
    YIELD_REST_MAX_US = 250000,
    YIELD_USUAL_MS = 300000, /* a least wait is kept for one to two such periods */
    YIELD_CHASE_MS = 5000,   /* between two looks at a lag */
    YIELD_CAUGHT_MS = 1000   /* a smaller lag is none */
};

/* The waits of one kind. Begins zeroed. */
struct yield_usual {
    usec_t smooth_us;           /* their moving average */
    usec_t least_us, before_us; /* its least in this period and in the last */
    msec_t until_ms;
};

/* Begins zeroed. */
struct yield_count {
    uint64_t waits, late;
};

struct yield {
    unsigned pace;            /* begins as YIELD_FULL */
    struct yield_count count; /* since `began_ms` */
    msec_t began_ms;
};

/* Tells whether a replica catches up. Begins zeroed. */
struct yield_chase {
    msec_t lag_ms, looked_ms;
    unsigned misses; /* looks in a row at which the lag had not shrunk */
};

/* Adds `n` requests that have each waited so long. */
void yield_count(struct yield_count *c, struct yield_usual *u, usec_t wait_us, uint64_t n,
                 msec_t now);
/* Call it several times a second, also without requests. */
void yield_hear(struct yield *y, struct yield_count c, msec_t now);
/* The rest that follows a piece of work. */
usec_t yield_rest_us(unsigned pace, usec_t work_us);

/* After a replica has applied entries, of which the last is `lag_ms` old. */
void yield_chase(struct yield_chase *c, msec_t lag_ms, msec_t now);
/* The lag of a replica that cannot catch up; else 0. */
msec_t yield_behind_ms(const struct yield_chase *c, msec_t now);

#endif

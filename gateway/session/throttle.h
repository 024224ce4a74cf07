/* Slows the guessing of passwords, in fixed memory. Pure.
 *
 * A guess counts from its start, so parallel ones gain nothing. A refused one does not count, so no
 * wait is longer than one step. */
#ifndef SESSION_THROTTLE_H
#define SESSION_THROTTLE_H

#include <base/clock.h>

enum {
    THROTTLE_NAME_FREE = 5,
    THROTTLE_NAME_STEP_MS = 30000,
    THROTTLE_ADDRESS_FREE = 20,
    THROTTLE_ADDRESS_STEP_MS = 3000,
    THROTTLE_SLOTS = 16384
};

/* Hashes that a client cannot choose. */
struct guess {
    uint64_t name, address;
    uint64_t browser; /* not 0: the account has used it before, and it alone counts */
};

/* The times at which all guesses of a slot are forgotten. Zero it to start. */
struct throttle {
    msec_t names[THROTTLE_SLOTS], addresses[THROTTLE_SLOTS], browsers[THROTTLE_SLOTS];
};

/* 0: the guess may be checked, and has been counted. Otherwise the time to wait. */
msec_t throttle_take(struct throttle *t, struct guess g, msec_t now);
/* Takes back the count of a guess that was right. */
void throttle_forgive(struct throttle *t, struct guess g);

#endif

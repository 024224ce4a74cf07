/* The part of a feed's state that its warnings come from. Only for feed_state.c. */
#ifndef HEALTH_FEED_INTAKE_H
#define HEALTH_FEED_INTAKE_H

#include <health/feed_state.h>
#include <oneid/v1/feeds.pb-c.h>

enum { FEED_INTAKE_PLACES = 15 }; /* of the stored warnings */

/* A message with room for its parts. It must not move. */
struct feed_intake_message {
    Oneid__V1__FeedIntake intake;
    Oneid__V1__FeedWarning warnings[FEED_WARNINGS], unused, *list[FEED_INTAKE_PLACES];
};

/* `stored` may be NULL. `out` borrows from it and from `r`. */
void feed_intake_merge(const Oneid__V1__FeedIntake *stored, const struct feed_report *r,
                       struct feed_intake_message *out);
/* Adds the warnings to a summary that has all else. `age_ms` is that of the bookmark. */
void feed_intake_judge(const Oneid__V1__FeedIntake *stored, msec_t age_ms,
                       struct feed_summary *sum);

#endif

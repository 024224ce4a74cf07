/* Evaluates conditions and measures for one person, without the index and with its results.
 *
 * A person reads the profile's facts, and its events, when a term first needs them. It remembers
 * the results of saved segments, computed traits and plain aggregates. It lives within one command.
 */
#ifndef PROFILES_PERSON_H
#define PROFILES_PERSON_H

#include "machine_internal.h"

#include <segment/value.h>

/* A step is about the test of one event, or the decoding of one of its bytes. */
struct person_bounds {
    uint64_t event_bytes; /* as they are stored */
    uint64_t steps;       /* of the evaluation */
};

struct person;

/* `p` has its view loaded, and outlives the person. `bounds` NULL: there are none. */
struct person *person_open(struct machine *m, const struct profile *p, struct moment moment,
                           const struct person_bounds *bounds);
/* As that, without bounds, for a moment that has passed. No event after `last_day` counts, and all
 * that expires has its value of the moment's day. */
struct person *person_open_past(struct machine *m, const struct profile *p, struct moment moment,
                                int32_t last_day);
/* As person_open, but the event at this time is the latest of its kind. Only its totals of `ever`
 * have the later ones. */
struct person *person_open_at_event(struct machine *m, const struct profile *p,
                                    struct moment moment, const struct person_bounds *bounds,
                                    name_id event, msec_t ts, int32_t day);
void person_close(struct person *p);
/* The steps so far, with those of reading the events within bounds. */
uint64_t person_work(const struct person *p);

/* Both fail with the errors of period_resolve and moment_at, ERR_UNKNOWN_NAME for a saved segment
 * that is not usable, or ERR_TOO_LARGE at a bound. A term that cannot change the result is not
 * evaluated, and so does not fail. */
enum error_code person_matches(struct person *p, const struct expr *e, bool *out,
                               struct error *err);
/* A text lives as long as both the person and the measure. */
enum error_code person_measure(struct person *p, const struct measure *m, struct measure_value *out,
                               struct error *err);

#endif

/* The router's part of the list of what was refused or ignored (proto/ignored.h): it counts, and
 * reports to shard 0. A client's request about the list becomes a gather; one that reads or clears
 * first waits until shard 0 has all that this router has counted.
 *
 * The same reports carry the daily activity (proto/activity.h). */
#ifndef ROUTE_LISTING_H
#define ROUTE_LISTING_H

#include "gathers.h"

#include <proto/activity.h>
#include <proto/doubt.h>
#include <proto/ignored.h>

/* Set `gathers`, and zero the rest. */
struct listing {
    struct gathers *gathers;
    struct ignored_outbox outbox;
    struct ignored reported; /* since the router started; for its status */
    msec_t report_ms;        /* the next report leaves no earlier */
    struct doubt_pace pace;

    struct activity_ledger activity;
    struct buf reported_days; /* the activity of the outbox's report */
    int32_t today;
    msec_t today_ms; /* the turn in which it was computed */
};

extern const struct task_kind LISTING_KIND;

/* Where an INGEST is listed: under its event's source, or else the one that a gateway relays. */
static inline struct bytes listing_source(const struct request *q)
{
    return q->event && q->event->source.len > 0 ? q->event->source : q->source;
}

void listing_close(struct listing *l);
/* An empty `what` counts for the source's rest. */
void listing_note(struct listing *l, struct bytes source, struct bytes what, uint64_t count);
/* An event has ended with an error. It counts unless another attempt may succeed. */
void listing_note_refusal(struct listing *l, struct bytes source, enum error_code code,
                          struct bytes text);
/* Also logs the person, because the list names nobody. */
void listing_note_doubts(struct listing *l, struct bytes source, uint32_t doubts, one_id person);
void listing_note_activity(struct listing *l, int32_t day, struct bytes channel, uint32_t import,
                           struct activity_figures f);
/* Adds all that the router has counted since it started. */
void listing_own(const struct listing *l, struct ignored *out);

/* Makes the next report due at once. False: shard 0 has all that can be reported. */
bool listing_hasten(struct listing *l);
void listing_tick(struct listing *l);
msec_t listing_wake_ms(const struct listing *l);

#endif

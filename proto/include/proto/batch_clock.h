/* The field `clock` of a batch of commands or replies: the time of a shard's log, by which the
 * times of entries follow their causes (docs/internals/backup.md, "The cut"). It stands after the
 * items, so a sender adds it last, and a leader takes it off without copying. */
#ifndef PROTO_BATCH_CLOCK_H
#define PROTO_BATCH_CLOCK_H

#include <base/bytes.h>
#include <base/clock.h>

/* Ends a batch. Appends nothing for 0. */
void batch_clock_put(struct buf *body, msec_t clock_ms);
/* Shortens `body` to its items. 0: it has no clock. Below 0: its clock is no time. */
msec_t batch_clock_take(struct bytes *body);

#endif

/* A leader's writes, from the request to the commit. All requests that wait become one log entry; a
 * few entries are in flight at a time. */
#ifndef SHARD_WRITES_H
#define SHARD_WRITES_H

#include "applier.h"
#include "lead.h"

/* Zero it, and set the first three. */
struct writes {
    struct group *group;
    const struct lead *lead;
    const struct applier *applier;
    struct mails waiting;
    struct batch *flying; /* submitted, in log order */
    size_t n_flying;
    msec_t cause_ms; /* the greatest clock that a router has sent */
    /* While the node does not know the time. Monotonic; 0: never. */
    msec_t wait_until_ms; /* requests wait for the time until then */
    msec_t undated_ms;    /* the last requests were logged without it then */
};

/* Takes a SHARD_WRITE. */
void writes_add(struct writes *w, struct mail *request);
/* Gives the group's committed entries their batches, refuses the batches that were lost in an
 * election, and submits the requests that wait. */
void writes_step(struct writes *w);
/* Submits commands of the shard's own. False: not now. */
bool writes_propose(struct writes *w, const struct command *commands, size_t n);
/* The same for entries of a mirror's parent, as in a MIRROR command. */
bool writes_mirror(struct writes *w, uint64_t first, struct bytes entries);
/* True: the memtable must not grow before a checkpoint has ended. */
bool writes_await_checkpoint(const struct writes *w);
/* True: it leads, and may submit one more entry now. */
bool writes_have_room(const struct writes *w);
/* The time of the next entry: the cluster's, but never before that of an applied entry, or before
 * the clock of a request. */
msec_t writes_time_ms(const struct writes *w);
/* The true time of the last requests that it logged without knowing the time: their entries are
 * dated too early. 0: there are none. INT64_MAX: the time is still unknown. */
msec_t writes_undated_until_ms(const struct writes *w);
/* The time from which the log lacks a minute that a watch reads; INT64_MAX: no watch does. */
msec_t writes_next_minute_ms(const struct writes *w);
/* True: the next entry will begin with a new day, or with such a minute. */
bool writes_need_day(const struct writes *w);
/* The outcome of in-flight batches is unknown; clients must retry. */
void writes_abandon(struct writes *w);
void writes_close(struct writes *w);

#endif

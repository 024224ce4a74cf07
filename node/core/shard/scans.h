/* Reads that walk many rows of a shard, one page at a time (docs/internals/bounds.md). A turn of a
 * loop begins no page after SCANS_LONG_NANOS of them. The others wait for a later turn, and other
 * reads pass them. Copies of a long page share its reply. */
#ifndef SHARD_SCANS_H
#define SHARD_SCANS_H

#include <core/turn/turn.h>
#include <state/state.h>

enum { SCANS_LONG_NANOS = 20000000 }; /* as state_read estimates them */

/* Zero it, and set `turn`. */
struct scans {
    struct turn *turn;
    struct mails deferred;     /* confirmed requests that have a page */
    struct buf command, reply; /* of the last long page, encoded; empty: none */
    uint64_t applied;          /* of the state that gave this reply */
};

bool scans_is_page(const struct command *c);
static inline bool scans_may_begin(const struct turn *t)
{
    return t->page_nanos <= SCANS_LONG_NANOS;
}
/* True: it has taken the request, whose commands `q` has. */
bool scans_defer(struct scans *p, struct mail *request, const struct batch_request *q);
/* A deferred request that this turn may answer; NULL: none. */
struct mail *scans_next(struct scans *p);
/* Appends the reply to `q`, and returns its work. `least`: the log index that it must include. */
uint64_t scans_answer(struct scans *p, struct state *state, const struct command *c, uint64_t least,
                      struct batch_request *q);
/* After the reads of a step. */
void scans_plan(struct scans *p, uint64_t applied);
/* Their clients must ask elsewhere. */
void scans_abandon(struct scans *p);
void scans_close(struct scans *p);

#endif

/* Chooses the keys that a quick pass reads, and moves `:since` (docs/internals/sql-feed.md). A
 * core. Times of rows are the database's, as in changed.h.
 *
 * Invariant: `:since` is never later than the database's clock, less the overlap, unless
 * cursor_skip has put it there. */
#ifndef FEED_SQL_CURSOR_H
#define FEED_SQL_CURSOR_H

#include "changed.h"

/* The owner zeroes it, and sets the first two. */
struct cursor {
    msec_t overlap_ms;
    msec_t since_ms; /* 0: there was no pass */

    msec_t now_ms, clock_ms, greatest_ms; /* of the pass under way */
    struct buf seen, seeing; /* hashes of key and time, from the last answer and from this one */
    struct buf again;        /* keys to read once more, each after its time by `now_ms` */
};

/* Begins a pass, after which `since_ms` is valid. `now_ms` is a monotonic time, and `clock_ms` the
 * database's. A pass that fails need not be ended. */
void cursor_begin(struct cursor *c, msec_t now_ms, msec_t clock_ms);
/* Adds the keys to `keys` whose second reading is due. Call it before cursor_take. */
void cursor_repeat(struct cursor *c, struct key_list *keys);
/* Takes a row of `changed`, and adds its key if that must be read. `time_ms` 0: it has none. */
void cursor_take(struct cursor *c, struct bytes key, msec_t time_ms, struct key_list *keys);
void cursor_end(struct cursor *c);
/* Ends a pass whose changes, up to `last_ms`, are left to a full pass. */
void cursor_skip(struct cursor *c, msec_t last_ms);
/* Zeroes it. */
void cursor_close(struct cursor *c);

#endif

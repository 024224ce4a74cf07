/* Chooses the keys that a quick pass reads, and moves `:since` (docs/internals/sql-feed.md). A
 * core. Times of rows are the database's, as in changed.h.
 *
 * Invariants:
 * - `since_ms` is never later than the database's clock, less the overlap, unless cursor_skip has
 *   put it there.
 * - `from_ms` is `since_ms`, or earlier in a pass that looks back. */
#ifndef FEED_SQL_CURSOR_H
#define FEED_SQL_CURSOR_H

#include "changed.h"

enum { CURSOR_LOOKS_BACK_EVERY = 30 }; /* passes */

/* The owner zeroes it, and sets the first two. */
struct cursor {
    msec_t overlap_ms;
    msec_t since_ms; /* 0: there was no pass */

    uint64_t n_passes;
    msec_t floor_ms;                      /* no pass looks back further */
    msec_t from_ms;                       /* `:since` of the pass under way */
    msec_t now_ms, clock_ms, greatest_ms; /* of that pass */
    struct buf seen;   /* hashes of key and time, from the answers since the last look back */
    struct buf seeing; /* those that this answer adds; all of them, if it looks back */
    struct buf again;  /* keys to read once more, each after its time by `now_ms` */
    struct buf newest; /* hashes of the table's greatest keys */
    bool has_newest;
};

/* Begins a pass, after which `from_ms` is valid. `now_ms` is a monotonic time, and `clock_ms` the
 * database's. A pass that fails need not be ended. */
void cursor_begin(struct cursor *c, msec_t now_ms, msec_t clock_ms);
/* For an answer that is too large or slow: makes the pass look back less far when it begins again.
 * False: it does not look back. */
bool cursor_narrow(struct cursor *c);
/* Adds the keys to `keys` whose second reading is due. Call it before the next two. */
void cursor_repeat(struct cursor *c, struct key_list *keys);
/* Takes a row of `changed`, and adds its key if that must be read. `time_ms` 0: it has none.
 * False: an earlier pass has read that change, which is now older than `since_ms`. */
bool cursor_take(struct cursor *c, struct bytes key, msec_t time_ms, bool is_date,
                 struct key_list *keys);
/* Adds a key that is new in the table. */
void cursor_take_new(struct cursor *c, struct bytes key, struct key_list *keys);
void cursor_end(struct cursor *c);
/* Ends a pass whose changes, up to `last_ms`, are left to a full pass. */
void cursor_skip(struct cursor *c, msec_t last_ms);

void cursor_note_newest(struct cursor *c, const struct key_list *keys);
/* Was it among the keys that were noted last? */
bool cursor_had_newest(const struct cursor *c, struct bytes key);
/* Zeroes it. */
void cursor_close(struct cursor *c);

#endif

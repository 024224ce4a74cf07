/* The way of a paged query through the shards, and its cursor.
 *
 * It goes by rising slots, which no split reorders. A position in a shard is a One-ID or a row's
 * number, and holds for all parts into which that shard splits later. */
#ifndef COUNT_PAGES_H
#define COUNT_PAGES_H

#include <base/bytes.h>
#include <base/error.h>
#include <cluster/slot.h>

enum { PAGES_SPANS_MAX = 16, PAGES_CURSOR_MAX = 65 + PAGES_SPANS_MAX * 22 };

struct pages {
    uint32_t slot; /* all before it are done */
    /* From there to `end`, all up to `position` is done. Each span lies within the one before. */
    struct pages_span {
        uint32_t end;
        uint64_t position;
    } spans[PAGES_SPANS_MAX];
    size_t n_spans;
    char cursor[PAGES_CURSOR_MAX];
};

struct gather;

/* These set the gather's `at` and its command's position. */
void pages_rewind(struct gather *g);
/* Also sets the listing. ERR_INVALID, ERR_TOO_OLD, ERR_UNAVAILABLE; the text is in g->err. */
enum error_code pages_resume(struct gather *g, struct bytes cursor);
/* Shard `at` has answered up to `position`; 0: with all. ERR_TOO_OLD: too many splits. */
enum error_code pages_advance(struct gather *g, uint64_t position);

static inline bool pages_are_done(const struct pages *p)
{
    return p->slot == SLOT_COUNT;
}
/* The shard that begins at `*slot`, which moves to its end. */
shard_id pages_next_shard(const struct gather *g, uint32_t *slot);
/* It lives in the gather. */
struct bytes pages_cursor(struct gather *g);

#endif

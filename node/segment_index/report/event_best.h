/* A shard's part in finding best sellers (docs/internals/reports.md). Only the rows of the round's
 * candidates form groups. All others are added up by their value's number. */
#ifndef SEGMENT_INDEX_EVENT_BEST_H
#define SEGMENT_INDEX_EVENT_BEST_H

#include "scan.h"

#include <segment/report_cells.h>

/* The arrays are by a value as in a tuple. They may be too large for the query's arena. */
struct event_best {
    const struct dict *values;
    uint8_t place;
    int column;      /* the sum column that decides, or -1 for the count */
    uint32_t wanted; /* how many further values the router asks for */
    uint64_t *is_candidate, *is_seen;
    wide_t *sums; /* NULL: no further values are wanted */
};

/* `place` is that of the key's field. False: no memory; it must still be closed. */
bool event_best_init(struct event_best *b, const struct metric *x, uint8_t place, int column,
                     const struct report_round *round);
void event_best_close(struct event_best *b);
/* Takes the rows of other values out of the piece. Set `adds` in one scan of each row. */
void event_best_narrow(struct event_best *b, struct scan *s, bool adds);
/* Sets the share's `next` and `bound`. False: no memory. */
bool event_best_share(const struct event_best *b, struct arena *arena, struct report_share *out);

#endif

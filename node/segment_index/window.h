/* Rolling windows: each member's total of a metric over the last days, updated on each change.
 *
 * A window covers the days today - days + 1 .. today, as far as they are kept. Each chunk is a
 * dense column of signed numbers of 1, 2, 4, 8 or 16 bytes. It widens when a value does not fit and
 * narrows only on a rebuild. Sums are hundredths below 8 bytes, else millionths. All values are
 * exact. Windows derive from the metrics, so they are not saved. */
#ifndef SEGMENT_INDEX_WINDOW_H
#define SEGMENT_INDEX_WINDOW_H

#include "metric.h"

#include <base/wide.h>

struct window_chunk {
    uint8_t *data; /* NULL: all are 0 */
    uint32_t cap;  /* values that `data` has room for, a multiple of 64; the rest are 0 */
    uint8_t width;
    int64_t min,
        max; /* bounds of the stored numbers and 0, perhaps not tight; clamped to 64 bits */
};

struct window {
    const struct metric *metric;
    int sum; /* the sum column, -1: the count */
    uint32_t days;
    int32_t from, to; /* the days covered; none if from > to */
    struct window_chunk *chunks;
    uint32_t n_chunks;
    uint64_t n_nonzero; /* may include removed members */
};

struct windows {
    struct window *items;
    uint32_t n;
    int32_t today; /* valid if has_today */
    bool has_today;
};

/* Keeps the wanted windows that exist, builds the missing ones and drops the rest. `wanted` needs
 * only metric, sum and days. */
void windows_set(struct mem *m, struct windows *w, const struct window *wanted, uint32_t n);
void windows_set_today(struct mem *m, struct windows *w, int32_t today);
/* Call it for each row added to a metric. */
void windows_add(struct mem *m, struct windows *w, const struct metric *x, uint32_t ordinal,
                 int32_t day, int32_t count, const int64_t *sums);
/* Days of the metric before `from` are about to be dropped. */
void windows_expire(struct mem *m, struct windows *w, const struct metric *x, int32_t from);
/* All rows of the metric are about to be dropped. */
void windows_clear(struct mem *m, struct windows *w, const struct metric *x);
/* Zeroes the positions in `gone` in one chunk. */
void windows_clean_chunk(struct windows *w, uint32_t chunk, const uint64_t *gone);
void windows_close(struct mem *m, struct windows *w);

/* The matching window, or NULL. */
const struct window *windows_find(const struct windows *w, const struct metric *x, int sum,
                                  uint32_t days, int32_t today);

/* The factor from a stored number to the unit that queries use. */
static inline int64_t window_unit(const struct window *w, const struct window_chunk *c)
{
    return w->sum >= 0 && c->width < 8 ? METRIC_CENT : 1;
}
static inline const struct window_chunk *window_chunk_at(const struct window *w, uint32_t chunk)
{
    return chunk < w->n_chunks && w->chunks[chunk].data ? &w->chunks[chunk] : NULL;
}
/* Clamped to 64 bits. */
int64_t window_get(const struct window *w, uint32_t ordinal);

#endif

/* Reads the rows of one chunk that meet a measure's conditions, a piece at a time and by rising
 * day. A piece's columns are decoded only when they are asked for. */
#ifndef SEGMENT_INDEX_SCAN_H
#define SEGMENT_INDEX_SCAN_H

#include "filter.h"
#include "metric_totals.h"

#include <segment/period.h>

struct run;

/* The event has the number, and it is within (negate: outside) lo..hi. */
struct number_condition {
    uint8_t column;
    bool negate;
    int64_t lo, hi;
};

static inline bool number_passes(const struct number_condition *c, int64_t number)
{
    return ((c->lo <= number) & (number <= c->hi)) != c->negate;
}

/* As metric_number_at. */
static inline int64_t row_number(const struct metric_row *row, uint32_t column)
{
    if (row->count == -1)
        return (int64_t)(0 - (uint64_t)row->sums[column]);
    return row->count == 0 || row->count == 1 ? row->sums[column] : row->sums[column] / row->count;
}

#define SPAN_OPEN ((struct period_span){INT64_MIN, INT64_MAX, INT64_MIN, INT64_MAX})

/* The rows that a measure looks at. */
struct selection {
    const struct metric *metric;
    struct period_span span;
    struct filter *filter; /* NULL: no condition on an enum */
    struct number_condition *numbers;
    size_t n_numbers;
    uint64_t lacks;     /* the bits of a detail that say that one of those numbers is missing */
    bool needs_singles; /* bulk does not count */
    bool takes_totals;
    int64_t timed_from;  /* period_timed_from */
    uint32_t days_after; /* period_days_after */
};

/* One member's window, with both ends. */
struct scan_window {
    int32_t from, to;
    uint32_t second; /* with `days_after`, it begins after the period_instant of `from` and this */
};

/* The members and days to read, and where the work is counted. */
struct scan_scope {
    uint32_t chunk;
    const uint64_t *among; /* other positions may be read too; NULL: only `low` */
    uint16_t low;
    bool is_exact;                     /* no other positions are read */
    uint64_t skipped_days;             /* days with one of these scan_day_bits are not read */
    const struct scan_window *windows; /* by position, or only that of `low`; NULL: none */
    struct run *run;                   /* is asked whether to stop; may be NULL */
    uint64_t *rows_read;
};

/* A word is a Bloom filter of days. No two of 1,023 days in a row have the same two bits. */
static inline uint64_t scan_day_bits(int32_t day)
{
    return UINT64_C(1) << (uint32_t)day % 31 | UINT64_C(1) << (31 + (uint32_t)day % 33);
}

enum { SCAN_PIECE = 1024 };

struct scan {
    uint32_t n; /* rows in the piece */
    int32_t day;
    uint16_t lows[SCAN_PIECE];

    const struct selection *selection;
    struct scan_scope scope;
    const struct kernels *kernels;
    struct metric_walk walk;
    const struct metric_block *block;
    uint32_t from, next;         /* the block's rows at which this piece and the next begin */
    uint32_t end;                /* of the block's rows that may be wanted */
    uint32_t first_low, end_low; /* the range of the wanted positions; end 0: not yet known */
    const uint64_t *gone;        /* that `has_gone` and `not_gone` were made of */
    uint32_t sums_read;          /* a bit for each sum column that was asked for */
    bool is_whole;               /* no row of the piece was left out, and `rows` is not filled */
    bool are_few;                /* rows are first selected by their positions */
    bool has_gone;               /* among the wanted positions, or all if they are not selected */
    uint16_t rows[SCAN_PIECE];   /* counted from `from` */
    int32_t counts[SCAN_PIECE];
    int64_t numbers[SCAN_PIECE];
    uint32_t values[SCAN_PIECE];
    _Alignas(64) uint64_t not_gone[CHUNK_WORDS];
};

/* The rows that a scan of all members and days goes through. */
uint64_t selection_rows(const struct selection *s, uint32_t chunk);

void scan_begin(struct scan *s, const struct selection *selection, const struct scan_scope *scope);
/* False: there are no more rows, or the run has stopped. A piece is never empty. */
bool scan_next(struct scan *s);

const int32_t *scan_counts(struct scan *s);
/* In millionths; the counts for the column -1. It shares its array with scan_numbers. */
const int64_t *scan_sums(struct scan *s, int column);
/* The number of each of a row's events. */
const int64_t *scan_numbers(struct scan *s, int column);
/* Of the enum field at `place` in a tuple: a value's number + 1, or 0 for none. */
const uint32_t *scan_values(struct scan *s, uint8_t place);
/* A damaged file may give any number. It shares its array with scan_values. */
const uint32_t *scan_combos(struct scan *s, enum metric_side side);
/* Numbers that rise with the second, within the piece's day; 0 for bulk. It shares its array with
 * scan_values. */
const uint32_t *scan_times(struct scan *s);
/* The period_instant of each row. It overwrites the arrays of scan_numbers and scan_values. */
const int64_t *scan_instants(struct scan *s);
/* The same with each row's tag, which gives a number for its order. */
const int64_t *scan_orders(struct scan *s);

#endif

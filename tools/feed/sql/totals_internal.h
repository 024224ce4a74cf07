/* Shared by totals.c, which keeps and judges the totals, and totals_sum.c, which adds them up. */
#ifndef FEED_SQL_TOTALS_INTERNAL_H
#define FEED_SQL_TOTALS_INTERNAL_H

#include "piles.h"
#include "report.h"

#include <base/wide.h>

enum { TOTALS_MONTHS = 128 }; /* more than the longest `keep_days` has */

struct totals_sum {
    int64_t orders;
    wide_t amount;
    wide_t lines, pieces; /* only in oneid's report, and in a difference */
    bool has_lines;       /* they were reported */
};

struct totals_month {
    struct totals_sum database, erased, kept;
    wide_t lines, pieces; /* that oneid should have */
    bool waits, is_inexact, has_vague_lines;
};

/* The database's side of one comparison. */
struct totals_side {
    int32_t first_day, last_day;
    struct totals_month months[TOTALS_MONTHS]; /* by totals_place_of */
    struct totals_sum left_out, outside, unmatched, large_refunds;
    uint64_t unread, twins;
    struct sql_shown_key twin_keys[2], unmatched_key;
};

/* A query's figures. Each item is a byte with its standing, and then a packed FeedFigure. */
struct totals_source {
    const struct piles *figures;
    uint64_t n_kept;
    bool may_refund;
    bool is_counted; /* else its orders only take their refunds */
};

struct totals_pulse {
    void (*call)(void *ctx); /* may be NULL */
    void *ctx;
    msec_t due_ms; /* monotonic */
};

/* The place of a day's month in an array of TOTALS_MONTHS. */
size_t totals_place_of(int32_t day);
/* `out` has its days, and is otherwise zero. ERR_IO, ERR_DISK_FULL. */
enum error_code totals_add_up(const struct totals_source *sources, size_t n,
                              struct totals_pulse *pulse, struct totals_side *out,
                              struct error *err);

#endif

/* Shared by holding.c (the puts) and holding_join.c (the answers). */
#ifndef FORMATS_HOLDING_INTERNAL_H
#define FORMATS_HOLDING_INTERNAL_H

#include "csv_internal.h"

#include <formats/holding.h>
#include <proto/row_hold.h>

#include <stdlib.h>

/* The columns whose values name a hold. */
struct holding_match {
    size_t n, places[COLUMN_MATCH_MAX];
    uint64_t seeds[COLUMN_MATCH_MAX]; /* so that the order of the pairs does not matter */
};

/* The held columns of one table. */
struct holding_columns {
    size_t n;
    size_t places[COLUMNS_MAX];
    uint32_t hashes[COLUMNS_MAX];
    struct holding_match match;
};

struct holding_table {
    struct csv_events *events;
    uint64_t seed; /* of the hold's name */
    uint32_t keep_days;
    bool has_items;
    struct holding_columns order, item;
    size_t key[COLUMNS_MAX];     /* places of the items' key */
    struct holding_match row_id; /* the orders' `row_id`, or the `match` of `refunds` */
};

enum holding_purpose {
    HOLDING_JOINS,
    HOLDING_NOTES_NUMBER, /* under the order's `row_id` */
    HOLDING_FINDS_NUMBER  /* for the refund in `now` */
};

/* One put: at most one change of the order, and any of its items. */
struct holding_group {
    Oneid__V1__RowHoldPut put;
    enum holding_purpose purpose;
    size_t room, bytes;                /* of its rows */
    const struct holding_table *table; /* NULL: it only reads an orphan again */
    Oneid__V1__HeldRow *order;         /* among its rows; may be NULL */
    Oneid__V1__HeldRow *now, *old;     /* that change, always with cells; may be NULL */
    struct bytes number_eraser;        /* of that change; as in struct envelope_held */
    bool is_snapshot, is_answered, has_start;
    bool misses_delete; /* `keep_deleted` has skipped one that was part of an edit */
    /* Of the order's message, or else of the first one. */
    struct envelope_change change;
    uint64_t line;
    struct bytes text;
    struct holding_group *next, *in_bucket;
};

enum { HOLDING_BUCKETS = 1024 };

struct holding_batch {
    struct arena arena;
    struct holding_group *first, *last; /* `first` moves behind the answered ones */
    struct holding_group *buckets[HOLDING_BUCKETS];
    size_t n_groups;
    bool has_deleted_order, is_trial;
    uint64_t first_line, text_line;
    struct bytes text; /* the copy of that line */

    /* Of the current request. */
    struct buf request;
    struct holding_group *asked[ROW_HOLD_PUTS_MAX];
    size_t n_asked, n_steps;
    struct arena answer;
    const Oneid__V1__RowHoldAnswers *answers;

    /* Of the current group. */
    struct arena joined;
    const Oneid__V1__RowHold *hold;
    struct envelope_change change;
};

/* Two rows with one hash are versions of one record. Never 0. */
uint32_t holding_record(const struct csv_events *e, const struct csv_row *row);
/* Likewise, of one item. */
uint64_t holding_item_hash(const struct holding_table *t, const struct csv_row *row);

/* Zeroed. */
static inline void *holding_alloc(struct arena *arena, size_t size)
{
    void *p = arena_zalloc(arena, size ? size : 1);
    if (!p)
        abort();
    return p;
}

static inline bool holding_counts(enum csv_outcome outcome)
{
    return outcome == CSV_COUNTED || outcome == CSV_REFUND;
}

#endif

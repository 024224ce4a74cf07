/* Adds up the effects of an import's rows, as the cluster tells them (docs/reference/effects.md).
 * Its memory does not grow with the rows. No I/O. */
#ifndef IMPORTER_EFFECTS_H
#define IMPORTER_EFFECTS_H

#include <base/decimal.h>
#include <base/emit.h>
#include <base/wide.h>
#include <cluster/schema.h>
#include <oneid/oneid.h>

enum { EFFECTS_EXAMPLES_MAX = 20 };

struct effects_example {
    uint64_t line;                /* as the feeder got it */
    decimal_t before, after;      /* the order's amount; 0 while it does not count */
    char key[RECORD_KEY_MAX + 1]; /* the sender's text: escape it. Empty for a trait */
};

struct effects_tally {
    uint64_t rows;
    wide_t before, after; /* sums of amounts, in millionths */
    size_t n_first;
    struct effects_example first[EFFECTS_EXAMPLES_MAX]; /* the lowest lines, rising */
};

struct effects_trait {
    char name[NAME_MAX_LEN + 1];
    struct effects_tally overruled;
};

/* A row is in at most one of the first three, and these have all money that has moved. */
enum effects_kind {
    EFFECTS_NEW,       /* the order counts now, and did not before */
    EFFECTS_CHANGED,   /* it has another amount */
    EFFECTS_CANCELLED, /* it counts no more: void, or wholly refunded */
    EFFECTS_MOVED,     /* it has another time: perhaps two orders have one number */
    EFFECTS_DIFFERS,   /* the row has lost, or is a duplicate, and the order says something else */
    EFFECTS_KINDS
};

/* Zero it to start. The owner only reads it. */
struct effects {
    uint64_t told, untold; /* rows that the cluster has taken, with and without an effect */
    struct effects_tally orders[EFFECTS_KINDS];
    uint64_t new_people, merges;
    struct effects_tally merging; /* the rows that have made those merges */
    struct buf traits;            /* see effects_traits */
};

/* The answers to the messages of one row. Zero it to start; it serves one row after another. */
struct effects_row {
    bool is_taken, is_told;
    bool stood, stands, is_moved, differs;
    uint32_t new_people, merges;
    struct effects_example order;
    struct buf overruled; /* names, each with its NUL */
};

/* The row's own event has counted, or is a duplicate. `e` NULL: its effect is not told. */
void effects_row_begin(struct effects_row *row, uint64_t line, const struct oneid_effect *e);
/* Of a later message of the row: a refund of its order, or its traits once more. */
void effects_row_add(struct effects_row *row, const struct oneid_effect *e);
void effects_row_close(struct effects_row *row);

/* Adds a row of which only the line is told. */
void effects_tally_line(struct effects_tally *t, uint64_t line);
/* Counts the row if it has begun, and makes it ready for the next. */
void effects_count(struct effects *all, struct effects_row *row);
/* The traits with overruled values, by name. */
const struct effects_trait *effects_traits(const struct effects *all, size_t *n);
void effects_close(struct effects *all);

/* Writes `line`, and whatever else names it, into an open object. */
typedef void (*effects_line_cb)(void *ctx, struct emit *e, uint64_t line);
/* Null unless a row's effect was told. `emit_line` may be NULL. */
void effects_emit(struct emit *e, const char *key, const struct effects *all,
                  effects_line_cb emit_line, void *ctx);
/* The tallies by enum doubt, as the key `doubts`. Their `after` has whole points. Nothing if all
 * are empty. */
void effects_emit_doubts(struct emit *e, const struct effects_tally *doubts,
                         effects_line_cb emit_line, void *ctx);

#endif

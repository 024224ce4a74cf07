/* Folds the selected rows of each member into one number, as segment/measure.h defines it. */
#ifndef SEGMENT_INDEX_FOLD_H
#define SEGMENT_INDEX_FOLD_H

#include "leaders.h"
#include "scan.h"
#include "values.h"

#include <base/wide.h>
#include <segment/measure.h>

struct fold {
    enum events_fold kind;
    struct selection rows;
    int sum;              /* the sum column of a number field, or of TOP's `by`; -1: the count */
    uint8_t place;        /* of an enum field in a tuple */
    struct joined values; /* of that field; `keys` is NULL without one */
    bool gives_instant; /* MIN, MAX: their numbers are the rows' instants. DAYS: it counts orders */
    /* Out: some day or number of a member was corrected more often than it came. */
    bool has_debts;
    struct leaders *leaders; /* out, for TOP: by position; NULL: they are not wanted */
};

/* Goes through the positions in a bitmap. */
struct positions {
    const uint64_t *words;
    uint64_t bits;
    uint32_t word, low;
};

static inline struct positions positions_of(const uint64_t *words)
{
    return (struct positions){.words = words, .bits = words[0]};
}
static inline bool positions_next(struct positions *p)
{
    while (!p->bits) {
        if (++p->word == CHUNK_WORDS)
            return false;
        p->bits = p->words[p->word];
    }
    p->low = p->word * 64 + (uint32_t)__builtin_ctzll(p->bits);
    p->bits &= p->bits - 1;
    return true;
}

/* Do members without rows have the value 0? Else they have none. */
static inline bool fold_is_total(enum events_fold kind)
{
    return kind == FOLD_COUNT || kind == FOLD_SUM || kind == FOLD_DAYS || kind == FOLD_DISTINCT;
}
static inline bool fold_is_additive(enum events_fold kind)
{
    return kind == FOLD_COUNT || kind == FOLD_SUM;
}
static inline bool fold_is_extreme(enum events_fold kind)
{
    return kind == FOLD_MIN || kind == FOLD_MAX || kind == FOLD_FIRST || kind == FOLD_LAST;
}
static inline bool fold_is_by_value(enum events_fold kind)
{
    return kind == FOLD_DISTINCT || kind == FOLD_TOP;
}
/* Does it take one event by its rank? */
static inline bool fold_is_ranked(enum events_fold kind)
{
    return kind == FOLD_MEDIAN || fold_is_end_value(kind);
}
static inline bool fold_gives_text(const struct fold *f)
{
    return f->kind == FOLD_TOP || (fold_is_end_value(f->kind) && f->sum < 0);
}
static inline bool fold_seeks_least(enum events_fold kind)
{
    return kind == FOLD_MIN || kind == FOLD_FIRST;
}

static inline bool fold_joins_numbers(const struct fold *f)
{
    return joined_has_join(&f->values) && !fold_is_by_value(f->kind);
}

/* Of the weights in struct leaders. */
static inline int64_t fold_weight_unit(const struct fold *f)
{
    return f->sum < 0 ? 1 : METRIC_CENT;
}

/* With PERIOD_EVER, rows are read only to take later events out of the event's columns. */
static inline bool fold_is_needed(const struct measure_events *e, const struct moment *moment)
{
    return e->period.kind != PERIOD_EVER || (moment_is_past(moment) && e->fold != FOLD_FIRST);
}

/* The fold of all days. It lives in `arena`. ERR_NOMEM, or ERR_UNKNOWN_NAME for a field. */
enum error_code fold_compile(const struct metric *x, struct table_versions tables,
                             const struct measure_events *e, struct arena *arena, struct fold *out);
/* The errors of period_resolve. For PERIOD_EVER, a count or sum gets the days after the moment, and
 * a last day the kept ones up to it. */
enum error_code fold_set_period(struct fold *f, const struct measure_events *e,
                                const struct moment *moment, uint32_t column, struct error *err);
/* The left side of an EXPR_COUNT or EXPR_SUM. */
struct measure_events fold_events_of_term(const struct expr *e);
bool fold_equal(const struct fold *a, const struct fold *b);

/* As scan_values, with the numbers of `f->values`. */
const uint32_t *fold_scan_values(const struct fold *f, struct scan *s);
/* As scan_numbers, of the field or of the joined column. It may overwrite the scan's values. */
const int64_t *fold_scan_numbers(const struct fold *f, struct scan *s);

/* Fills `out` for the positions in `scope->among`; no other one is present. */
void fold_chunk(struct fold *f, const struct scan_scope *scope, struct values *out);
/* For `scope->low`. False: no value. */
bool fold_member(struct fold *f, const struct scan_scope *scope, int64_t *out);
/* The same for an additive fold, without clamping. */
wide_t fold_total(const struct fold *f, const struct scan_scope *scope);

#endif

/* A measure: a typed value that is a function of one person's joined data and the moment.
 * segment/value.h has the arithmetic, and docs/reference/measures.md is the user guide. */
#ifndef SEGMENT_MEASURE_H
#define SEGMENT_MEASURE_H

#include <segment/expr.h>
#include <segment/function_list.h>
#include <segment/period.h>

/* Different MEASURE_EVENTS in one text or report. */
enum { MEASURE_AGGREGATES_MAX = 64 };

enum measure_type {
    AS_WHOLE,   /* counters, counts and days, and their sums and products */
    AS_DECIMAL, /* any other number: an exact fraction, shown in millionths */
    AS_DATE,    /* a day number */
    AS_TIME,    /* seconds since 1970; only on both sides of a comparison, and in minute_of */
    AS_TEXT,
    AS_TRUTH, /* 0 or 1 */
};

/* Unless its line says otherwise, a measure has no value if one of its operands has none. */
enum measure_kind {
    MEASURE_CONSTANT,  /* `number` (millionths if AS_DECIMAL) or `text` */
    MEASURE_TODAY,     /* today + `number` days */
    MEASURE_NOW,       /* now + `number` seconds */
    MEASURE_TRAIT,     /* `trait`, which is no set. An absent counter is 0 */
    MEASURE_LEVEL,     /* its name. Below the first: "none", or no value if `number` is 1 */
    MEASURE_EXPIRING,  /* the points that `condition`, an EXPR_EXPIRING with open bounds, adds up */
    MEASURE_EVENTS,    /* `events`. With PERIOD_OWN, the operands are two days, or one instant */
    MEASURE_BUCKET,    /* value_bucket with the salt `text` */
    MEASURE_CONDITION, /* whether `condition` holds */
    MEASURE_COMPUTED,  /* the computed trait `text`; operands[0] is its definition */
    MEASURE_AT,        /* operands[0] as of `day`; it reads only behaviour */
    /* The first operand whose entry of `conditions` holds; a NULL entry is `else`. No value if none
     * holds, or if the operand is NULL. */
    MEASURE_CASE,
    MEASURE_TOTAL, /* only in a report: the result of its total `number` (segment/report.h) */
    MEASURE_IDS,   /* only in a watch: a digest of the identities of `ns` */
    /* Only in a report over events: each one's `events.field`. If that is NULL: its day, or with
     * AS_TRUTH whether it is a walk-in's. */
    MEASURE_OF_EVENT,
    MEASURE_JOIN, /* what `join` gives for the key operands[0] */
    /* The key of the row of `join.table` that passes `events.wheres` and is closest to the latitude
     * and longitude in the two operands, within `number` metres unless that is 0. */
    MEASURE_NEAREST,

    /* The rest depend on their operands alone: value_apply. */
    MEASURE_ADD, /* of two numbers, or of a date and whole days */
    MEASURE_SUBTRACT,
    MEASURE_MULTIPLY,
    MEASURE_DIVIDE, /* no value for a divisor of 0 */
#define X(kind, ...) kind,
    FUNCTION_LIST(X)
#undef X
};

/* A day, value or number "occurs" if the matching events that have it, less their corrections,
 * count at least 1. Without any, COUNT, SUM, DAYS and DISTINCT are 0, and the rest have no value.
 */
enum events_fold {
    FOLD_COUNT,
    FOLD_SUM,      /* of `field`. avg() is written as a sum divided by a count */
    FOLD_MIN,      /* the least number in `field` that occurs */
    FOLD_MAX,      /* the greatest */
    FOLD_DAYS,     /* how many days occur */
    FOLD_DISTINCT, /* how many values of the enum `field` occur */
    FOLD_TOP,      /* of those, the one with the greatest sum of `by`; ties: the least by bytes */
    /* The earliest and the latest day that occurs. With PERIOD_EVER, which takes no conditions,
     * they are those of the profile, and may be AS_TIME. Such a FOLD_LAST at a past moment is the
     * profile's last day, if that is not later than the moment. Otherwise it is the last day up to
     * then; if that is older than keep_days, the first day stands in for it. */
    FOLD_FIRST,
    FOLD_LAST,
    FOLD_MEDIAN, /* of the events' numbers in `field`; of two middle ones, the lower */
    /* The `field` of the earliest and of the latest event that has it. Within a day they go by the
     * second, from period_timed_from on; an event without one is first. Ties: the least value. */
    FOLD_FIRST_VALUE,
    FOLD_LAST_VALUE,
};

static inline bool fold_is_end_value(enum events_fold fold)
{
    return fold == FOLD_FIRST_VALUE || fold == FOLD_LAST_VALUE;
}

/* PERIOD_EVER goes only with COUNT, SUM, FIRST and LAST, and without conditions. */
struct measure_events {
    enum events_fold fold;
    const struct schema_event *event;
    const struct schema_field *field;
    const struct schema_field *by; /* FOLD_TOP; NULL: the count */
    /* From the enum `field` to a column, whose values then take its place: an enum for DISTINCT and
     * TOP, and a number or date for MIN, MAX and MEDIAN. */
    struct expr_join join;
    struct expr_where *wheres;
    size_t n_wheres;
    struct period period;
    /* It looks at single events: at their numbers, also in a condition, or with PERIOD_SECONDS. */
    bool needs_history;
    /* FOLD_FIRST and FOLD_LAST after `after`: they give a period_instant, which is AS_WHOLE.
     * For FOLD_DAYS, see measure_counts_orders. */
    bool gives_instant;
};

/* Its event is an order's lines, and it counts the orders that have a matching one. The lines of
 * one order have one instant and one tag. */
static inline bool measure_counts_orders(const struct measure_events *e)
{
    return e->fold == FOLD_DAYS && e->gives_instant;
}

/* The lines' own field, if they have shares and declare the enum `f` of their order too. Else NULL,
 * also if `f` is NULL or carried. A measure or a report of orders that reads it goes by lines. */
const struct schema_field *measure_field_of_lines(const struct schema *s,
                                                  const struct schema_event *order,
                                                  const struct schema_field *f);

/* Is its result the number of one event? */
static inline bool measure_picks_number(const struct measure_events *e)
{
    return e->fold != FOLD_SUM && e->field && e->field->type == FIELD_NUMBER;
}

struct measure {
    enum measure_kind kind;
    enum measure_type type;
    uint32_t column;       /* where it begins, from 1 */
    bool has_bare_keyword; /* as in struct expr */
    bool is_of_birthday;   /* a function of a date, whose operand is measure_is_birthday */
    const struct measure **operands;
    size_t n_operands;
    const struct expr **conditions; /* MEASURE_CASE: one for each operand */
    const struct expr *condition;
    int64_t number;
    struct bytes text;
    const struct schema_trait *trait;
    const struct schema_namespace *ns;
    struct measure_events events;
    struct period_day day;
    struct expr_join join;
};

/* Parses a measure, or a condition as MEASURE_CONDITION. Memory and errors as with expr_parse. */
enum error_code measure_parse(struct bytes text, const struct expr_scope *scope,
                              struct arena *arena, struct measure **out, struct error *err);
/* Appends the canonical text, as expr_format does. */
void measure_format(const struct measure *m, struct buf *out);
/* As expr_format_full. */
void measure_format_full(const struct measure *m, struct buf *out);

/* Are both written alike, with computed traits written out? Either may be NULL. */
bool measure_equal(const struct measure *a, const struct measure *b);
/* The same without the ends of a PERIOD_OWN. */
bool measure_events_equal(const struct measure_events *a, const struct measure_events *b);

/* The oldest rules under which a shard takes the parsed text. They leave out the forms that need a
 * schema of newer rules, such as consent() and joins. */
uint32_t expr_least_rules(const struct expr *e);
uint32_t measure_least_rules(const struct measure *m);

/* Can its value be a reserved number (base/birthday.h)? The parser puts solar() around such a
 * measure wherever dates are compared, ordered or added. */
bool measure_is_birthday(const struct measure *m);
/* `m`, or solar() of a birthday, in `arena`. NULL: no memory. */
const struct measure *measure_solar(const struct measure *m, struct arena *arena);

/* measure_parse that also takes `id(NAME)`, as MEASURE_IDS. Only that exact spelling, by which
 * clients know the field (watch_field_names_ids). */
enum error_code measure_parse_watched(struct bytes text, const struct expr_scope *scope,
                                      struct arena *arena, struct measure **out, struct error *err);

/* A walk over all terms and measures, parents first. Either callback may be NULL. One that returns
 * false ends the walk, which then returns false. It does not enter saved segments. */
struct measure_walk {
    bool (*term)(void *ctx, const struct expr *e);
    bool (*measure)(void *ctx, const struct measure *m);
    void *ctx;
    bool enters_computed;
};
bool expr_walk(const struct expr *e, const struct measure_walk *w);
bool measure_walk(const struct measure *m, const struct measure_walk *w);

/* Splits "a, f(b, c), case x: 1, else 2" at the commas between measures, without a schema. The
 * parts are trimmed, and borrow from `text`. Returns their number, which may exceed `max`. */
size_t measure_split(struct bytes text, struct bytes *out, size_t max);

#endif

/* A report as it is parsed: how members or their events are grouped, and what is computed for each
 * group. docs/reference/reports.md is the user guide. */
#ifndef SEGMENT_REPORT_H
#define SEGMENT_REPORT_H

#include <segment/measure.h>

enum {
    REPORT_KEYS_MAX = 4,
    REPORT_COLUMNS_MAX = 16,
    REPORT_TOTALS_MAX = 32,
    REPORT_BOUNDS_MAX = 100,
};

/* With any but the first, a member is in the group of each of its texts, or else in that of no
 * value. */
enum report_by {
    /* The shown value of `measure`, or the range that has it: `ranges(net, 0, 1000)` has those
     * below 0, from 0 on, and from 1000 on. */
    REPORT_BY_MEASURE,
    REPORT_BY_SET, /* the elements of `trait` */
    REPORT_BY_TAGS,
    REPORT_BY_CHANNELS,
    REPORT_BY_FIELD, /* each value v with `count(event where field = v, window) >= 1` */
};

struct report_key {
    struct bytes text; /* as it was written */
    enum report_by by;
    enum measure_type type;
    const struct measure *measure; /* NULL unless REPORT_BY_MEASURE */
    const int64_t *bounds;         /* rising, as value_shown gives them */
    size_t n_bounds;
    const struct schema_trait *trait;
    struct expr_field field;
    /* Only in a breakdown: `text` is exactly the name of a trait, or `level`. Members below the
     * first level then have no value. */
    bool is_name;
};

/* Totals leave out the members whose measure has no value. If none is left, MEMBERS and SUM are 0,
 * and the rest have no value. */
enum report_fold {
    TOTAL_MEMBERS, /* without a measure: all of the group */
    TOTAL_SUM,     /* of shown values, exactly */
    TOTAL_MIN,
    TOTAL_MAX,
    TOTAL_PERCENTILE, /* by nearest rank: the least value that so many percent do not exceed */
};

struct report_total {
    enum report_fold fold;
    const struct measure *measure;
    decimal_t percent; /* at most 100; 0 only for the least of events */
};

/* A formula of MEASURE_TOTAL, MEASURE_CONSTANT and the kinds of value_apply. So
 * `sum(order.amount) / count(order)` is the ratio of two totals, and not a total of ratios. */
struct report_column {
    struct bytes text; /* as it was written */
    struct bytes head; /* with its sums spelt out, if `text` would mislead; else empty */
    const struct measure *formula;
};

struct report {
    struct report_key keys[REPORT_KEYS_MAX];
    size_t n_keys;
    struct report_total totals[REPORT_TOTALS_MAX]; /* distinct; the first counts all members */
    size_t n_totals;
    struct report_column columns[REPORT_COLUMNS_MAX];
    size_t n_columns;
    /* Over events: their count, with the window and the conditions; else NULL. All keys are then
     * measures, in which MEASURE_OF_EVENT may stand. The first total counts people. Each other is a
     * SUM or PERCENTILE of the field of its MEASURE_EVENTS, or without a field the events' count.
     */
    const struct measure *of;
    bool shows_people; /* else a shard may stop counting them at REPORT_ANONYMOUS_MEMBERS */
    bool has_walk_ins; /* their events count too; they are no people, and have no measures */
};

/* The texts that choose a report's events. All are empty in a report of members. */
struct report_events {
    struct bytes of, during, where;
    bool has_walk_ins;
};

/* Both texts are lists with commas. An empty `by` makes one group; empty `measures` mean "count".
 * Memory and errors as with expr_parse; an error says which of the two texts it is about. */
enum error_code report_parse(struct bytes by, struct bytes measures, const struct expr_scope *scope,
                             struct arena *arena, struct report *out, struct error *err);
/* The same for a report that may be over events. */
enum error_code report_parse_of(const struct report_events *events, struct bytes by,
                                struct bytes measures, const struct expr_scope *scope,
                                struct arena *arena, struct report *out, struct error *err);
/* One key of a breakdown, which is a report of counts. The name of a trait needs no quotes, and
 * wins over a keyword. Memory and errors as with expr_parse. */
enum error_code report_parse_key(struct bytes text, const struct expr_scope *scope,
                                 struct arena *arena, struct report_key *out, struct error *err);
/* The first and the last day of a window such as `last_month`, which is about no event. The ends of
 * `ever` lie beyond all days. Errors as with expr_parse. */
enum error_code report_parse_days(struct bytes during, int32_t today, struct arena *arena,
                                  int64_t *first, int64_t *last, struct error *err);

#endif

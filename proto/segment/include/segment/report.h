/* A report as it is parsed: how members are grouped, and what is computed for each group.
 * docs/reference/reports.md is the user guide. */
#ifndef SEGMENT_REPORT_H
#define SEGMENT_REPORT_H

#include <segment/measure.h>

enum {
    REPORT_KEYS_MAX = 4,
    REPORT_COLUMNS_MAX = 16,
    REPORT_TOTALS_MAX = 32,
    REPORT_BOUNDS_MAX = 100,
};

/* Members are grouped by the shown value of a measure, or by the range that has it:
 * `ranges(net, 0, 1000)` has those below 0, from 0 on, and from 1000 on. */
struct report_key {
    struct bytes text; /* as it was written */
    const struct measure *measure;
    const int64_t *bounds; /* rising, as value_shown gives them */
    size_t n_bounds;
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
    decimal_t percent; /* above 0, at most 100 */
};

/* A formula of MEASURE_TOTAL, MEASURE_CONSTANT and the kinds of value_apply. So
 * `sum(order.amount) / count(order)` is the ratio of two totals, and not a total of ratios. */
struct report_column {
    struct bytes text; /* as it was written */
    const struct measure *formula;
};

struct report {
    struct report_key keys[REPORT_KEYS_MAX];
    size_t n_keys;
    struct report_total totals[REPORT_TOTALS_MAX]; /* distinct; the first counts all members */
    size_t n_totals;
    struct report_column columns[REPORT_COLUMNS_MAX];
    size_t n_columns;
};

/* Both texts are lists with commas. An empty `by` makes one group; empty `measures` mean "count".
 * Memory and errors as with expr_parse; an error says which of the two texts it is about. */
enum error_code report_parse(struct bytes by, struct bytes measures, const struct expr_scope *scope,
                             struct arena *arena, struct report *out, struct error *err);

#endif

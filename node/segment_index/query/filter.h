/* The conditions after a term's `where`, as a test of event rows.
 *
 * Making one costs the same however many combinations the event has. It looks up the values of each
 * row that it is asked about. Once that costs as much as a table of all combinations, it makes the
 * table. So it changes while it is used, by the one thread that runs its program. */
#ifndef SEGMENT_INDEX_FILTER_H
#define SEGMENT_INDEX_FILTER_H

#include "joined.h"
#include "metric.h"

#include <segment/expr.h>

struct filter_condition {
    uint32_t *values; /* numbers as in a tuple, sorted */
    size_t n_values;
    uint8_t place; /* of the field in a tuple */
    bool negate;
    const struct expr_where *where; /* in place of `values`, if it is not where_is_plain */
    struct joined joined;           /* of that */
};

/* For one of a row's two combinations. The row must pass both. */
struct filter_side {
    bool is_tested; /* a condition names one of its fields */
    uint32_t n_combos;
    uint32_t tests_left;   /* until the table is made; 0: that has been tried */
    const uint64_t *table; /* a bit for each combination, and at least 256; or NULL */
};

struct filter {
    const struct metric *metric;
    struct filter_condition *conditions;
    size_t n_conditions;
    struct arena *arena;
    struct filter_side sides[METRIC_SIDES];
};

/* It borrows `wheres`. It lives in `arena`, and so will its table. Conditions on numbers are left
 * out. ERR_NOMEM, or ERR_UNKNOWN_NAME for a field. */
enum error_code filter_new(const struct metric *x, struct table_versions tables,
                           const struct expr_where *wheres, size_t n, struct arena *arena,
                           struct filter **out);
/* Are both written alike? They may be of different copies of a schema. */
bool filter_wheres_equal(const struct expr_where *a, const struct expr_where *b);
bool filter_joins_equal(struct expr_join a, struct expr_join b);
/* Drops the table, because the combinations may have changed. The next one lives in `arena`. */
void filter_restart(struct filter *f, struct arena *arena);
/* Do both take the same rows? NULL takes all. */
bool filter_equal(const struct filter *a, const struct filter *b);
/* A hint: about so many rows will be tested. */
void filter_expect(struct filter *f, uint64_t rows);
bool filter_test(struct filter *f, enum metric_side side, uint32_t combo);

static inline bool filter_may_make_table(const struct filter *f)
{
    return f->sides[METRIC_OWN].tests_left > 0 || f->sides[METRIC_CARRIED].tests_left > 0;
}

#endif

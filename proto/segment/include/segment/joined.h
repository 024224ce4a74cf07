/* What the joins of a tree read, and their values for one key. Every evaluator gives the results of
 * this file. A NULL version has no rows. */
#ifndef SEGMENT_JOINED_H
#define SEGMENT_JOINED_H

#include <lookup/lookup.h>
#include <segment/report.h>
#include <segment/value.h>

/* Is called for each column that is read, maybe several times. A NULL column stands for which keys
 * have a row. False ends the walk, which then returns false. */
typedef bool join_visit(void *ctx, struct expr_join join);
/* They enter computed traits, but not saved segments. */
bool expr_joins(const struct expr *e, join_visit *visit, void *ctx);
bool measure_joins(const struct measure *m, join_visit *visit, void *ctx);
bool report_joins(const struct report *r, join_visit *visit, void *ctx);
bool report_key_joins(const struct report_key *key, join_visit *visit, void *ctx);
/* Only those of the term or measure itself, for a walk of the caller's own. */
bool expr_own_joins(const struct expr *e, join_visit *visit, void *ctx);
bool measure_own_joins(const struct measure *m, join_visit *visit, void *ctx);

bool expr_reads_tables(const struct expr *e);
bool measure_reads_tables(const struct measure *m);
bool report_reads_tables(const struct report *r);

/* The table whose keys the measure's values are, or NULL. */
const struct schema_table *measure_table(const struct measure *m);
/* The same for the labels of a report's key. */
const struct schema_table *report_key_table(const struct report_key *key);

/* AS_TEXT, AS_DECIMAL or AS_DATE. */
enum measure_type join_type(struct expr_join join);
/* Changes whenever the value of a key does (lookup_stamp). */
uint64_t join_stamp(const struct lookup *v, struct expr_join join);

/* A join in one version, from which it and its values borrow. */
struct join_reader {
    struct expr_join join;
    const struct lookup_table *table;
    const struct lookup_column *column;
};
struct join_reader join_open(const struct lookup *v, struct expr_join join);
/* `row` may be LOOKUP_NONE. */
struct measure_value join_row_value(const struct join_reader *r, uint32_t row);
struct measure_value join_value(const struct join_reader *r, struct bytes key);

/* Does a value pass the condition? It is the joined value if there is a join, and may be absent. */
bool where_passes(const struct expr_where *w, const struct measure_value *v);
/* The same for the text of the enum field, which is joined first if the condition says so. */
bool where_passes_text(const struct expr_where *w, const struct lookup *v, struct bytes text);
/* Are the condition's `values` all that must be looked up, as with `shop in (a, b)`? */
static inline bool where_is_plain(const struct expr_where *w)
{
    return !w->join.table && w->test == WHERE_IS;
}

#endif

/* A shard's share of reports, which also answer breakdowns, and of top lists. Both are queries as
 * in index.h, with its errors. Their scratch space and results lie in `arena`, which a thread
 * should keep from one query to the next; its limit gives ERR_TOO_LARGE. */
#ifndef SEGMENT_INDEX_REPORT_H
#define SEGMENT_INDEX_REPORT_H

#include <segment/report_cells.h>
#include <segment_index/index.h>

/* Answers one round for the query's members. Also ERR_TOO_LARGE beyond report_groups_max. */
enum error_code index_report(struct index *ix, const struct index_query *q, const struct report *r,
                             const struct report_round *round, struct arena *arena,
                             struct report_share *out, uint64_t *population, struct error *err);
/* The same for a report that has `of`. */
enum error_code index_report_events(struct index *ix, const struct index_query *q,
                                    const struct report *r, const struct report_round *round,
                                    struct arena *arena, struct report_share *out,
                                    uint64_t *population, struct error *err);

struct index_top_query {
    const struct measure *measure; /* no text */
    bool is_ascending;
    size_t limit; /* at least 1 */
    const struct index_field *fields;
    size_t n_fields;
};

/* The best come first; ties by rising One-ID. */
struct index_top {
    struct index_rows rows;
    int64_t *values; /* shown, of the first rows; the others have none */
    size_t n_values;
    struct index_count count;
};

enum error_code index_top(struct index *ix, const struct index_query *q,
                          const struct index_top_query *top, struct arena *arena,
                          struct index_top *out, struct error *err);

#endif

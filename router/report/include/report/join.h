/* Joins the shards' shares of a report into its table (docs/internals/reports.md). A core.
 *
 * The first round gets all totals. Further rounds narrow down percentiles, and must go to the
 * shards that have answered the first. After an error, it takes no more rounds or shares, unless
 * report_join_narrow succeeds. */
#ifndef REPORT_JOIN_H
#define REPORT_JOIN_H

#include <segment/report_cells.h>

/* A client's ReportQuery. */
struct report_query {
    struct bytes by, measures, sort;
    bool is_ascending;
    struct report_events events;
};

/* The texts live in `arena`. ERR_INVALID. */
enum error_code report_query_unpack(struct bytes in, struct arena *arena, struct report_query *out,
                                    struct error *err);

struct report_join;

/* Parses the query. It borrows the texts, and the scope's schema and computed traits. `limit` 0:
 * all rows. The errors of report_parse, and ERR_INVALID for the sort. */
enum error_code report_join_new(const struct report_query *q, uint32_t limit,
                                const struct expr_scope *scope, int32_t today,
                                struct report_join **out, struct error *err);
void report_join_free(struct report_join *j);
const struct report *report_join_report(const struct report_join *j);
bool report_join_has_percentiles(const struct report_join *j);
/* An estimate of the CPU time that its groups have taken so far. */
uint64_t report_join_cost_us(const struct report_join *j);

/* The next round's ReportRound, valid until the next call. Empty: the table is ready.
 * ERR_TOO_LARGE. */
enum error_code report_join_next_round(struct report_join *j, struct bytes *out, struct error *err);
/* One shard's ReportShare for that round. ERR_TOO_LARGE, ERR_MALFORMED. */
enum error_code report_join_take(struct report_join *j, struct bytes share, struct error *err);
/* For a first round that was too large, at a shard or here. If the report asks for best sellers, it
 * begins again in a way that needs more rounds. False: it cannot. */
bool report_join_narrow(struct report_join *j);
bool report_join_is_narrow(const struct report_join *j);

struct report_table {
    struct bytes packed; /* a ReportTable; it lives as long as the join */
    uint64_t members;    /* of the segment */
    uint32_t n_personal; /* rows that have members, but fewer than REPORT_ANONYMOUS_MEMBERS */
};
/* ERR_TOO_LARGE. */
enum error_code report_join_table(struct report_join *j, struct report_table *out,
                                  struct error *err);

#endif

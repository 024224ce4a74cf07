/* liboneid: reports and top lists (docs/reference/reports.md). oneid.h has the rules for calls and
 * results.
 *
 * As with counts, check oneid_result_is_partial. oneid_result_totals has the members that match. */
#ifndef ONEID_REPORT_H
#define ONEID_REPORT_H

#include <oneid/segments.h>

#ifdef __cplusplus
extern "C" {
#endif

/* A value is ONEID_NULL, a number, a text (also a date or a range), or in a top list ONEID_LIST. A
 * number also has its exact digits in `text`, such as "-12.5". A whole number beyond 64 bits is
 * ONEID_REAL. A condition is the integer 1 or 0. */
struct oneid_table {
    const char *const *names; /* of the columns */
    size_t n_columns;
    size_t n_keys; /* the first columns, which a report is grouped by */
    const struct oneid_row *const *rows;
    size_t n_rows;
    uint64_t n_all;   /* the groups or members before the limit; 0 beside rows: too many to count */
    bool has_one_ids; /* the rows are members */
};

/* Fields that are 0 have their defaults. */
struct oneid_report_query {
    size_t size;          /* sizeof(struct oneid_report_query) */
    uint32_t limit;       /* of rows; all */
    bool ascending;       /* by `sort`, or else by the first of `measures` */
    const char *by;       /* such as "city, ranges(net, 0, 1000)"; one group */
    const char *measures; /* such as "count, median(net)"; "count" */
    const char *sort;     /* a column as it is written, or its number from 1 */
    /* Groups these events of the members, such as "order" or "order.line"; the members. */
    const char *of;
    const char *during; /* with `of`: a window, such as "last_month"; all kept days */
    const char *where;  /* with `of`: a condition on the event's fields, such as "shop = a" */
    /* With `of` and the expression "true", the events of walk-ins count, unless the caller has a
     * scope. A key that reads the member then has the text "(walk-ins)" for them, whatever its
     * type. 1 refuses a report in which they would not count. */
    uint64_t walk_ins;
};

/* Groups the members of `expr` or their events, and computes the measures of each group. `query`
 * may be NULL. */
ONEID_CALL struct oneid_call *oneid_report(struct oneid_client *c, const char *expr,
                                           const struct oneid_report_query *query,
                                           uint32_t deadline_ms);

struct oneid_top_query {
    size_t size;    /* sizeof(struct oneid_top_query) */
    uint32_t limit; /* 0: 100; at most 10,000 */
    bool ascending;
    const char *sort; /* a number, a date or a condition */
    /* As in oneid_export, and they need its role. Without any, `sort` is the only column. */
    const char *const *fields;
    size_t n_fields;
};

/* Gets the members of `expr` that have the greatest values. Ties go by One-ID, and those without a
 * value come last. */
ONEID_CALL struct oneid_call *oneid_top(struct oneid_client *c, const char *expr,
                                        const struct oneid_top_query *query, uint32_t deadline_ms);

/* Gets the sizes of a saved segment at the end of the last `days` days (0: 30; at most 400). `name`
 * NULL: of all. The columns are segment, day, members (ONEID_NULL: unknown) and redefined. */
ONEID_CALL struct oneid_call *oneid_segment_sizes(struct oneid_client *c, const char *name,
                                                  uint32_t days, uint32_t deadline_ms);

/* Gets what happened on the last `days` days, with today (0: 30; at most 400). The columns are day,
 * channel (ONEID_NULL: all others), events, new_members, merges (ONEID_NULL: unknown or hidden) and
 * incomplete. */
ONEID_CALL struct oneid_call *oneid_activity(struct oneid_client *c, uint32_t days,
                                             uint32_t deadline_ms);

/* Of these four. */
ONEID_API const struct oneid_table *oneid_result_table(const struct oneid_result *r);
/* The heads to show over a report's columns. They say "sum(aov)" where the name "aov" would hide
 * that the members' ratios were added. NULL: show the names. */
ONEID_API const char *const *oneid_result_heads(const struct oneid_result *r);
/* The rows of a report that stand for one to four members, and so tell about single people. */
ONEID_API size_t oneid_result_small_groups(const struct oneid_result *r);
/* Of a report by a table's column: the different keys that are under no value because they have no
 * row. It stops counting at ONEID_KEYS_WITHOUT_ROW_MAX. */
#define ONEID_KEYS_WITHOUT_ROW_MAX 1000
ONEID_API size_t oneid_result_keys_without_row(const struct oneid_result *r);

#ifdef __cplusplus
}
#endif

#endif

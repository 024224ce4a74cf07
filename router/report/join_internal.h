/* Declarations shared by the files that join a report. */
#ifndef REPORT_JOIN_INTERNAL_H
#define REPORT_JOIN_INTERNAL_H

#include <report/join.h>
#include <segment/value.h>

/* A percentile of one group that is not known yet. Its cell has the range that it lies in. */
struct percentile {
    uint32_t group, total;
    uint64_t rank;   /* within that range, from 1 */
    uint32_t search; /* of this round */
};

/* What the shares of one round say about best sellers. */
struct best {
    bool *is_sent; /* by group: a shard has it */
    size_t n_shares;
    bool has_bound;    /* a shard has values that are no candidates */
    wide_t bound;      /* none of those has a greater total */
    struct bytes text; /* nor an equal total and a lesser text than this */
};

struct report_join {
    struct arena arena;   /* of the report, the labels' texts and the table */
    struct arena asking;  /* of one round */
    struct arena scratch; /* of one share */
    struct report report;
    const struct schema *schema;
    int32_t today;
    uint32_t limit;
    int sort; /* among the keys and then the columns; -1: the default order */
    bool is_ascending;

    /* The groups, in the order of their arrival. */
    struct report_label *labels;
    struct report_cell *cells;
    uint32_t n_groups, room;
    uint32_t *slots; /* a hash table of the groups, twice as large as `room` */
    uint32_t *rows;  /* the groups that may be shown; NULL in the first round */
    uint32_t n_rows;
    uint64_t n_taken;  /* groups, in all shares */
    uint64_t repeats;  /* of all shares */
    uint64_t members;  /* likewise */
    uint64_t *rowless; /* the distinct ones of all shares, sorted; up to REPORT_ROWLESS_MAX */
    uint32_t n_rowless;

    unsigned n_rounds; /* begun */
    struct report_round round;
    struct report_cell *buckets; /* of the round's searches */
    struct percentile *open;     /* by rising labels */
    size_t n_open;
    struct best best; /* while the round has `n_next` */
};

static inline struct report_label *labels_of(const struct report_join *j, uint32_t group)
{
    return &j->labels[group * j->report.n_keys];
}
static inline struct report_cell *cells_of(const struct report_join *j, uint32_t group)
{
    return &j->cells[group * j->report.n_totals];
}

/* --- join.c --- */
/* Adds the group if it is new. ERR_TOO_LARGE. */
enum error_code join_find_group(struct report_join *j, const struct report_label *labels,
                                uint64_t hash, uint32_t *out, struct error *err);

/* --- best.c; all errors are ERR_TOO_LARGE --- */
/* The total that chooses the best sellers. 0: the report does not ask for such. */
uint32_t best_total_of(const struct report_join *j);
/* Prepares the first round. */
enum error_code best_begin(struct report_join *j, struct error *err);
/* After the share's groups. */
enum error_code best_take(struct report_join *j, const struct report_share *share,
                          struct error *err);
/* Prepares the next round, or else clears `n_next` and leaves the table's `rows`. */
enum error_code best_end_round(struct report_join *j, struct error *err);

/* --- order.c --- */
/* Sets `sort`. ERR_INVALID. */
enum error_code order_find_column(struct report_join *j, struct bytes sort, struct error *err);
bool order_needs_percentiles(const struct report_join *j);
/* With one key: the report's column whose greatest values come first. Negative: there is none. */
int order_falling_column(const struct report_join *j);
/* These sort `rows`. The first also cuts them at the limit. False: no memory. */
bool order_for_table(struct report_join *j);
bool order_by_labels(struct report_join *j);

/* --- percentiles.c --- */
/* The searches of the first round. False: no memory. */
bool percentiles_begin(struct report_join *j);
/* After the first round: opens those of all rows. ERR_TOO_LARGE. */
enum error_code percentiles_open(struct report_join *j, struct error *err);
/* After a later round. */
void percentiles_narrow(struct report_join *j);
/* The searches for those that are open. False: no memory. */
bool percentiles_ask(struct report_join *j);

/* --- table.c --- */
/* A column of one group as it is shown: a number over 1 or DECIMAL_ONE. */
struct measure_value table_cell(const struct report_join *j, uint32_t group, size_t column);

#endif

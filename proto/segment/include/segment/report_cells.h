/* The parts of a report that shards compute and a router joins (docs/internals/reports.md). */
#ifndef SEGMENT_REPORT_CELLS_H
#define SEGMENT_REPORT_CELLS_H

#include <base/wide.h>
#include <segment/report.h>

enum {
    REPORT_GROUPS_MAX = 100000,
    REPORT_CELLS_MAX = 1000000, /* groups times their keys and totals */
    REPORT_SEARCHES_MAX = 20000,
    REPORT_BUCKETS_MIN = 16, /* of one search */
    REPORT_BUCKETS_MAX = 8192,
    REPORT_BYTES_MAX = 8 << 20,   /* of a shard's share, and of the answer */
    REPORT_ANONYMOUS_MEMBERS = 5, /* a smaller group tells about single people */
    REPORT_ROWLESS_MAX = 1000,    /* keys without a row that are counted */
    TOP_LIMIT_MAX = 10000,
};

/* One key of a group: a shown number, the number of a range from 0, or a text. */
struct report_label {
    bool is_absent;
    int64_t number;
    struct bytes text;
};
/* The `number` of an absent label whose key reads the member, in a group of walk-ins. */
enum { REPORT_OF_WALK_INS = 1 };

/* By the first label that differs; an absent one is the greatest. */
int report_labels_compare(const struct report_label *a, const struct report_label *b, size_t n);
uint64_t report_labels_hash(const struct report_label *labels, size_t n);

/* A total of one group, or a bucket. TOTAL_MEMBERS has only `members`, and TOTAL_SUM only `sum`. */
struct report_cell {
    uint64_t members;
    union {
        wide_t sum;
        struct {
            int64_t least, most;
        };
    };
};

static inline bool report_has_range(enum report_fold fold)
{
    return fold != TOTAL_MEMBERS && fold != TOTAL_SUM;
}
static inline struct report_cell report_cell_empty(enum report_fold fold)
{
    return report_has_range(fold) ? (struct report_cell){.least = INT64_MAX, .most = INT64_MIN}
                                  : (struct report_cell){.sum = 0};
}
void report_cell_merge(enum report_fold fold, struct report_cell *to,
                       const struct report_cell *from);

/* Is it over events, and its one key just a field of theirs? */
bool report_is_by_field(const struct report *r);
size_t report_groups_max(const struct report *r);
/* These set ERR_TOO_LARGE, and say what to do. */
enum error_code report_refuse_memory(struct error *err);
enum error_code report_refuse_groups(const struct report *r, struct error *err);
/* Sets out[t] to the first total that has the same measure as total t. */
void report_find_alike(const struct report *r, uint8_t out[REPORT_TOTALS_MAX]);

/* A question for a percentile: how do the values from `least` to `most` spread over buckets? */
struct report_search {
    uint32_t group; /* among the round's */
    uint32_t total;
    int64_t least, most;
};

/* A router's question to each shard. */
struct report_round {
    struct bytes by, measures;
    struct report_events events;
    bool wants_totals;
    struct report_label *labels; /* n_keys for each group, in rising order */
    size_t n_groups;
    struct report_search *searches; /* by rising group */
    size_t n_searches;
    uint32_t buckets; /* of each search */
    /* For best sellers. Without searches, the labels may have any order. */
    bool is_narrow;    /* only these labels, and the absent one, form groups */
    uint32_t n_next;   /* a shard names so many of its best other values */
    uint32_t deciding; /* the total by which they are best */
};

struct report_bucket {
    uint32_t number; /* search * buckets + its place in the search */
    struct report_cell cell;
};

/* A shard's answer. Two of its groups may have the same labels. */
struct report_share {
    struct report_label *labels; /* n_keys for each group */
    struct report_cell *totals;  /* n_totals for each group */
    size_t n_groups;
    uint64_t repeats;              /* the members of all groups, less the distinct ones */
    uint64_t members;              /* only over events: of the segment */
    struct report_bucket *buckets; /* those that have members */
    size_t n_buckets;
    uint64_t
        *rowless; /* a hash of each key that has no row in its table, up to REPORT_ROWLESS_MAX */
    size_t n_rowless;
    struct report_label *next; /* for the round's `n_next`; by falling total, then by their texts */
    size_t n_next;
    wide_t bound; /* the deciding total of the first of those */
};

/* The buckets of each of so many searches, at most REPORT_SEARCHES_MAX. */
uint32_t report_buckets_for(size_t n_searches);

#endif

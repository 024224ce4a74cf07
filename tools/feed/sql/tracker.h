/* A tracker keeps oneid in line with one query. Its work is cut into steps of a statement or a
 * page, so that the worker can take turns among all trackers. After an error, the same step is
 * tried again. All runs on the worker's thread. */
#ifndef FEED_SQL_TRACKER_H
#define FEED_SQL_TRACKER_H

#include "cluster_facts.h"
#include "comparison.h"
#include "cursor.h"
#include "report.h"
#include "runs.h"
#include "state.h"
#include "sync.h"

#include <base/logger.h>
#include <client/sent_rows.h>

/* The trackers of a feed share it. */
struct tracker_shared {
    const struct cluster_config *config;
    const struct cluster_feed *feed;
    struct log *log;
    struct oneid_client *client;
    struct cluster_facts facts;
    struct paging_database database;
    struct sync *sync;
    struct sql_totals *totals;
    struct sql_report report;
    struct letter_case spellings;
    /* Some progress must be stored before the next step that sends or marks a row. */
    bool must_store;
    /* These live for one step. */
    struct sql_answer answer;
    struct sql_answer loaded[2]; /* of tracker_load's pages, in turns */
    size_t n_loaded;
    uint32_t refund_queries[FEED_QUERIES_MAX + 1]; /* for struct sync_options */
    struct query_page page;
    struct arena arena;
};

struct tracker_quick {
    struct cursor cursor;
    struct tracker_batch batch;
    msec_t due_ms; /* monotonic */
    /* Hashes of some keys whose change a full pass has sent. `changed` may still name them. */
    uint64_t suspects[16];
    size_t n_suspects;
    bool must_judge; /* that pass has ended */
    size_t n_named;  /* the first keys of `batch`, which `changed` has given */
};

struct tracker_full {
    msec_t begun_ms;  /* monotonic */
    uint64_t rows;    /* that the database has given */
    uint64_t sent;    /* the report's count at its beginning */
    uint64_t settled; /* it ends at the latest when so many removal passes have */
    bool is_fresh;    /* it loads, and no key of its last page had an entry */
    size_t counted;   /* the keys of `batch` whose rows the file has seen */
    struct buf last_key;
    struct runs hashes;
    struct spill keys;
    struct sent_scan scan;
    struct arena arena;        /* of `briefs` */
    struct sent_brief *briefs; /* the rest of the scan's page */
    size_t n_briefs;
    struct buf missed;                  /* struct sent_name, of entries without a row */
    struct tracker_batch batch, resent; /* the rows of the second are sent in any case */
};

/* A removal pass goes through the entries that are unfinished or wait to be taken out. */
struct tracker_removal {
    struct sent_scan scan; /* its `flags` are 0 between passes */
    struct tracker_batch batch;
    msec_t due_ms; /* by the wall clock */
    uint64_t n_ended;
};

/* A merge pass finds the closed rows of people who were merged or parted. */
struct tracker_merges {
    struct tracker_batch batch;
    /* Texts with their NUL: the cursor after `batch`, and the one that the progress points to. */
    struct buf cursor, stored;
    msec_t due_ms;   /* monotonic */
    msec_t pause_ms; /* once `batch` is sent */
};

enum tracker_task {
    TASK_BIND,
    TASK_COUNT,
    TASK_REMOVAL,
    TASK_QUICK,
    TASK_MERGES,
    TASK_FULL,
    TRACKER_TASKS
};

struct tracker {
    struct tracker_shared *shared;
    size_t place; /* in the feed */
    struct query_file file;
    struct paging paging;
    struct sql_report_query *report;
    uint64_t bound_schema; /* the hash of the schema that `file` is bound to; 0: none */

    /* The rest is valid while this copy has the lease. */
    struct tracker_work {
        struct query_state state;
        Oneid__Feed__QueryProgress *progress; /* NULL in STAGE_NONE */
        struct sent_counts counts;
        uint64_t unlisted_erased; /* `counts.erased` when the refused keys were last tested */
        bool is_counted;          /* `counts` are up to date */
        msec_t counted_ms;        /* monotonic */
        msec_t dry_ms;            /* the end of the last dry pass, by the wall clock */
        size_t page_keys;         /* PAGING_KEYS, or fewer after an error */
        unsigned timeouts;        /* of single keys, in a row */
        uint64_t pass;            /* the full passes that have begun */
        bool has_read_all;        /* one of them has */
        struct comparison comparison;
        struct tracker_quick quick;
        struct tracker_full full;
        struct tracker_removal removal;
        struct tracker_merges merges;
        struct error troubles[TRACKER_TASKS];
        msec_t retry_ms[TRACKER_TASKS]; /* monotonic */
    } work;
};

/* --- tracker.c --- */

/* Describes the query, and binds its file to the schema. */
enum error_code tracker_bind(struct tracker *t, struct error *err);
void tracker_move(struct tracker *t, enum query_move move);
/* Has the brake let the present file pass? Until then the query sends nothing. */
bool tracker_is_judged(const struct tracker *t);
/* Asks for a full pass that begins after now. */
void tracker_want_pass(struct tracker *t);
/* The rows that oneid has, by the list's counts. */
uint64_t tracker_known(const struct sent_counts *counts);
/* Reads the batch's next keys, and brings oneid in line with them. It may do fewer or none, and
 * then the result has no rows. With `options` NULL, it only fills the shared page. */
enum error_code tracker_send(struct tracker *t, struct tracker_batch *b,
                             const struct sync_options *options, struct sync_result *result,
                             struct error *err);
/* The same by sync_load, for the `n` keys after the `*n_flying` ones of its last call. The result
 * is of those. After an error, all are still in the batch. */
enum error_code tracker_load(struct tracker *t, struct tracker_batch *b, size_t *n_flying, size_t n,
                             struct sync_result *result, struct error *err);
/* Adds the keys of these entries. With `removal`, only of those whose time has come. */
enum error_code tracker_add_entries(struct tracker *t, const struct sent_name *names, size_t n,
                                    struct tracker_batch *b, struct tracker_removal *removal,
                                    struct error *err);
/* Lists the row as refused. */
void tracker_refuse(struct tracker *t, struct bytes key, const char *reason);
/* Lists the row if it has `differs_in_case`, or an invalid identity. */
void tracker_check_identities(struct tracker *t, const struct query_row *row);
/* Frees and zeroes `work`. */
void tracker_rest(struct tracker *t);

/* --- the tasks: removal_pass.c, quick_pass.c, merge_pass.c and full_pass.c --- */

bool count_is_due(const struct tracker *t);
/* Lets the brake judge the last count, unless marks are missing. */
void count_judge(struct tracker *t);
/* Counts the entries, and lets the brake judge. */
enum error_code count_step(struct tracker *t, struct error *err);
bool removal_pass_is_due(const struct tracker *t);
enum error_code removal_pass_step(struct tracker *t, struct error *err);
bool quick_pass_is_due(const struct tracker *t);
enum error_code quick_pass_step(struct tracker *t, struct error *err);
/* Takes the rows that a full pass has found to differ. */
void quick_pass_suspect(struct tracker *t, const struct sync_result *result);
bool merge_pass_is_due(const struct tracker *t);
enum error_code merge_pass_step(struct tracker *t, struct error *err);
/* The spellings of the members' identities end with the process, and later queries need them. */
bool full_pass_owes_spellings(const struct tracker *t);
bool full_pass_is_due(const struct tracker *t);
enum error_code full_pass_step(struct tracker *t, struct error *err);
/* Has that minute of the day begun between these times? */
bool full_pass_has_had_minute(uint32_t minute, msec_t after_ms, msec_t now_ms);
/* The time between two full passes. */
msec_t full_pass_interval_ms(const struct tracker *t);
/* Zeroes it. */
void full_pass_close(struct tracker_full *p);

#endif

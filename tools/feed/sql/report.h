/* The state of a SQL feed as others see it: its bookmark "feed:NAME", and its metrics. The worker
 * fills the public members. Calls with a client block. One thread.
 *
 * Times are of the feed's wall clock. No text may have a password or a row's values. */
#ifndef FEED_SQL_REPORT_H
#define FEED_SQL_REPORT_H

#include "totals.h"

#include <oneid/segments.h>

enum { SQL_REPORT_LISTED = 10 }; /* refusals or differences of a query that keep their key */

enum sql_phase { SQL_PHASE_WAITS, SQL_PHASE_LOADS, SQL_PHASE_COMPARES, SQL_PHASE_FOLLOWS };

struct sql_report_query {
    const char *name;
    enum sql_phase phase;
    uint64_t rows;        /* in the list of sent rows */
    uint64_t done;        /* by the full pass under way */
    msec_t changed_ms;    /* when it last sent a change; 0: never */
    msec_t passed_ms;     /* the end of the last full pass; 0: none */
    msec_t interval_ms;   /* between two full passes */
    uint64_t braked;      /* rows that wait for an admin */
    uint64_t leaving;     /* missing rows that the brake lets go */
    msec_t leaves_ms;     /* when the first of them goes; past or 0: now */
    bool misses_changes;  /* full passes keep finding changes that `changed` does not name */
    struct error trouble; /* why it cannot go on or must wait; ERR_OK: nothing */
    uint64_t full_passes, quick_passes, sent, removed; /* by this process, for the metrics */

    /* sql_report_store sets it: an admin allows so many of the braked rows. It is 0 again once
     * `braked` was stored as 0. */
    uint64_t confirmed;
    /* Of the pass under way, and of the last one. Both lack `differences`. */
    Oneid__V1__FeedReadBack reading, read;
    struct sql_report_kept *kept; /* private */
};

struct sql_report {
    const char *feed;
    struct sql_report_query *queries; /* in the order of the cluster file */
    size_t n_queries;
    struct error trouble; /* of the whole feed, such as its connection; ERR_OK: none */
    uint32_t generation;  /* of the cluster, when this copy took the lease */
    bool is_working;      /* this copy has the lease */
    bool is_database_up, is_cluster_up;
    usec_t rested_us;                 /* after statements, by this process */
    struct sql_report_stored *stored; /* private */
};

/* Keeps the texts. */
void sql_report_init(struct sql_report *r, const char *feed, const char *const *queries, size_t n);
void sql_report_close(struct sql_report *r);

/* For a copy that has just taken the lease: takes `rows`, the times, `braked`, the refusals and the
 * totals from the bookmark. It drops the totals of an earlier generation. ERR_UNAVAILABLE. */
enum error_code sql_report_load(struct sql_report *r, struct oneid_client *c, struct error *err);
/* The copy with the lease calls it about each second, also during rests and troubles. It writes
 * only after a change or five seconds. With `has_ended`, `check` misses the feed at once.
 * ERR_UNAVAILABLE, which need stop nothing. */
enum error_code sql_report_store(struct sql_report *r, struct oneid_client *c, bool has_ended,
                                 struct error *err);
/* The parts of these two without I/O. `b` may be NULL. The value replaces what `out` has, and
 * always fits a bookmark. */
void sql_report_adopt(struct sql_report *r, const struct oneid_bookmark *b);
void sql_report_pack(const struct sql_report *r, msec_t now_ms, bool has_ended, struct buf *out);
void sql_report_metrics(const struct sql_report *r, struct buf *out);

/* `key` is the key's columns as a person would read them, such as "17" or "north, 17". */
void sql_report_refuse(struct sql_report *r, size_t query, uint64_t key_hash, struct bytes key,
                       const char *reason);
/* The same for a key as in struct query_row. */
void sql_report_refuse_row(struct sql_report *r, size_t query, struct bytes key,
                           const char *reason);
/* The row was sent or is gone, so it is not refused any more. It is cheap for any other row. */
void sql_report_accept(struct sql_report *r, size_t query, uint64_t key_hash);
/* The row's person is erased, so the row is neither refused nor a difference any more. */
void sql_report_forget(struct sql_report *r, size_t query, uint64_t key_hash);
/* The hash of the query's listed key `i`, which is refused or differs. False: it lists fewer.
 * Dropping a key moves later ones. */
bool sql_report_listed(const struct sql_report_query *q, size_t i, uint64_t *key_hash);
/* Around a full pass, which retries all refused rows. Its end forgets those that it has not
 * refused again. These also call sql_totals_begin, or sql_totals_end and the comparisons. */
void sql_report_begin_pass(struct sql_report *r, struct sql_totals *t, size_t query);
void sql_report_end_pass(struct sql_report *r, struct sql_totals *t, size_t query);
/* Counts a difference of the pass under way. `key` is as in struct query_row. */
void sql_report_differ(struct sql_report_query *q, struct bytes key, const char *reason);
/* Has the last pass listed that row as a difference? */
bool sql_report_has_differed(const struct sql_report_query *q, uint64_t key_hash);
/* After waiting rows were removed, so that their months need not wait for the next full pass. */
void sql_report_compare(struct sql_report *r, struct sql_totals *t);

/* Gives `confirmed` once. If the brake still holds afterwards, it needs a new confirmation. */
uint64_t sql_report_take_confirmation(struct sql_report_query *q);
/* For --confirm; `c` needs an admin's key. ERR_CONFLICT: the brake holds no rows of that query, or
 * another number, which the text names. ERR_DENIED, ERR_UNAVAILABLE. */
enum error_code sql_report_confirm(struct oneid_client *c, const char *feed, const char *query,
                                   uint64_t rows, struct error *err);

struct sql_shown_key {
    char text[80];
};
/* A row's key for a person to read. It is masked if it looks like a phone or an e-mail address. */
struct sql_shown_key sql_report_show_key(struct bytes key);

#endif

/* Brings oneid in line with some rows of a query, in four steps (docs/internals/sql-rows.md):
 *
 * 1. It reads their entries in the list of sent rows, and then the rows.
 * 2. It writes what it will send into the entries of the rows that differ.
 * 3. It sends that, many messages at once.
 * 4. It marks the entries as done.
 *
 * All calls block. One thread. After an error or a crash, give the same keys again. */
#ifndef FEED_SQL_SYNC_H
#define FEED_SQL_SYNC_H

#include "query.h"

#include <importer/feeder.h>
#include <oneid/consent.h>

/* Flags of an entry. */
enum {
    SYNC_FLAG_KEPT = 1 << 16, /* the database has lacked the row, and it stays by `keep_deleted` */
    SYNC_FLAG_ARCHIVED = 1 << 17, /* another row has its key now, so the entry has none */
    SYNC_FLAG_CONTESTED = 256,    /* another member has one of the row's identities */
    SYNC_FLAG_PARTIAL = 512,      /* release 0.6 has sent the row without an unreadable cell */
    SYNC_FLAG_SPARED = 1024,      /* the row is closed, but its person has an open one */
    SYNC_FLAG_CLOSED = 2048,   /* the row is closed or gone, so a merge may make it a spared one */
    SYNC_FLAG_FOLLOWS = 16384, /* its identities were judged; release 0.6 left some out */
    SYNC_FLAG_UNSENT = 4096    /* the row was never sent, and names its person only for an erase */
};

/* Must a full pass give this row to sync_page, although the database's hash is the entry's? */
static inline bool sync_is_due(uint32_t flags)
{
    return flags & (flags & SENT_FLAG(ERASED)
                        ? SENT_FLAG(UNFINISHED)
                        : SENT_FLAGS_OPEN | SENT_FLAG(GONE) | SYNC_FLAG_KEPT | SYNC_FLAG_CONTESTED |
                              SYNC_FLAG_PARTIAL | SYNC_FLAG_SPARED | SYNC_FLAG_CLOSED);
}

/* Likewise for the identities of a row that release 0.6 has sent. */
static inline bool sync_is_unjudged(const struct query_file *q, uint32_t flags)
{
    return q->is_of_members && !(flags & (SYNC_FLAG_FOLLOWS | SENT_FLAG(ERASED))) &&
           (!q->closes_deleted || flags & SYNC_FLAG_CLOSED);
}

/* Must a full pass give it the key of this entry, whose row the database lacks? */
static inline bool sync_is_missed(uint32_t flags)
{
    return !(flags & SENT_FLAG(ERASED)) &&
           (!(flags & SENT_FLAG(GONE)) || flags & (SENT_FLAG(UNFINISHED) | SYNC_FLAG_SPARED));
}

/* A row that must wait gets the flag MISSING in its entry, until it is dealt with or is back. */
struct sync_options {
    bool may_remove;           /* a known row that the database lacks, */
    msec_t missing_before_ms;  /* if it has lacked it since then; by the wall clock */
    bool may_close;            /* a known row that closes, loses all lines, or is left out now */
    bool is_dry;               /* it only sets and clears that flag, and tells what it would do */
    bool is_preview;           /* the same, but it writes nothing */
    bool resends;              /* also the rows that have not changed; no points are booked twice */
    bool is_backfill;          /* the first full pass after a new or changed file */
    bool is_first;             /* the file is new, so a change of a sent row is news */
    msec_t backfill_before_ms; /* the query's first start */
    const uint32_t *refund_queries; /* the numbers of the feed's, and then 0; may be NULL */
};

enum sync_outcome {
    SYNC_SAME,    /* also if neither side has the row */
    SYNC_SENT,    /* also a row that the mapping leaves out */
    SYNC_REFUSED, /* also if only a part is, except in a preview */
    SYNC_MISSING, /* it waits for `may_remove`, or for its time */
    SYNC_HELD,    /* it waits for `may_close` */
    SYNC_KEPT,    /* the database lacks it, and the query has `keep_deleted` */
    SYNC_REMOVED,
    SYNC_ERASED,
    SYNC_RACED /* its entry has changed meanwhile; give its key again */
};

struct sync_row {
    struct bytes key;
    struct sent_name name;
    enum sync_outcome outcome;
    bool is_new;              /* it had no entry */
    bool has_changed;         /* in the database, since its entry was written */
    bool is_loss;             /* it has needed `may_remove` or `may_close` */
    bool begins_wait;         /* its entry gets the flag MISSING; also set if the call then fails */
    bool is_too_old;          /* the row no longer counts, but its order is retired, and stays */
    bool moves_refunds;       /* it has left entries unfinished, also of `refund_queries` */
    struct sent_name archive; /* of the entry that keeps the key's former row; zero: none */
    const Oneid__V1__FeedFigure *archived; /* of that row; may be NULL */
    const char *reason;                    /* with SYNC_REFUSED; it has no value of the row */
    const struct query_row *row;           /* NULL: the database lacks it */
    const Oneid__V1__FeedFigure *sent;     /* of the version that oneid had before; may be NULL */
};

/* It lives until the next call on its sync. */
struct sync_result {
    const struct sync_row *rows; /* one for each different key, in the order of their names */
    size_t n_rows;
    size_t n_strays; /* rows of the answer with other keys, such as 'A' for 'a'. They are ignored */
};

/* Gives the query's answer for these keys. The answer must live as long as the result. */
typedef enum error_code (*sync_read_cb)(void *ctx, const struct bytes *keys, size_t n,
                                        const struct sql_answer **answer, struct error *err);

/* A query, as the procedure needs it. */
struct sync_query {
    struct query_file *file; /* bound */
    uint32_t number;         /* in the list; 0, only in a preview: it has no entries */
    sync_read_cb read;
    void *ctx;
    /* A row of any query has got its identities, because the page's rows gave them up. */
    void (*on_linked)(void *ctx, uint32_t query, struct sent_name name);
    /* As paging_read_unfiltered. */
    enum error_code (*read_unfiltered)(void *ctx, const struct bytes *keys, size_t n,
                                       struct sql_answer *answer, struct error *err);
};

struct sync;
/* Keeps `client`, and polls it while it sends. The client has WINDOW_MOST + 1 places. It may be
 * NULL if all calls are previews, and their query's number is 0. */
struct sync *sync_open(struct oneid_client *client);
/* Accepts NULL. */
void sync_close(struct sync *s);

/* Keys are as in struct query_row, and may repeat. An error of `read` comes back unchanged, and
 * nothing new is sent. Other errors are those of query_page_fill and of the cluster. */
enum error_code sync_page(struct sync *s, const struct sync_query *q, const struct bytes *keys,
                          size_t n, const struct sync_options *options, struct sync_result *out,
                          struct error *err);
/* As sync_page, for keys that probably have no entry. The rows of those that have one are
 * SYNC_RACED. It returns while the page's messages are in flight, so that the cluster works while
 * the next call reads. `out` is the result of the page before, whose answer must still live.
 * Call it with no keys before any other call, unless it has failed. After an error, give both pages
 * to sync_page. ERR_CONFLICT: the answer has rows with other keys. */
enum error_code sync_load(struct sync *s, const struct sync_query *q, const struct bytes *keys,
                          size_t n, const struct sync_options *options, struct sync_result *out,
                          struct error *err);
/* Marks the entry of a row that cannot be fetched as refused. Its last version stays. */
enum error_code sync_refuse(struct sync *s, uint32_t query, struct bytes key, struct error *err);
/* Takes back the records and points of these entries, without a file or a database. It closes no
 * member. */
enum error_code sync_remove(struct sync *s, uint32_t query, const struct schema *schema,
                            const struct sent_name *names, size_t n, struct sync_result *out,
                            struct error *err);

/* Gives `e` the yeses that lift its source's noes for a missing row. `all` may be NULL. */
void sync_lift_missing(const struct schema *s, const struct oneid_consents *all,
                       struct arena *arena, struct oneid_event *e);

#endif

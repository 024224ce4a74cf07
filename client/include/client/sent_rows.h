/* The calls on the list of sent rows (docs/internals/sent-rows.md). Only our own programs link
 * them: liboneid does not export them.
 *
 * All calls block, so the client must be one for oneid_wait. Each request has the client's default
 * deadline. The calls need a feed's or an admin's key (ERR_DENIED).
 * Any call may be repeated after an error, although a part of it may have been applied. Answers
 * live in `arena`. `err` must not be NULL. */
#ifndef CLIENT_SENT_ROWS_H
#define CLIENT_SENT_ROWS_H

#include <base/error.h>
#include <oneid/people.h>
#include <proto/sent_row.h>

/* --- queries --- */

/* The queries of all feeds. */
enum error_code sent_rows_list_queries(struct oneid_client *c, struct arena *arena,
                                       const Oneid__V1__SentQueries **out, struct error *err);
/* Gives the number of a query, and adds the query if it is new. Numbers are not 0. A query keeps
 * its number when it is renamed, and gets another one once it has been forgotten. */
enum error_code sent_rows_open_query(struct oneid_client *c, const char *feed, const char *name,
                                     uint32_t *query, struct error *err);
/* ERR_INVALID: another query has that name, or none has this number. */
enum error_code sent_rows_rename_query(struct oneid_client *c, uint32_t query, const char *feed,
                                       const char *name, struct error *err);
/* Deletes all its entries, and then the query. That takes a request for each 1,024 entries. */
enum error_code sent_rows_forget_query(struct oneid_client *c, uint32_t query, struct error *err);

/* Entries in all, and those with each flag. */
struct sent_counts {
    uint64_t all, unfinished, refused, missing, erased, gone;
};
/* Takes one small request for each shard. While a split ends, some entries count twice. */
enum error_code sent_rows_count(struct oneid_client *c, uint32_t query, struct sent_counts *out,
                                struct error *err);

/* --- entries --- */

/* Fills `out[0..n)`, for any `n`. An absent entry is an empty one, whose revision is 0. `own` and
 * `former` may be NULL. */
enum error_code sent_rows_read(struct oneid_client *c, uint32_t query,
                               const struct sent_name *names, size_t n, struct arena *arena,
                               Oneid__V1__SentRow **out, struct error *err);

struct sent_write {
    struct sent_name name;
    /* WRITE with the flag UNFINISHED announces messages, and FINISH marks them as done; so does
     * an AMEND without the flag. WRITE or AMEND with the flag ERASED says that a barrier has
     * refused the row: the shard then drops the key and `own->content`, and scrubs its log. */
    Oneid__V1__SentAction action;
    /* The whole new entry, with the revision that was read; FINISH and DELETE use only that. Unless
     * the outcome is CONFLICT, the call sets `revision` to the entry's new one. */
    Oneid__V1__SentRow *row;
    Oneid__V1__SentOutcome outcome; /* set by the call. Send the row only if it is TAKEN */
};
/* Takes any `n`. Each name may stand once. ERR_TOO_LARGE: an entry is beyond SENT_ROW_BYTES_MAX,
 * and nothing is written. */
enum error_code sent_rows_write(struct oneid_client *c, uint32_t query, struct sent_write *writes,
                                size_t n, struct error *err);

/* --- scans --- */

/* A scan gives a query's entries in the order of sent_name_compare, also while shards split. It
 * gives each entry once that exists throughout. It holds nothing in the cluster. */
struct sent_scan {
    uint32_t query;
    uint32_t flags;        /* 0: all entries. Or some of SENT_FLAGS_OPEN: those with any of them */
    uint64_t person;       /* if not 0: only those with data of this person, in either part */
    uint32_t limit;        /* of a page; 0: SENT_PAGE_MAX */
    struct sent_name next; /* zero at the start */
    bool is_done;
};

struct sent_brief {
    struct sent_name name;
    uint64_t hash, revision;
    uint32_t flags;
};
/* The next page. It is empty only if the scan is done. An error leaves the scan able to go on. */
enum error_code sent_rows_scan(struct oneid_client *c, struct sent_scan *scan, struct arena *arena,
                               struct sent_brief **out, size_t *n, struct error *err);

/* --- identities --- */

/* Like oneid_make_change for a free that `shown` has previewed, but the identity may return. */
struct oneid_call *sent_rows_hand_over(struct oneid_client *c, const struct oneid_identity *id,
                                       const struct oneid_preview *shown);

#endif

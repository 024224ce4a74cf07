/* The difference between a row and what it has put into oneid (docs/internals/sql-rows.md). Pure.
 * All results live in the arena, and may borrow from the base.
 *
 * Invariants of a difference:
 * - Each record of the base is among the new records or the removals.
 * - For each counter, the base's points and the new bookings add up to the new points.
 * - A row never uses a booking's number twice. */
#ifndef FEED_SQL_DIFFERENCE_H
#define FEED_SQL_DIFFERENCE_H

#include "query.h"

#include <importer/parcel.h>
#include <oneid/v1/sql_rows.pb-c.h>

typedef Oneid__V1__SqlSent sql_sent;
typedef Oneid__V1__SqlRecord sql_record;
typedef Oneid__V1__SqlPoints sql_points;

/* A row's entry in the list. */
struct difference_base {
    sql_sent *sent;  /* NULL: the row has put nothing into oneid */
    uint64_t person; /* the digest of its identity */
    uint64_t revision;
    bool is_unsure;     /* the cells of its last change must be sent again */
    bool is_repeated;   /* and the row has not changed since */
    bool is_unfinished; /* its own message may never have arrived */
};

struct difference {
    sql_sent *own, *former; /* the entry's new parts; each may be NULL */
    uint64_t person, former_person;
    bool sends_row;     /* it has a message of its own, beside removals and bookings */
    bool is_loss;       /* the brake must allow it */
    bool is_absent;     /* the row no longer counts, and `own` is only a marker */
    const char *reason; /* why a part of the row is refused; NULL: none is */
};

struct difference_history {
    bool is_loading;  /* the first full pass after a new or changed file */
    msec_t before_ms; /* the query's first start */
};

/* Of a row that counts, right after query_row_read has given `e`. False: it is refused, and `d` has
 * only the reason. */
bool difference_of_row(struct difference *d, const struct difference_base *base,
                       const struct query_file *q, const struct csv_event *e,
                       struct difference_history history, struct arena *arena);

enum difference_absence {
    DIFFERENCE_TAKES_BACK, /* only its records and points */
    DIFFERENCE_CLEARS,     /* also its traits */
    DIFFERENCE_CLOSES      /* its records and points, and it closes its member */
};
/* Of a row that the database lacks, or that the mapping leaves out. */
void difference_of_absence(struct difference *d, const struct difference_base *base,
                           enum difference_absence how, struct arena *arena);
/* Of a closed row whose other cells are of no use, as after the shop has blanked its identities.
 * `noes` has its opt-outs, and may be NULL. */
void difference_of_closing(struct difference *d, const struct difference_base *base,
                           const struct oneid_event *noes, struct arena *arena);
/* Lists a cell among the last changes, so that it is tried again. */
void difference_repeat_cell(sql_sent *sent, uint32_t name, struct arena *arena);

/* The cluster has refused the row's own message, after its removals. `d->own` then describes the
 * version that stays. */
void difference_keep_last(struct difference *d, const struct difference_base *base,
                          struct arena *arena);
/* The cluster has refused this booking of `sent`. */
void difference_drop_booking(sql_sent *sent, sql_points *booking);

/* Does a later row with the same key need `sent`, although this one is gone? */
bool difference_needs_marker(const sql_sent *sent);
bool difference_has_record(const sql_sent *sent, const sql_record *record);
bool difference_is_closed(const sql_sent *sent);
/* Its strongest identity is a receipt. */
bool difference_is_walk_in(const struct schema *s, const sql_sent *sent);
/* An exchange is one too. */
bool difference_is_refund(const sql_record *r);
/* Each is an order or a refund. */
bool difference_is_of_one_order(const sql_record *a, const sql_record *b);

/* `d` takes the row for a correction of `base`. Is it another row instead? `was_missed`: a pass has
 * found its key missing in between. `is_edited`: the query's file has changed. */
bool difference_is_other_row(const struct difference *d, const struct difference_base *base,
                             const Oneid__V1__FeedFigure *figure, bool was_missed, bool is_edited);
/* Returns the base's content as an archived row, and leaves the base of the row with `figure`. */
sql_sent *difference_archive(struct difference_base *base, const Oneid__V1__FeedFigure *figure,
                             struct sent_name name, struct arena *arena);

/* --- cells (difference_cells.c) --- */

/* The cell that a closed member has. */
enum { DIFFERENCE_CELL_CLOSED = 1 };

struct difference_cell {
    uint32_t name;
    uint64_t hash;
};

/* Appends a struct difference_cell for each value that an event sets. */
void difference_list_cells(const struct query_file *q, const struct csv_event *e,
                           struct arena *arena, struct buf *cells);
/* Of all that an event without a key has, but its points and identities. Never 0. */
uint64_t difference_hash_event(const struct oneid_event *e);
/* The digest of an identity, and its normal form. 0: it is unusable. */
uint64_t difference_digest(const struct schema *s, const struct oneid_identity *id,
                           struct arena *arena, struct bytes *normal);
/* The name of the cell of an identity with this digest. */
uint32_t difference_identity_cell(uint64_t digest);
/* NULL: the row has no such cell. */
const uint64_t *difference_find_cell(const sql_sent *sent, uint32_t name);
/* Has the last change set or removed it? */
bool difference_has_changed(const sql_sent *sent, uint32_t name);
/* The cell of a consent that has only this statement. */
struct difference_cell difference_consent_cell(const struct oneid_consent *c);
/* Reduces a closed row's consents to the noes that `sent` lists as changed. It leaves out those of
 * the version `arrived`, which may be NULL. */
void difference_select_noes(const sql_sent *sent, const sql_sent *arrived, struct arena *arena,
                            struct oneid_event *e);
/* Adds a closing's no to each purpose. `is_absent`: the row is gone, and may return. */
void difference_withdraw_all(const struct schema *s, msec_t now_ms, bool is_absent,
                             struct arena *arena, struct oneid_event *e);
/* Reduces a row's event, or an empty one, to the cells that `sent` lists as changed. */
void difference_select_cells(const struct query_file *q, const sql_sent *sent, msec_t now_ms,
                             bool is_absent, struct arena *arena, struct oneid_event *e);

/* --- messages (difference_messages.c) --- */

/* The entry that has announced a message. */
struct difference_stamp {
    uint32_t query;
    struct sent_name name;
    uint64_t revision;
};

/* An event that names only the strongest identity, and brings no erased person back. */
struct oneid_event difference_event_for(const sql_sent *sent, struct arena *arena);
/* The row's own message. `e` is NULL unless the difference is from difference_of_row. */
void difference_make_row(const struct difference *d, const struct difference_base *base,
                         const struct query_file *q, const struct csv_event *e,
                         struct difference_stamp stamp, struct arena *arena, struct parcel *out);
/* `record` is an order or a refund among the removals of `sent`. */
void difference_make_removal(const sql_sent *sent, const sql_record *record, const struct schema *s,
                             struct difference_stamp stamp, struct arena *arena,
                             struct oneid_event *out);
void difference_make_booking(const sql_sent *sent, const sql_points *booking,
                             const struct schema *s, struct difference_stamp stamp,
                             struct arena *arena, struct oneid_event *out);
/* "sql-QUERY-NAME", and with a suffix "sql-QUERY-NAME-" and then the suffix and the number. */
struct oneid_str difference_message_id(struct difference_stamp stamp, const char *suffix,
                                       uint64_t number, struct arena *arena);

/* Both abort when memory is out. The first zeroes. */
void *difference_alloc(struct arena *arena, size_t n, size_t size);
char *difference_text(struct arena *arena, struct oneid_str text);

#endif

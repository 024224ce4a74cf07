/* Unwraps the messages of Canal and Debezium into rows of tables (docs/reference/envelopes.md).
 * No I/O. One owner, one thread.
 *
 * For each table: add it, give it its mapping, open csv_events on its head, and bind these. */
#ifndef FORMATS_ENVELOPE_H
#define FORMATS_ENVELOPE_H

#include <base/clock.h>
#include <formats/csv_event.h>

enum { ENVELOPE_MAX = 4 << 20 }; /* bytes of a message */
#define ENVELOPE_TOO_LONG "a message of more than 4 MiB; let the producer send fewer rows in one"

enum envelope_format { ENVELOPE_ROWS, ENVELOPE_CANAL, ENVELOPE_DEBEZIUM };

enum envelope_skip {
    ENVELOPE_SKIP_DDL,
    ENVELOPE_SKIP_TOMBSTONE,
    ENVELOPE_SKIP_CONTROL,  /* heartbeats, and the marks of transactions */
    ENVELOPE_SKIP_TABLE,    /* it has no mapping */
    ENVELOPE_SKIP_DELETE,   /* of a row that takes nothing back, or with `keep_deleted` */
    ENVELOPE_SKIP_UPDATE,   /* of an event without a key, which has counted */
    ENVELOPE_SKIP_ROLLBACK, /* of an XA transaction, whose rows have counted */
    ENVELOPE_SKIPS
};
/* For metrics and JSON: "ddl", "tombstone", ... */
const char *envelope_skip_name(enum envelope_skip skip);

enum envelope_op {
    ENVELOPE_PLAIN, /* of ENVELOPE_ROWS */
    ENVELOPE_SNAPSHOT,
    ENVELOPE_INSERT,
    ENVELOPE_UPDATE,
    ENVELOPE_DELETE,
    ENVELOPE_FORMER /* the old row of an update, if the new one does not replace its record */
};

/* The place of a change among those of its row. */
struct envelope_rank {
    msec_t time_ms;
    uint64_t seq;
};

/* Of an order that was read from its row hold (holding.h). */
struct envelope_held {
    uint64_t id, check; /* of the hold; `check` 0: the row is from none */
    struct envelope_rank rank;
    msec_t order_ms;  /* of the last change of the order's own row */
    bool lacks_lines; /* no item counts, whatever the mapping's constants make of the row */
    bool keeps_lines; /* the hold does not know the items */
    /* A packed RowHoldPuts that erases the number under the order's `row_id`; may be empty. */
    struct bytes number_eraser;
};

/* The origin of a row. */
struct envelope_change {
    struct envelope_held held;
    enum envelope_op op;
    size_t table;       /* by the order of envelope_add_table */
    size_t row;         /* within its message, from 0 */
    msec_t time_ms;     /* in the database; 0: the message has none */
    uint64_t hash;      /* of the message */
    bool has_counted;   /* the update of a row whose event and counters cannot change */
    bool frees_receipt; /* a former row whose member is another: it goes first, as a removal */
    bool is_of_account; /* a feed's row of a member, which closes her when it is deleted */
    bool is_of_address; /* its feed has her account too, so its phone may be a receiver's */
};

#define ENVELOPE_CLOSED "closed" /* the tag of a closed account */

/* The time that ranks a change. A snapshot's row may be older than its stamp, by as long as the
 * snapshot takes. */
static inline msec_t envelope_time(const struct envelope_change *c, msec_t fallback_ms)
{
    if (c->held.check)
        return c->held.rank.time_ms;
    msec_t ms = c->time_ms ? c->time_ms : fallback_ms;
    return c->op == ENVELOPE_SNAPSHOT && ms > MSEC_PER_DAY ? ms - MSEC_PER_DAY : ms;
}

/* Is the row to be read as a void? */
static inline bool envelope_is_gone(const struct csv_row *row)
{
    return row->change && row->change->op >= ENVELOPE_DELETE;
}

struct envelope;
struct envelope *envelope_open(enum envelope_format format);
/* Takes NULL. */
void envelope_close(struct envelope *v);

/* Copies `pattern`: "orders", "orders_*" or "shop.orders", as in the shell. The first that fits
 * counts. NULL: any table, but only one. */
void envelope_add_table(struct envelope *v, const char *pattern);
/* These four are about the table that was added last. This keeps `map`, and adds its columns to
 * the head. ERR_CONFIG: it does not suit changes. */
enum error_code envelope_take_map(struct envelope *v, const struct column_map *map,
                                  struct error *err);
struct csv_row envelope_head(const struct envelope *v);
/* Was a number without a schema taken for a DATETIME, in this column of the head? */
bool envelope_assumes_local(const struct envelope *v, size_t column);
/* Empty unless a message has named one column as its primary key. */
const char *envelope_primary_key(const struct envelope *v);
/* Of the current row: its table's pattern, or else its table's name. NULL: it has neither. */
const char *envelope_table_name(const struct envelope *v);
/* Keeps `events`. Rows then have their made cells, and there are voids. */
void envelope_bind(struct envelope *v, struct csv_events *events);
/* While it is on, the columns of all rows join the head. */
void envelope_explore(struct envelope *v, bool is_on);

/* Borrows `text` until the next call. `line` is that of its rows. */
void envelope_take(struct envelope *v, struct bytes text, uint64_t line);
/* The next row, with a further one for each further line. It lives until the next call. A refused
 * row has its `change` too. CSV_END: the message has no more. CSV_FAILED: out of memory, a second
 * table where one is allowed, money that a guess cannot read, or a message that must not be passed
 * until the mapping says what it means. */
enum csv_status envelope_next(struct envelope *v, struct csv_row *row, struct complaint *why);
/* Forgets the message, and the counts. */
void envelope_rewind(struct envelope *v);
/* By enum envelope_skip. */
const uint64_t *envelope_skipped(const struct envelope *v);

/* --- mappings with `hold`: envelope_next adds their rows to a batch (holding.h) --- */

struct holding_batch;
typedef struct envelope_rank (*envelope_rank_cb)(const void *ctx, const struct csv_row *row);
/* After envelope_bind. ERR_CONFIG. */
enum error_code envelope_bind_hold(struct envelope *v, envelope_rank_cb rank, const void *ctx,
                                   struct error *err);
/* Does the join with the items use this column of the head? */
bool envelope_joins_by(const struct envelope *v, size_t column);
struct holding *envelope_holding(struct envelope *v);
/* A feed sends the batches itself. The next message's orders come back with `tag` as their line. */
void envelope_tag(struct envelope *v, uint64_t tag);

/* Otherwise envelope_next also gives the whole orders. By default their holds are in memory. */
struct envelope_cluster {
    void *ctx;
    uint32_t (*import)(void *ctx); /* its id, or 0 */
    /* Returns after holding_answer. False: it has failed. */
    bool (*put)(void *ctx, struct holding_batch *b, struct bytes request);
};
void envelope_use_cluster(struct envelope *v, struct envelope_cluster cluster);
/* After CSV_END, if no further message is at hand. True: envelope_next has more to give. */
bool envelope_flush(struct envelope *v);

#endif

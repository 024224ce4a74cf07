/* The sender's side of row holds (docs/internals/row-holds.md): it collects changed rows into
 * batches of puts, and reads the answers as whole orders. No I/O. One owner, one thread. All
 * functions abort when memory runs out.
 *
 *   holding_add ... holding_seal ─> holding_request ─> holding_answer ─> holding_next ...
 *                                          ^───────── until it is empty ─────────┘
 */
#ifndef FORMATS_HOLDING_H
#define FORMATS_HOLDING_H

#include <formats/envelope.h>

#define HOLDING_MALFORMED "the cluster's answer for the held rows is malformed"

struct holding_batch;
struct holding_table;

enum { HOLDING_ORPHANS = 4096, HOLDING_ORPHAN_MS = 600000, HOLDING_EDITS = 1024 };

/* Holds that had items and no order when they last answered. Of two with one slot, the one that
 * is due first stays. Zero it to start. */
struct holding_orphans {
    /* Gives a line a name that outlasts its message. NULL: the line itself. */
    uint64_t (*place_of)(void *ctx, uint64_t line);
    void *ctx;
    msec_t now_ms;
    uint64_t overdue, overdue_place; /* see holding_ask_orphans; of the last one */
    struct holding_orphan {
        uint64_t id, check; /* `check` 0: the slot is free */
        uint64_t place;
        msec_t due_ms;
    } slots[HOLDING_ORPHANS];
};

/* Zero it to start. */
struct holding {
    struct holding_batch *open;      /* NULL: no row waits */
    uint64_t rows;                   /* ever added */
    uint64_t waits;                  /* orders that could not be given with all their items */
    uint64_t waiting_line;           /* of the last one */
    struct holding_orphans *orphans; /* the owner may lend it */
    bool has_forgotten;              /* a trial has begun anew */
    bool lacks_order; /* holding_next has just refused a refund whose order may yet come */
    /* With `keep_deleted`: the last insert or delete among the items of recent orders. */
    struct holding_edit {
        uint32_t items; /* a hash of their hold and their table */
        bool is_delete;
        msec_t time_ms;
    } edits[HOLDING_EDITS];
};

/* Can the mapping's `items` be held? ERR_CONFIG. */
enum error_code holding_check_items(const struct column_map *map, struct error *err);
/* The head of `events` has the order's columns and `items.NAME`, with those of `match` and of the
 * items' `key`. Keeps `events`. NULL: it lacks one. Free it with free(). */
struct holding_table *holding_bind(struct csv_events *events);

/* The change of one row, of either table. Its cells are in the places of the bound head. */
struct holding_change {
    bool is_item;
    uint64_t table;            /* a hash of its name; 0: any, as for an export */
    const struct csv_row *now; /* with its `change`; an order's has its made cells */
    const struct csv_row *old; /* of an update; may be NULL */
    struct envelope_rank rank;
    /* These come back in the rows of holding_next. */
    uint64_t line;
    struct bytes text;
};

/* Copies the change. Returns NULL, or why it is refused. */
const char *holding_add(struct holding *h, const struct holding_table *t,
                        const struct holding_change *c);
/* For a mapping with `refunds`. The row comes back with its order's number. Returns as above. */
const char *holding_add_refund(struct holding *h, const struct holding_table *t,
                               const struct holding_change *c);
/* Has this order of csv_join_next a number, and a value to match? */
bool holding_can_export(const struct holding_table *t, const struct csv_row *rows);
/* Adds its items, which end all older ones, and perhaps the order. Returns as holding_add. */
const char *holding_add_export(struct holding *h, const struct holding_table *t,
                               const struct csv_row *rows, struct envelope_rank rank,
                               bool with_order);
/* For an export without items: only notes the order's number under its `row_id`. `read` is the
 * event of these rows. Returns a `number_eraser` (envelope.h), which lives as long as the batch. */
struct bytes holding_add_number(struct holding *h, const struct holding_table *t,
                                const struct csv_row *rows, const struct oneid_event *read,
                                struct envelope_rank rank);
/* For a feed, whose orders may come through another process. The open batch reads the orphans
 * that are due again. Those that still lack their order count as `overdue`. */
void holding_ask_orphans(struct holding *h, msec_t now_ms);
/* Is the open batch worth a request of its own? */
bool holding_is_full(const struct holding *h);
/* Gives the open batch away; may be NULL. */
struct holding_batch *holding_seal(struct holding *h);
/* Takes NULL. */
void holding_batch_free(struct holding_batch *b);
uint64_t holding_first_line(const struct holding_batch *b);

/* A packed RowHoldPuts, which lives until the next call. Empty: the batch is done. `import` may be
 * 0. */
struct bytes holding_request(struct holding_batch *b, uint32_t import);
/* Copies the RowHoldAnswers. False: it is malformed. */
bool holding_answer(struct holding_batch *b, struct bytes answer);
/* The versions, voids and refusals of that answer, as envelope_next gives rows. */
enum csv_status holding_next(struct holding *h, struct holding_batch *b, struct csv_row *row,
                             struct complaint *why);

/* Holds in memory, for a preview. Beyond 256 MiB it begins anew. Zero it to start. */
struct holding_trial {
    struct holding_entry **buckets;
    size_t bytes;
    struct arena scratch;
};
/* Answers the batch's request as a cluster would. False: it has begun anew. */
bool holding_trial_put(struct holding_trial *t, struct holding_batch *b);
void holding_trial_close(struct holding_trial *t);

/* A file's reader waits for the answer to each batch. Zero it to start. */
struct holding_file {
    struct envelope_cluster cluster; /* without `put`, the trial answers */
    struct holding_trial trial;
    struct holding_batch *batch; /* whose orders are being given; may be NULL */
};

/* CSV_END: there is no batch, or it is done. */
enum csv_status holding_file_next(struct holding_file *f, struct holding *h, struct csv_row *row,
                                  struct complaint *why);
/* Frees all but the cluster. */
void holding_file_reset(struct holding_file *f, struct holding *h);

#endif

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

/* Zero it to start. */
struct holding {
    struct holding_batch *open; /* NULL: no row waits */
    uint64_t rows;              /* ever added */
    uint64_t waits;             /* orders that could not be given with all their items */
    uint64_t waiting_line;      /* of the last one */
};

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
/* Answers the batch's request as a cluster would. */
void holding_trial_put(struct holding_trial *t, struct holding_batch *b);
void holding_trial_close(struct holding_trial *t);

#endif

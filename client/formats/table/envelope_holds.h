/* The parts of an envelope's reader that only mappings with `hold` need. */
#ifndef FORMATS_ENVELOPE_HOLDS_H
#define FORMATS_ENVELOPE_HOLDS_H

#include "envelope_internal.h"

#include <formats/holding.h>

/* The head of the items' table. Its columns have the same places as in that of the orders. */
struct envelope_items {
    struct envelope_head head;
    struct column_map map; /* a shallow copy, whose `key` also names the columns of the join */
    struct arena arena;
};

/* Checks `hold` and `items`. ERR_CONFIG. */
enum error_code envelope_holds_check(enum envelope_format format, const struct column_map *map,
                                     struct error *err);
/* In place of envelope_head_map, for an empty head. Close `*out` in any case. ERR_CONFIG. */
enum error_code envelope_items_open(struct envelope_head *orders, const struct column_map *map,
                                    struct envelope_items **out, struct error *err);
/* Takes NULL. */
void envelope_items_close(struct envelope_items *items);

/* A file's reader waits for the answer to each batch. Zero it to start. */
struct envelope_file {
    struct envelope_cluster cluster; /* without `put`, the trial answers */
    struct holding_trial trial;
    struct holding_batch *batch; /* whose orders are being given; may be NULL */
};

/* CSV_END: there is no batch, or it is done. */
enum csv_status envelope_file_next(struct envelope_file *f, struct holding *h, struct csv_row *row,
                                   struct complaint *why);
/* Frees all but the cluster. */
void envelope_file_reset(struct envelope_file *f, struct holding *h);

#endif

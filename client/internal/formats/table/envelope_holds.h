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

#endif

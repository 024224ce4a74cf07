/* Brings an order's rows together: those of one unsorted table, or an order and its items from a
 * second table (docs/reference/items.md). No I/O; one owner, one thread.
 *
 * Pack all rows, the orders first, and sort them by their groups. Then, for each group, add its
 * rows in their first order, and call csv_join_next until CSV_END. */
#ifndef FORMATS_CSV_JOIN_H
#define FORMATS_CSV_JOIN_H

#include <formats/csv_event.h>

struct csv_join_count {
    uint64_t rows, line; /* `line`: the lowest */
};

/* Of the groups since csv_join_rewind. */
struct csv_join_counts {
    struct csv_join_count items, repeated, dropped, no_order; /* rows of the items */
    struct csv_join_count no_items, repeated_orders;          /* rows of the orders */
};

struct csv_join;
/* Keeps `map` and the cells of `head`. `items`: the second table's head; NULL: there is one table.
 * ERR_CONFIG: the mapping's `items` does not fit. Close `*out` in any case. */
enum error_code csv_join_open(const struct column_map *map, const struct csv_row *head,
                              const struct csv_row *items, struct csv_join **out,
                              struct error *err);
void csv_join_close(struct csv_join *j);
/* All columns of the orders, and then all of the items, as items.NAME. */
struct csv_row csv_join_head(const struct csv_join *j);
/* Keeps `events`, which are of that head. */
void csv_join_bind(struct csv_join *j, struct csv_events *events);
/* The number of a column of that head among the items', from 1. 0: it is of the orders. */
size_t csv_join_item_column(const struct csv_join *j, size_t column);
/* Does `match` or `key` name it? */
bool csv_join_uses(const struct csv_join *j, size_t column);
/* A csv_name_cb for the items' head, given the struct column_map. */
bool csv_join_is_mapped(const void *map, struct bytes name);

/* Appends a row of csv_next to `out`. `why`: its refusal, or NULL. False: out of memory. */
bool csv_join_pack(struct csv_join *j, bool is_item, struct csv_row row,
                   const struct complaint *why, struct buf *out, uint64_t *group);
/* Keeps `packed` until the group ends. */
void csv_join_add(struct csv_join *j, struct bytes packed);
/* With items it gives whole orders, as csv_events_next does. Without, it gives single rows. */
enum csv_status csv_join_next(struct csv_join *j, struct csv_row *row, struct complaint *why);
void csv_join_rewind(struct csv_join *j);
const struct csv_join_counts *csv_join_counts(const struct csv_join *j);
/* After csv_events_read has refused `rows`: if an item is the cause, adds its line. */
void csv_join_blame(struct csv_join *j, const struct csv_row *rows, struct complaint *why);

#endif

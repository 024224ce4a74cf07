/* For the preview of an undo: the records that stand before and after it, but differ. */
#ifndef PROFILES_UNDO_ORDERS_H
#define PROFILES_UNDO_ORDERS_H

#include "machine_internal.h"

/* Replaces `out` with a digest of each record that stands in the book, which may be 0. */
void undo_orders_list(struct machine *m, uint64_t book, struct buf *out);
/* How many records of the book does `before` list with another digest? */
uint64_t undo_orders_count_changed(struct machine *m, uint64_t book, const struct buf *before);

#endif

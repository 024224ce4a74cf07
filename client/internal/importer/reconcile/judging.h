/* The tests of a skipped column. orders_judge.c and lists_judge.c share them. */
#ifndef RECONCILE_JUDGING_H
#define RECONCILE_JUDGING_H

#include "reconcile_internal.h"

enum { CANDIDATES_MAX = 8 }; /* columns that a stop offers */

typedef bool (*column_cb)(const struct reconcile *r, const struct evidence *c);

/* The first skipped column that fits. NULL: none. */
const struct evidence *judging_find_skipped(const struct reconcile *r, column_cb fits);
bool judging_is_number(const struct reconcile *r, const struct evidence *c);
bool judging_is_time(const struct reconcile *r, const struct evidence *c);
bool judging_is_named_key(const struct reconcile *r, const struct evidence *c);
bool judging_is_key(const struct reconcile *r, const struct evidence *c);
bool judging_has_line_amounts(const struct reconcile *r, const struct schema_event *sale);

/* For a file without events. */
void judging_list(struct reconcile *r);

#endif

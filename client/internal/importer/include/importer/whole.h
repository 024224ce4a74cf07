/* The cluster keeps the parts of an order that a version leaves out. A database's row and a
 * correction have the whole truth about their columns, so their empty cells must remove. No I/O. */
#ifndef IMPORTER_WHOLE_H
#define IMPORTER_WHOLE_H

#include <cluster/column_map.h>
#include <oneid/oneid.h>

/* The `keeps` of a table's row. */
enum { WHOLE_KEEPS_ALL = ONEID_KEEPS_SPEND | ONEID_KEEPS_LINES | ONEID_KEEPS_OTHER_SPENDS };

/* Gives the record `e` a null for each such cell, and lets it change its order's shop and day.
 * `knows_lines`: it has all the lines that the mapping can give. The values live in `arena`. False:
 * out of memory. */
bool whole_state(const struct column_map *m, bool knows_lines, struct arena *arena,
                 struct oneid_event *e);
/* Likewise, for a row which says that its order has no refund. */
bool whole_end_refund(struct arena *arena, struct oneid_event *e);

#endif

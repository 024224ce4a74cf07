/* `top` of a field with few values, by a dense table of members and values. */
#ifndef SEGMENT_INDEX_FOLD_TOP_H
#define SEGMENT_INDEX_FOLD_TOP_H

#include "fold.h"

bool fold_top_pays(const struct fold *f, uint64_t members);
/* Fills `out` for the members of an exact scope, who have about `rows` rows. It marks those in
 * `doubtful` whose numbers do not fit the table; their values are undefined. */
void fold_top(struct fold *f, const struct scan_scope *scope, uint64_t rows, struct values *out,
              uint64_t *doubtful);

#endif

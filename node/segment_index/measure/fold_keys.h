/* The fold that needs no assumption: it gathers rows, and adds up each member's by their key, which
 * is a day, a number or a value. */
#ifndef SEGMENT_INDEX_FOLD_KEYS_H
#define SEGMENT_INDEX_FOLD_KEYS_H

#include "fold.h"

/* As fold_member. */
bool fold_keys_member(struct fold *f, const struct scan_scope *scope, int64_t *out);
/* Sets the positions in `members` of `out`, and leaves the others. */
void fold_keys_chunk(struct fold *f, const struct scan_scope *scope, const uint64_t *members,
                     struct values *out);

#endif

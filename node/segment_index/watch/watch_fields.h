/* A watch on fields keeps a 62-bit digest of each member's values, made of texts and not of their
 * codes.
 */
#ifndef SEGMENT_INDEX_WATCH_FIELDS_H
#define SEGMENT_INDEX_WATCH_FIELDS_H

#include "watch_compare.h"

/* Notes the members whose values have changed. Those that the entry has removed and added again
 * must have their bits back. */
void watch_fields_compare(struct comparison *k);
/* Notes the members whose identities have changed hands: a channel that knows a person by those
 * needs the values, even if they are the same. */
void watch_fields_note_causes(struct comparison *k);
/* `out` has room for the watch's fields. The member may be away. */
void watch_fields_read(const struct watch *w, struct formulas *f, uint32_t ordinal,
                       struct index_watch_value *out, uint64_t *rows_read);

#endif

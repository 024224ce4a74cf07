/* Encodes and decodes the watch parts of the saved index. Getters return false for invalid bytes;
 * the caller then discards the core. */
#ifndef SEGMENT_INDEX_WATCH_FILE_H
#define SEGMENT_INDEX_WATCH_FILE_H

#include "core.h"

void watch_file_put(struct buf *b, const struct core *c, uint32_t slot);
bool watch_file_get(struct core *c, struct reader *r);
/* `n` transitions, starting at index `from`. */
void watch_file_put_transitions(struct buf *b, uint32_t slot, const struct watch *w, uint32_t from,
                                uint32_t n);
bool watch_file_get_transitions(struct core *c, struct reader *r);

#endif

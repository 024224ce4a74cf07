/* The last-seen days of channels in the saved index (PART_RECENCY). */
#ifndef SEGMENT_INDEX_RECENCY_FILE_H
#define SEGMENT_INDEX_RECENCY_FILE_H

#include "core.h"

/* Appends one chunk of the channel with this number. Removed members are left out; if no other
 * member remains, nothing is written, not even the channel's name. */
void recency_file_put(struct buf *b, const struct core *c, uint32_t channel,
                      const struct recency_chunk *chunk);
/* Reads a whole part, after the dictionary of channels. False: it is damaged. */
bool recency_file_get(struct core *c, struct reader *r);

#endif

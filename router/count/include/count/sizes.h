/* The daily sizes of saved segments, as shard 0 stores them. */
#ifndef COUNT_SIZES_H
#define COUNT_SIZES_H

#include <segment/catalogue.h>

/* Appends the content of a SIZES_ADD for a count that was made with `c`; nothing if `c` has no such
 * segment. */
void sizes_pack(const struct catalogue *c, struct bytes name, int32_t day, uint64_t members,
                struct buf *out);

#endif

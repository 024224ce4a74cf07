/* The daily sizes of saved segments, as shard 0 stores them. */
#ifndef COUNT_SIZES_H
#define COUNT_SIZES_H

#include <proto/request.h>
#include <segment/catalogue.h>

/* Appends the content of a SIZES_ADD. `counted` is the whole answer to a REFRESH with `c`. A
 * segment that could not be counted is left out. */
void sizes_pack(const struct catalogue *c, const struct response *counted, int32_t day,
                struct buf *out);

#endif

/* Moves a metric's rows from RAM to the mapped index file, while the writer goes on.
 *
 * A save seals a chunk and takes a copy. Later rows go to new blocks. Once the file is durable, its
 * blocks replace the sealed and the mapped ones. */
#ifndef SEGMENT_INDEX_METRIC_SAVED_H
#define SEGMENT_INDEX_METRIC_SAVED_H

#include "metric.h"

/* The copy is counted in `m`, and shares the mapped rows. Close it with metric_chunk_close. */
struct metric_chunk metric_seal(struct mem *m, struct metric_chunk *c);
/* Appends the number of blocks and one block for each day, without the rows that are gone. */
void metric_chunk_put(struct buf *out, const struct metric_chunk *c);
/* Returns the number of blocks written: an empty one is left out. */
uint32_t metric_block_put(struct buf *out, const struct metric_block *b);
/* Reads a block's head and borrows its rows. False: they are cut off, or the widths are invalid. */
bool metric_block_get(struct reader *r, uint8_t n_sums, struct metric_block *out);
/* `saved` is what metric_chunk_put made of the copy, and any totals; it stays mapped. Does nothing
 * if the chunk is no longer sealed; it then has no mapped rows. */
void metric_adopt(struct mem *m, struct metric *x, uint32_t chunk, struct bytes saved);

#endif

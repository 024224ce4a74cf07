/* A metric's rows as files hold them, and their way from RAM to a row file.
 *
 * A save seals a chunk and takes a copy. Later rows go to new blocks. Once the file is durable, its
 * blocks replace the sealed and the mapped ones. */
#ifndef SEGMENT_INDEX_METRIC_SAVED_H
#define SEGMENT_INDEX_METRIC_SAVED_H

#include "metric.h"
#include "row_files.h"

/* The copy is counted in `m`, and shares the mapped rows. Close it with metric_chunk_close. */
struct metric_chunk metric_seal(struct mem *m, struct metric_chunk *c);
/* Appends the number of blocks and one block for each day, without the rows that are gone or
 * cancel out. */
void metric_chunk_put(struct buf *out, const struct metric_chunk *c, bool with_mapped);
/* Returns the number of blocks written: an empty one is left out. */
uint32_t metric_block_put(struct buf *out, const struct metric_block *b);
/* Reads a block's head and borrows its rows. False: they are cut off, or the widths are invalid. */
bool metric_block_get(struct reader *r, uint8_t n_sums, struct metric_block *out);
/* The file has what metric_chunk_put made of the copy, and any totals; it stays mapped. Does
 * nothing if the chunk is no longer sealed; it then has no mapped rows. */
void metric_adopt(struct mem *m, struct metric *x, uint32_t chunk, const struct row_file *file);
/* For a scrub: sets `is_stale` if the chunk's file, or one that is being written, has gone rows. */
void metric_note_stale(struct metric *x, uint32_t chunk);

/* Says where the chunk's mapped blocks and totals lie in its file, so a start need not read that.
 */
void metric_places_put(struct buf *out, const struct metric_chunk *c, struct bytes file);
/* Gives them to an empty chunk. False: they are invalid. */
bool metric_places_get(struct reader *r, struct mem *m, struct metric *x, uint32_t chunk,
                       const struct row_file *file);

#endif

/* A frame is one write to a segment: a header, a body, and zeros up to a whole block. So a commit
 * never touches a block that holds an earlier one. No I/O. */
#ifndef WAL_FRAME_H
#define WAL_FRAME_H

#include <base/bytes.h>

enum { FRAME_BLOCK = 4096, FRAME_HEADER = 24 };

static inline uint64_t frame_round_up(uint64_t bytes)
{
    return (bytes + FRAME_BLOCK - 1) / FRAME_BLOCK * FRAME_BLOCK;
}

/* Seeds both check sums. A frame is valid at one position of one log only, and a client cannot
 * forge one, because the salt never leaves the folder. */
uint64_t frame_key(uint64_t salt, uint64_t segment, uint64_t offset);
/* Empties `frame` and leaves room for the header; the caller appends the body. */
void frame_begin(struct buf *frame);
/* Fills in the header and pads. */
void frame_finish(struct buf *frame, uint64_t key);
/* Bytes of header and body; 0: these FRAME_HEADER bytes are not a valid header. */
uint64_t frame_length(const uint8_t *header, uint64_t key);
/* `frame` has the length that its header gives. */
bool frame_is_whole(struct bytes frame, uint64_t key);

#endif

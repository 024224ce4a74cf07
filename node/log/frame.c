#include "frame.h"

#include <base/hash.h>

enum { BODY_SUM_AT = 8, HEADER_SUM_AT = 16 };

uint64_t frame_key(uint64_t salt, uint64_t segment, uint64_t offset)
{
    return hash_u64(hash_u64(salt ^ segment) ^ offset);
}

static void put_zeros(struct buf *b, size_t n)
{
    memset(buf_reserve(b, n), 0, n);
    b->len += n;
}

static uint64_t body_sum(struct bytes frame, uint64_t key)
{
    return hash64_seed(bytes_of(frame.data + FRAME_HEADER, frame.len - FRAME_HEADER), key);
}

static uint64_t header_sum(const uint8_t *header, uint64_t key)
{
    return hash64_seed(bytes_of(header, HEADER_SUM_AT), key);
}

void frame_begin(struct buf *frame)
{
    buf_reset(frame);
    put_zeros(frame, FRAME_HEADER);
}

void frame_finish(struct buf *frame, uint64_t key)
{
    bytes_store_u64(frame->data, frame->len);
    bytes_store_u64(frame->data + BODY_SUM_AT, body_sum(buf_bytes(frame), key));
    bytes_store_u64(frame->data + HEADER_SUM_AT, header_sum(frame->data, key));
    put_zeros(frame, frame_round_up(frame->len) - frame->len);
}

uint64_t frame_length(const uint8_t *header, uint64_t key)
{
    uint64_t len = bytes_load_u64(header);
    if (len < FRAME_HEADER || bytes_load_u64(header + HEADER_SUM_AT) != header_sum(header, key))
        return 0;
    return len;
}

bool frame_is_whole(struct bytes frame, uint64_t key)
{
    return bytes_load_u64(frame.data + BODY_SUM_AT) == body_sum(frame, key);
}

#include <proto/batch_clock.h>

#include "codec.h"

static const uint64_t YEAR_10000_MS = UINT64_C(253402300800000);

void batch_clock_put(struct buf *body, msec_t clock_ms)
{
    if (clock_ms == 0)
        return;
    buf_put_u8(body, PB_TAG(BATCH_CLOCK_FIELD, PB_FIXED64));
    buf_put_u64(body, (uint64_t)clock_ms);
}

msec_t batch_clock_take(struct bytes *body)
{
    struct reader r = reader_of(*body);
    struct bytes item;
    while (!codec_is_at_clock(&r)) {
        if (!codec_next_item(&r, &item))
            return 0;
    }
    body->len -= reader_left(&r);
    (void)reader_u8(&r);
    uint64_t clock_ms = reader_u64(&r);
    return clock_ms < YEAR_10000_MS ? (msec_t)clock_ms : -1;
}

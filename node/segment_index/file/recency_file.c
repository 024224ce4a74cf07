#include "recency_file.h"

void recency_file_put(struct buf *b, const struct core *c, uint32_t channel,
                      const struct recency_chunk *chunk)
{
    const uint64_t *dead = c->ids.chunks[chunk->number].dead;
    struct buf pairs = {0};
    struct recency_pair p;
    for (uint32_t at = 0; recency_next(chunk, &at, &p);)
        if (!dead || !bit_get(dead, p.low))
            buf_put(&pairs, &p, sizeof p);
    if (pairs.len > 0) {
        buf_put_bytes(b, dict_text(&c->channels, channel));
        buf_put_u32(b, chunk->number);
        buf_put_bytes(b, buf_bytes(&pairs));
    }
    buf_free(&pairs);
}

static bool get_chunk(struct core *c, struct reader *r)
{
    uint32_t channel = dict_find(&c->channels, reader_bytes(r));
    uint32_t chunk = reader_u32(r);
    struct reader pairs = reader_of(reader_bytes(r));
    if (!r->ok || channel == DICT_NONE || chunk >= c->ids.n_chunks)
        return false;
    struct recency *seen = core_ensure_seen(c, channel);
    struct set_view members;
    set_view_chunk(&c->channels.values[channel].set, chunk, &members);
    while (reader_left(&pairs) > 0) {
        uint16_t low = reader_u16(&pairs), day = reader_u16(&pairs);
        if (!pairs.ok || day == 0 || !set_view_has(&members, low) ||
            !recency_put(&c->mem, seen, chunk << CHUNK_BITS | low, day))
            return false;
    }
    return true;
}

bool recency_file_get(struct core *c, struct reader *r)
{
    while (reader_left(r) > 0)
        if (!get_chunk(c, r))
            return false;
    return true;
}

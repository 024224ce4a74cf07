#include "pb.h"

#include <assert.h>

/* --- writing --- */

uint8_t *pb_grow(struct pb_writer *w, const uint8_t *p, size_t n)
{
    pb_finish(w, p);
    uint8_t *moved = buf_reserve(w->out, n);
    w->end = w->out->data + w->out->cap;
    return moved;
}

uint8_t *pb_close_long(struct pb_writer *w, uint8_t *p, size_t n, size_t room)
{
    size_t extra = pb_size_varint(n) - room;
    uint8_t *content = pb_reserve(w, p, extra) - n;
    memmove(content + extra, content, n);
    return bytes_store_varint(content - room, n) + n;
}

uint8_t *pb_put_packed(struct pb_writer *w, uint8_t *p, unsigned number, enum pb_packed kind,
                       const void *values, size_t n)
{
    const uint32_t *narrow = values;
    const uint64_t *wide = values;
    if (kind == PB_FIXED64S) {
        p = bytes_store_varint(pb_put_tag(w, p, PB_TAG(number, PB_BYTES), n * 8), n * 8);
        for (size_t i = 0; i < n; i++)
            bytes_store_u64(p + i * 8, wide[i]);
        return p + n * 8;
    }
    struct pb_nest nest;
    p = pb_open(w, p, number, n, &nest);
    for (size_t i = 0; i < n; i++)
        p = bytes_store_varint(pb_reserve(w, p, VARINT_MAX), kind == PB_U32S ? narrow[i] : wide[i]);
    return pb_close(w, p, nest);
}

/* --- reading --- */

struct pb_number pb_long_varint(struct pb_reader r)
{
    uint64_t n = 0;
    for (unsigned shift = 0; shift < 64 && r.p != r.end; shift += 7) {
        uint8_t c = *r.p++;
        n |= (uint64_t)(c & 0x7F) << shift;
        if (c < 0x80)
            return (struct pb_number){shift < 63 || c <= 1 ? r.p : NULL, n};
    }
    return (struct pb_number){0};
}

const uint8_t *pb_skip(struct pb_reader r, uint32_t tag)
{
    struct pb_reader content;
    uint64_t v;
    unsigned type = tag & 7;
    bool ok = type == PB_VARINT    ? pb_read_varint(&r, &v)
              : type == PB_FIXED64 ? pb_read_fixed(&r, 8, &v)
              : type == PB_FIXED32 ? pb_read_fixed(&r, 4, &v)
                                   : type == PB_BYTES && pb_read_nested(&r, &content);
    return ok && tag >> 3 != 0 ? r.p : NULL;
}

static size_t count_packed(struct pb_reader r, enum pb_packed kind)
{
    struct pb_reader content;
    size_t n = 0;
    if (!pb_read_nested(&r, &content))
        return 0;
    if (kind == PB_FIXED64S)
        return (size_t)(content.end - content.p) / 8;
    for (; content.p != content.end; content.p++)
        n += *content.p < 0x80;
    return n;
}

size_t pb_count_all(struct pb_reader r, uint32_t tag, const enum pb_packed *packed)
{
    uint32_t number = tag >> 3;
    size_t n = 0;
    do {
        if (tag >> 3 == number)
            n += packed && (tag & 7) == PB_BYTES ? count_packed(r, *packed) : 1;
        r.p = pb_skip(r, tag);
        if (r.p == r.end)
            return n;
    } while (r.p && pb_read_short(&r, &tag));
    return SIZE_MAX;
}

const uint8_t *pb_read_packed(struct pb_reader r, uint32_t tag, enum pb_packed kind, void *values,
                              size_t *n, size_t max)
{
    struct pb_reader in = {r.p, pb_skip(r, tag)};
    const uint8_t *end = in.end;
    if (!end || ((tag & 7) == PB_BYTES && !pb_read_nested(&r, &in)))
        return NULL;
    while (in.p != in.end) {
        uint64_t v;
        if (!(kind == PB_FIXED64S ? pb_read_fixed(&in, 8, &v) : pb_read_varint(&in, &v)))
            return NULL;
        if (*n == max) {
            assert(kind == PB_U64S);
            ((uint64_t *)values)[0] += v;
        } else if (kind == PB_U32S) {
            ((uint32_t *)values)[(*n)++] = (uint32_t)v;
        } else {
            ((uint64_t *)values)[(*n)++] = v;
        }
    }
    return end;
}

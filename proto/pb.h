/* The pieces of the protobuf wire format that codec.c is built from. Private to proto/. */
#ifndef PROTO_PB_H
#define PROTO_PB_H

#include <base/bytes.h>

/* The generated functions are too large for the compiler to inline these by itself. */
#ifdef __OPTIMIZE__
#define PB_INLINE static inline __attribute__((always_inline))
#else
#define PB_INLINE static inline
#endif

enum pb_type { PB_VARINT = 0, PB_FIXED64 = 1, PB_BYTES = 2, PB_FIXED32 = 5 };
#define PB_TAG(number, type) ((uint32_t)(number) << 3 | (uint32_t)(type))

enum {
    PB_NUMBER_MAX = 2047,         /* of the fields that we write: a tag has at most two bytes */
    PB_HEAD_MAX = 2 + VARINT_MAX, /* bytes of such a tag and a number or length */
    PB_LENGTH_MAX = 5             /* bytes of a length or tag that we read */
};

/* --- writing: each function takes the write position and returns the next one --- */

struct pb_writer {
    struct buf *out; /* its `len` is stale until pb_finish */
    uint8_t *end;    /* of its capacity */
};

PB_INLINE uint8_t *pb_start(struct pb_writer *w, struct buf *out)
{
    uint8_t *p = buf_reserve(out, PB_HEAD_MAX);
    *w = (struct pb_writer){out, out->data + out->cap};
    return p;
}
PB_INLINE void pb_finish(struct pb_writer *w, const uint8_t *p)
{
    w->out->len = (size_t)(p - w->out->data);
}
uint8_t *pb_grow(struct pb_writer *w, const uint8_t *p, size_t n);
PB_INLINE uint8_t *pb_reserve(struct pb_writer *w, uint8_t *p, size_t n)
{
    return __builtin_expect((size_t)(w->end - p) < n, 0) ? pb_grow(w, p, n) : p;
}

/* Also reserves room for a number, and for `extra` more bytes. */
PB_INLINE uint8_t *pb_put_tag(struct pb_writer *w, uint8_t *p, uint32_t tag, size_t extra)
{
    p = pb_reserve(w, p, PB_HEAD_MAX + extra);
    if (tag >= 0x80) {
        *p++ = (uint8_t)(tag | 0x80);
        tag >>= 7;
    }
    *p = (uint8_t)tag;
    return p + 1;
}
PB_INLINE uint8_t *pb_put_varint(struct pb_writer *w, uint8_t *p, unsigned number, uint64_t v)
{
    return bytes_store_varint(pb_put_tag(w, p, PB_TAG(number, PB_VARINT), 0), v);
}
PB_INLINE uint8_t *pb_put_fixed32(struct pb_writer *w, uint8_t *p, unsigned number, uint32_t v)
{
    p = pb_put_tag(w, p, PB_TAG(number, PB_FIXED32), 0);
    bytes_store_u32(p, v);
    return p + 4;
}
PB_INLINE uint8_t *pb_put_fixed64(struct pb_writer *w, uint8_t *p, unsigned number, uint64_t v)
{
    p = pb_put_tag(w, p, PB_TAG(number, PB_FIXED64), 0);
    bytes_store_u64(p, v);
    return p + 8;
}
PB_INLINE uint8_t *pb_put_bytes(struct pb_writer *w, uint8_t *p, unsigned number, struct bytes b)
{
    p = bytes_store_varint(pb_put_tag(w, p, PB_TAG(number, PB_BYTES), b.len), b.len);
    if (b.len)
        memcpy(p, b.data, b.len);
    return p + b.len;
}
PB_INLINE uint64_t pb_bits_of(double v)
{
    uint64_t bits;
    memcpy(&bits, &v, sizeof bits);
    return bits;
}

PB_INLINE size_t pb_size_varint(size_t v)
{
    size_t n = 1;
    for (; v >= 0x80; v >>= 7)
        n++;
    return n;
}

/* A nested message that is being written. */
struct pb_nest {
    size_t start; /* offset of the content */
    size_t room;  /* bytes in front of it for its length */
};
/* `at_least` must not exceed the content's size. A close value saves moving the content. */
PB_INLINE uint8_t *pb_open(struct pb_writer *w, uint8_t *p, unsigned number, size_t at_least,
                           struct pb_nest *nest)
{
    nest->room = pb_size_varint(at_least);
    p = pb_put_tag(w, p, PB_TAG(number, PB_BYTES), 0) + nest->room;
    nest->start = (size_t)(p - w->out->data);
    return p;
}
/* Moves the content, `n` bytes before `p`, to make room for a longer length. */
uint8_t *pb_close_long(struct pb_writer *w, uint8_t *p, size_t n, size_t room);
PB_INLINE uint8_t *pb_close(struct pb_writer *w, uint8_t *p, struct pb_nest nest)
{
    uint8_t *content = w->out->data + nest.start;
    size_t n = (size_t)(p - content);
    if (n >> 7 * nest.room)
        return pb_close_long(w, p, n, nest.room);
    (void)bytes_store_varint(content - nest.room, n);
    return p;
}

/* The element type of a packed field. */
enum pb_packed { PB_U32S, PB_U64S, PB_FIXED64S };
uint8_t *pb_put_packed(struct pb_writer *w, uint8_t *p, unsigned number, enum pb_packed kind,
                       const void *values, size_t n);

/* --- reading: false means malformed --- */

struct pb_reader {
    const uint8_t *p, *end;
};
PB_INLINE struct pb_reader pb_reader_of(struct bytes b)
{
    return (struct pb_reader){b.data, b.len ? b.data + b.len : b.data};
}

/* Out-of-line functions take and return values, so that a reader stays in registers. */
struct pb_number {
    const uint8_t *next; /* NULL: malformed */
    uint64_t value;
};
struct pb_number pb_long_varint(struct pb_reader r);

PB_INLINE bool pb_read_varint(struct pb_reader *r, uint64_t *v)
{
    if (__builtin_expect(r->p != r->end && *r->p < 0x80, 1)) {
        *v = *r->p++;
        return true;
    }
    struct pb_number n = pb_long_varint(*r);
    *v = n.value;
    r->p = n.next;
    return n.next != NULL;
}
/* A tag or a length. */
PB_INLINE bool pb_read_short(struct pb_reader *r, uint32_t *v)
{
    if (__builtin_expect(r->p != r->end && *r->p < 0x80, 1)) {
        *v = *r->p++;
        return true;
    }
    if (r->end - r->p >= 2 && r->p[1] < 0x80) {
        *v = (r->p[0] & 0x7FU) | (uint32_t)r->p[1] << 7;
        r->p += 2;
        return true;
    }
    struct pb_number n = pb_long_varint(*r);
    bool ok = n.next && n.next - r->p <= PB_LENGTH_MAX && n.value <= UINT32_MAX;
    *v = (uint32_t)n.value;
    r->p = n.next;
    return ok;
}
PB_INLINE bool pb_read_fixed(struct pb_reader *r, ptrdiff_t size, uint64_t *v)
{
    if (r->end - r->p < size)
        return false;
    *v = size == 4 ? bytes_load_u32(r->p) : bytes_load_u64(r->p);
    r->p += size;
    return true;
}
/* The content of a length-delimited field. */
PB_INLINE bool pb_read_nested(struct pb_reader *r, struct pb_reader *content)
{
    uint32_t n;
    if (!pb_read_short(r, &n) || n > (size_t)(r->end - r->p))
        return false;
    *content = (struct pb_reader){r->p, r->p + n};
    r->p += n;
    return true;
}
/* Borrows. Empty bytes have no data. */
PB_INLINE struct bytes pb_bytes_of(struct pb_reader r)
{
    return bytes_of(r.p != r.end ? r.p : NULL, (size_t)(r.end - r.p));
}

/* In the next three, `r` stands behind `tag`. */

/* Returns the end of the field. NULL: malformed. */
const uint8_t *pb_skip(struct pb_reader r, uint32_t tag);
/* Counts the elements of this field up to the end of the message. `packed` NULL: each occurrence
 * is one element. SIZE_MAX: malformed. */
size_t pb_count_all(struct pb_reader r, uint32_t tag, const enum pb_packed *packed);
/* Counts the length-delimited elements that follow each other with a one-byte tag. 0: malformed. */
PB_INLINE size_t pb_count_run(struct pb_reader r, uint32_t tag)
{
    struct pb_reader content;
    for (size_t n = 1; pb_read_nested(&r, &content); n++) {
        if (tag >= 0x80 || r.p == r.end || *r.p != tag)
            return n;
        r.p++;
    }
    return 0;
}
/* Appends one occurrence of a numeric field, packed or not, to `values`, which has room for `max`
 * elements. Only counts (PB_U64S) may have more: those are added to element 0, which means "other".
 * Returns the end of the field. NULL: malformed. */
const uint8_t *pb_read_packed(struct pb_reader r, uint32_t tag, enum pb_packed kind, void *values,
                              size_t *n, size_t max);

#endif

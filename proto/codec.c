/* Expands the field lists. Each kind of field has a PUT_ and a TAKE_ macro. */
#include "codec.h"

/* Macro arguments here are member names, and the functions are as long as their lists. */
/* NOLINTBEGIN(bugprone-macro-parentheses,readability-*) */

#define LENGTH_OF(array) (sizeof(array) / sizeof(array)[0])

/* --- encoding --- */

#define PUT_IF(condition, function, ...)                                                           \
    if (condition)                                                                                 \
        p = function(w, p, __VA_ARGS__);
#define PUT_U32(n, f, max) PUT_IF(m->f, pb_put_varint, n, (uint32_t)m->f)
#define PUT_U64(n, f, max) PUT_IF(m->f, pb_put_varint, n, (uint64_t)m->f)
#define PUT_I64 PUT_U64
#define PUT_BOOL PUT_U32
#define PUT_ENUM(n, f, max, tag) PUT_IF(m->f, pb_put_varint, n, (uint64_t)(int32_t)m->f)
#define PUT_CODE PUT_U32
#define PUT_S64(n, f, max) PUT_IF(m->f, pb_put_varint, n, zigzag_of(m->f))
#define PUT_S32 PUT_S64
#define PUT_FIXED32(n, f, max) PUT_IF(m->f, pb_put_fixed32, n, m->f)
#define PUT_FIXED64(n, f, max) PUT_IF(m->f, pb_put_fixed64, n, m->f)
/* Minus zero counts as zero. */
#define PUT_DOUBLE(n, f, max)                                                                      \
    PUT_IF(pb_bits_of(m->f) << 1 != 0, pb_put_fixed64, n, pb_bits_of(m->f))
#define PUT_BYTES(n, f, max) PUT_IF(m->f.len, pb_put_bytes, n, m->f)
#define PUT_U32S(n, f, max) PUT_IF(m->n_##f, pb_put_packed, n, PB_U32S, m->f, m->n_##f)
#define PUT_U64S(n, f, max) PUT_IF(m->n_##f, pb_put_packed, n, PB_U64S, m->f, m->n_##f)
#define PUT_FIXED64S(n, f, max) PUT_IF(m->n_##f, pb_put_packed, n, PB_FIXED64S, m->f, m->n_##f)
#define PUT_COUNTS(n, f, max) p = pb_put_packed(w, p, n, PB_U64S, m->f, LENGTH_OF(m->f));
#define PUT_STRINGS(n, f, max)                                                                     \
    for (size_t i = 0; i < m->n_##f; i++)                                                          \
        p = pb_put_bytes(w, p, n, m->f[i]);
#define PUT_MESSAGES(n, rows, count, message)                                                      \
    for (size_t i = 0; i < (count); i++) {                                                         \
        struct pb_nest nest;                                                                       \
        p = pb_open(w, p, n, 0, &nest);                                                            \
        p = pb_close(w, codec_put_##message(w, p, &(rows)[i]), nest);                              \
    }
#define PUT_LIST(n, f, max, message) PUT_MESSAGES(n, m->f, m->n_##f, message)
#define PUT_POINTER(n, f, max, message) PUT_MESSAGES(n, m->f, m->f ? 1U : 0U, message)
#define PUT_INLINE(n, f, max, message)                                                             \
    PUT_MESSAGES(n, &m->f, has_##message(&m->f) ? 1U : 0U, message)

/* An INLINE message is left out when it is empty. */
static bool has_crossings(const struct crossings *c)
{
    return c->begun || c->open || c->sum;
}

static bool has_shard_stats(const struct shard_stats *s)
{
    (void)s;
    return true; /* refused_by is always written */
}

#define PUT(number, kind, name, member, ...)                                                       \
    _Static_assert((number) <= PB_NUMBER_MAX, "the field number is too large");                    \
    PUT_##kind(number, member, __VA_ARGS__)
#define M(message, name)                                                                           \
    uint8_t *codec_put_##message(struct pb_writer *w, uint8_t *p, const struct message *m)         \
    {                                                                                              \
        FIELDS_##message(PUT) return p;                                                            \
    }
MESSAGE_LIST(M)
#undef M

/* --- decoding --- */

static bool fail_as(struct decoder *d, enum error_code code, const char *text)
{
    if (d->code == ERR_OK)
        d->code = d->is_batch ? error_set(d->err, code, "%s %zu: %s", d->what, d->index, text)
                              : error_set(d->err, code, "%s: %s", d->what, text);
    return false;
}

bool decoder_fail(struct decoder *d, const char *text)
{
    return fail_as(d, ERR_MALFORMED, text);
}

PB_INLINE void *allocate(struct decoder *d, size_t n, size_t size)
{
    size_t bytes;
    bool fits = !__builtin_mul_overflow(n, size, &bytes) && bytes <= SIZE_MAX / 2;
    void *p = fits ? arena_alloc(d->arena, bytes) : NULL;
    if (!p)
        (void)fail_as(d, ERR_TOO_LARGE, "decoding exceeds the memory limit");
    return p;
}

void *decoder_array(struct decoder *d, size_t n, size_t size)
{
    return allocate(d, n, size);
}

/* Senders write the elements of a list in one run. If a second run follows, the array moves once,
 * to one with room for all remaining elements; so time and memory stay linear in the input. */
static void *regrow(struct decoder *d, struct pb_reader r, uint32_t tag, const void *rows, size_t n,
                    size_t size)
{
    size_t more = pb_count_all(r, tag, NULL);
    void *moved = more == SIZE_MAX ? NULL : decoder_array(d, n + more, size);
    return moved ? memcpy(moved, rows, n * size) : NULL;
}

/* Room for all elements of a packed field, at its first occurrence. */
static void *numbers_array(struct decoder *d, struct pb_reader r, uint32_t tag, enum pb_packed kind)
{
    size_t n = pb_count_all(r, tag, &kind);
    return n == SIZE_MAX ? NULL : decoder_array(d, n ? n : 1, kind == PB_U32S ? 4 : 8);
}

PB_INLINE bool codec_take_bytes(struct decoder *d, struct pb_reader r, struct bytes *out)
{
    (void)d;
    *out = pb_bytes_of(r);
    return true;
}

PB_INLINE bool exceeds(uint64_t value, uint64_t max)
{
    return value > max;
}

PB_INLINE double double_of(uint64_t bits)
{
    double v;
    memcpy(&v, &bits, sizeof v);
    return v;
}

#define NEED(condition)                                                                            \
    if (!(condition))                                                                              \
        goto malformed;
#define BOUND(value, max, text)                                                                    \
    if (exceeds(value, max))                                                                       \
        return decoder_fail(d, text);
#define NEED_BIT(n) _Static_assert((n) < 64, "this kind of field needs a number below 64");

#define TAKE_NUMBER(n, type, read, f, value)                                                       \
    case PB_TAG(n, type):                                                                          \
        NEED(read)                                                                                 \
        m->f = (__typeof__(m->f))(value);
#define TAKE_VARINT(n, f, value) TAKE_NUMBER(n, PB_VARINT, pb_read_varint(&r, &v), f, value)
/* Kinds without a bound do not compile with one. */
#define UNBOUNDED(max) _Static_assert((max) == ANY, "this kind of field has no bound");
/* A 32-bit field loses the high bits of a wider number, as protobuf specifies. */
#define TAKE_U32(n, name, f, max)                                                                  \
    TAKE_VARINT(n, f, (uint32_t)v)                                                                 \
    _Static_assert(sizeof m->f >= 4 || (uint64_t)(max) >> 8 * (sizeof m->f % 4) == 0,              \
                   "the member is too narrow for its bound");                                      \
    BOUND((uint32_t)v, max, #name " is out of range")
#define TAKE_ENUM(n, name, f, max, tag) TAKE_U32(n, name, f, max)
#define TAKE_U64(n, name, f, max) TAKE_VARINT(n, f, v) UNBOUNDED(max)
#define TAKE_I64 TAKE_U64
#define TAKE_BOOL(n, name, f, max) TAKE_VARINT(n, f, v != 0) UNBOUNDED(max)
#define TAKE_CODE(n, name, f, max) TAKE_VARINT(n, f, error_from_wire((uint32_t)v)) UNBOUNDED(max)
#define TAKE_S32(n, name, f, max) TAKE_VARINT(n, f, zigzag_to((uint32_t)v)) UNBOUNDED(max)
#define TAKE_S64(n, name, f, max) TAKE_VARINT(n, f, zigzag_to(v)) UNBOUNDED(max)
#define TAKE_FIXED32(n, name, f, max)                                                              \
    TAKE_NUMBER(n, PB_FIXED32, pb_read_fixed(&r, 4, &v), f, v) UNBOUNDED(max)
#define TAKE_FIXED64(n, name, f, max)                                                              \
    TAKE_NUMBER(n, PB_FIXED64, pb_read_fixed(&r, 8, &v), f, v) UNBOUNDED(max)
#define TAKE_DOUBLE(n, name, f, max)                                                               \
    TAKE_NUMBER(n, PB_FIXED64, pb_read_fixed(&r, 8, &v), f, double_of(v)) UNBOUNDED(max)
#define TAKE_BYTES(n, name, f, max)                                                                \
    case PB_TAG(n, PB_BYTES):                                                                      \
        NEED(pb_read_nested(&r, &content))                                                         \
        m->f = pb_bytes_of(content);                                                               \
        BOUND(m->f.len, max, #name " is too long")

#define TAKE_LIST(n, name, f, max, message)                                                        \
    case PB_TAG(n, PB_BYTES): {                                                                    \
        NEED_BIT(n)                                                                                \
        size_t run = pb_count_run(r, PB_TAG(n, PB_BYTES));                                         \
        NEED(run)                                                                                  \
        if (m->n_##f == 0) {                                                                       \
            m->f = allocate(d, run, sizeof *m->f);                                                 \
        } else if (!(once & FIELD_BIT(n))) {                                                       \
            m->f = regrow(d, r, tag, m->f, m->n_##f, sizeof *m->f);                                \
            once |= FIELD_BIT(n);                                                                  \
        }                                                                                          \
        NEED(m->f)                                                                                 \
        __typeof__(m->f) row = m->f + m->n_##f;                                                    \
        m->n_##f += run;                                                                           \
        BOUND(m->n_##f, max, "too many " #name)                                                    \
        for (;; r.p++ /* the next tag */) {                                                        \
            NEED(pb_read_nested(&r, &content) && codec_take_##message(d, content, row++))          \
            if (--run == 0)                                                                        \
                break;                                                                             \
        }                                                                                          \
    }
#define TAKE_STRINGS(n, name, f, max) TAKE_LIST(n, name, f, max, bytes)
/* Protobuf would merge a message that occurs twice. No encoder writes that, so it is refused. */
#define TAKE_ONE(n, message, target)                                                               \
    NEED_BIT(n)                                                                                    \
    NEED(!(once & FIELD_BIT(n)) && pb_read_nested(&r, &content) &&                                 \
         codec_take_##message(d, content, target))                                                 \
    once |= FIELD_BIT(n);
#define TAKE_INLINE(n, name, f, max, message)                                                      \
    case PB_TAG(n, PB_BYTES): {                                                                    \
        TAKE_ONE(n, message, &m->f)                                                                \
    }
#define TAKE_POINTER(n, name, f, max, message)                                                     \
    case PB_TAG(n, PB_BYTES): {                                                                    \
        struct message *one = allocate(d, 1, sizeof *one);                                         \
        NEED(one)                                                                                  \
        TAKE_ONE(n, message, one)                                                                  \
        m->f = one;                                                                                \
    }
#define TAKE_PACKED(n, f, max, type, kind)                                                         \
    case PB_TAG(n, PB_BYTES):                                                                      \
    case PB_TAG(n, type):                                                                          \
        NEED(m->f || (m->f = numbers_array(d, r, tag, kind)))                                      \
        NEED(r.p = pb_read_packed(r, tag, kind, m->f, &m->n_##f, SIZE_MAX)) UNBOUNDED(max)
#define TAKE_U32S(n, name, f, max) TAKE_PACKED(n, f, max, PB_VARINT, PB_U32S)
#define TAKE_U64S(n, name, f, max) TAKE_PACKED(n, f, max, PB_VARINT, PB_U64S)
#define TAKE_FIXED64S(n, name, f, max) TAKE_PACKED(n, f, max, PB_FIXED64, PB_FIXED64S)
/* A message has at most one such array, whose elements `filled` counts. */
#define TAKE_COUNTS(n, name, f, max)                                                               \
    case PB_TAG(n, PB_BYTES):                                                                      \
    case PB_TAG(n, PB_VARINT):                                                                     \
        NEED(r.p = pb_read_packed(r, tag, PB_U64S, m->f, &filled, LENGTH_OF(m->f)))

#define TAKE(number, kind, name, member, ...)                                                      \
    TAKE_##kind(number, name, member, __VA_ARGS__) present |= FIELD_BIT(number);                   \
    break;
/* A known number that reaches `default` has the wrong wire type. */
#define IS_NOT(number, ...) tag >> 3 != (number) &&
/* Only commands and requests look at `present`; the compiler drops it elsewhere. */
#define IS_TYPED(m) _Generic(m, struct command * : true, struct request * : true, default : false)

#define M(message, name)                                                                           \
    bool codec_take_##message(struct decoder *d, struct pb_reader r, struct message *m)            \
    {                                                                                              \
        struct pb_reader content = {0};                                                            \
        uint64_t v = 0, present = 0, once = 0;                                                     \
        size_t filled = 0;                                                                         \
        uint32_t tag;                                                                              \
        *m = (struct message){0};                                                                  \
        while (r.p != r.end) {                                                                     \
            NEED(pb_read_short(&r, &tag))                                                          \
            switch (tag) {                                                                         \
                FIELDS_##message(TAKE) default                                                     \
                    : NEED(FIELDS_##message(IS_NOT)(r.p = pb_skip(r, tag))) d->has_unknown = true; \
            }                                                                                      \
        }                                                                                          \
        (void)content, (void)v, (void)once, (void)filled;                                          \
        if (IS_TYPED(m))                                                                           \
            d->present = present;                                                                  \
        return true;                                                                               \
    malformed:                                                                                     \
        return decoder_fail(d, "not a message");                                                   \
    }
MESSAGE_LIST(M)
#undef M

/* NOLINTEND(bugprone-macro-parentheses,readability-*) */

/* --- batches --- */

static void *fail_batch(struct decoder *d, const char *text)
{
    d->code = error_set(d->err, ERR_MALFORMED, "%s batch: %s", d->what, text);
    return NULL;
}

/* In a batch of answers, first skips the fields of a later release. */
static bool has_item(const struct decoder *d, struct reader *r)
{
    while (d->is_answer && reader_left(r) > 0 && *r->p != PB_TAG(BATCH_FIELD, PB_BYTES)) {
        struct pb_reader rest = {r->p, r->end};
        uint32_t tag;
        bool is_unknown = pb_read_short(&rest, &tag) && tag >> 3 != BATCH_FIELD;
        const uint8_t *end = is_unknown ? pb_skip(rest, tag) : NULL;
        if (!end)
            break;
        r->p = end;
    }
    return reader_left(r) > 0 && !(d->allows_clock && codec_is_at_clock(r));
}

void *codec_decode_batch(struct decoder *d, struct bytes body, uint32_t items, size_t size,
                         codec_item_cb take, size_t *n_out)
{
    *n_out = 0;
    d->is_batch = true;
    if (items > BATCH_ITEMS_MAX)
        return fail_batch(d, "too many items");
    if (body.len / 2 < items) /* an item has at least two bytes */
        return fail_batch(d, "fewer items than announced");
    uint8_t *rows = items ? allocate(d, items, size) : NULL;
    if (items && !rows)
        return NULL;
    struct reader r = reader_of(body);
    for (d->index = 0; has_item(d, &r); d->index++) {
        struct bytes item;
        if (d->index == items)
            return fail_batch(d, "more items than announced");
        if (!codec_next_item(&r, &item))
            return fail_batch(d, "not a batch");
        if (!take(d, pb_reader_of(item), rows + d->index * size))
            return NULL;
    }
    if (d->index != items)
        return fail_batch(d, "fewer items than announced");
    *n_out = items;
    return rows;
}

#include <watch/watch_cursor.h>

#include <base/hash.h>
#include <cluster/generation.h>

/* Only a restored cluster writes version 2, which has the generation. Version 3 has it too. */
enum { CURSOR_VERSION = 1, CURSOR_VERSION_RESTORED = 2, CURSOR_VERSION_SPLIT = 3 };
enum { SHARDS_MAX = UINT16_MAX, KIND_FROM = 7, WHOLE_ENTRY = 8, STEP_SHIFT = 4, STEP_FAR = 15 };

/* A child's log begins at its epoch's number times 2^32, and epochs rise with the shards. So
 * version 3 counts a log index from the generation's start, and gives its upper half as the step
 * from the one before. That keeps the cursor of the most shards within a header of 8 KiB. */
struct coder {
    bool has_steps;
    uint64_t start;
    uint32_t high;
};

static struct coder coder_of(const struct watch_cursor *t)
{
    return (struct coder){.has_steps = t->is_split, .start = generation_start(t->generation)};
}

static bool has_step(const struct coder *c, enum watch_from from)
{
    return c->has_steps && (from == WATCH_LISTING || from == WATCH_AFTER);
}

static void put_place(struct buf *b, struct coder *c, const struct watch_position *p)
{
    bool whole = p->member == UINT64_MAX;
    uint64_t number = p->log_index;
    uint32_t step = 0;
    if (has_step(c, p->from)) {
        step = (uint32_t)((number - c->start) >> 32) - c->high;
        c->high += step;
        number = (uint32_t)(number - c->start);
    }
    buf_put_u8(b, (uint8_t)(p->from | (whole ? WHOLE_ENTRY : 0) |
                            (step < STEP_FAR ? step : STEP_FAR) << STEP_SHIFT));
    if (step >= STEP_FAR)
        buf_put_zigzag(b, (int32_t)step);
    buf_put_varint(b, number);
    if (!whole)
        buf_put_u64(b, p->member);
}

static bool get_place(struct reader *r, struct coder *c, struct watch_position *out)
{
    uint8_t kind = reader_u8(r);
    uint32_t step = kind >> STEP_SHIFT;
    out->from = (enum watch_from)(kind & KIND_FROM);
    c->high += step < STEP_FAR ? step : (uint32_t)reader_zigzag(r);
    out->log_index = reader_varint(r);
    if (has_step(c, out->from))
        out->log_index += c->start + ((uint64_t)c->high << 32);
    out->member = kind & WHOLE_ENTRY ? UINT64_MAX : reader_u64(r);
    return r->ok && out->from <= WATCH_AFTER && (step == 0 || has_step(c, out->from));
}

static void put_hex(struct buf *out, struct bytes in)
{
    static const char digits[] = "0123456789abcdef";
    for (size_t i = 0; i < in.len; i++) {
        buf_put_u8(out, (uint8_t)digits[in.data[i] >> 4]);
        buf_put_u8(out, (uint8_t)digits[in.data[i] & 15]);
    }
}

static int hex_digit(uint8_t c)
{
    return c >= '0' && c <= '9' ? c - '0' : c >= 'a' && c <= 'f' ? c - 'a' + 10 : -1;
}

static bool get_hex(struct bytes text, struct buf *out)
{
    if (text.len % 2 != 0)
        return false;
    for (size_t i = 0; i < text.len; i += 2) {
        int high = hex_digit(text.data[i]), low = hex_digit(text.data[i + 1]);
        if (high < 0 || low < 0)
            return false;
        buf_put_u8(out, (uint8_t)(high << 4 | low));
    }
    return true;
}

void watch_cursor_put(const struct watch_cursor *t, struct buf *out)
{
    struct buf b = {0};
    struct coder coder = coder_of(t);
    uint8_t version = t->generation ? CURSOR_VERSION_RESTORED : CURSOR_VERSION;
    buf_put_u8(&b, t->is_split ? CURSOR_VERSION_SPLIT : version);
    if (t->generation || t->is_split)
        buf_put_u32(&b, t->generation);
    buf_put_u64(&b, t->cluster_id);
    buf_put_u64(&b, t->segment);
    buf_put_u64(&b, t->number);
    buf_put_zigzag(&b, t->day);
    buf_put_varint(&b, t->n_shards);
    for (size_t i = 0; i < t->n_shards; i++)
        put_place(&b, &coder, &t->places[i]);
    buf_put_u32(&b, hash_checksum(buf_bytes(&b)));
    put_hex(out, buf_bytes(&b));
    buf_free(&b);
}

static enum error_code get_cursor(struct bytes raw, struct arena *arena, struct watch_cursor *out,
                                  struct error *err)
{
    struct reader r = reader_of(raw);
    uint8_t version = reader_u8(&r);
    bool is_split = version == CURSOR_VERSION_SPLIT;
    uint32_t generation = version == CURSOR_VERSION_RESTORED || is_split ? reader_u32(&r) : 0;
    *out = (struct watch_cursor){.cluster_id = reader_u64(&r),
                                 .generation = generation,
                                 .segment = reader_u64(&r),
                                 .number = reader_u64(&r),
                                 .day = (int32_t)reader_zigzag(&r),
                                 .is_split = is_split};
    struct coder coder = coder_of(out);
    uint64_t n = reader_varint(&r);
    if (!r.ok || (version != CURSOR_VERSION && generation == 0 && !is_split) || n > SHARDS_MAX ||
        n > reader_left(&r))
        return error_set(err, ERR_INVALID, "cursor: not issued by this version");
    out->places = arena_alloc(arena, (n + 1) * sizeof *out->places);
    if (!out->places)
        return error_set(err, ERR_NOMEM, "cursor");
    for (; out->n_shards < n; out->n_shards++)
        if (!get_place(&r, &coder, &out->places[out->n_shards]))
            return error_set(err, ERR_INVALID, "cursor: damaged");
    if (reader_left(&r) != 0)
        return error_set(err, ERR_INVALID, "cursor: damaged");
    return ERR_OK;
}

enum error_code watch_cursor_parse(struct bytes text, struct arena *arena, struct watch_cursor *out,
                                   struct error *err)
{
    struct buf b = {0};
    bool is_hex = get_hex(text, &b) && b.len > sizeof(uint32_t);
    enum error_code code = ERR_INVALID;
    if (is_hex) {
        struct bytes raw = bytes_of(b.data, b.len - sizeof(uint32_t));
        struct reader sum = reader_of(bytes_of(b.data + raw.len, sizeof(uint32_t)));
        is_hex = reader_u32(&sum) == hash_checksum(raw);
        if (is_hex)
            code = get_cursor(raw, arena, out, err);
    }
    buf_free(&b);
    return is_hex ? code : error_set(err, ERR_INVALID, "cursor: incomplete or damaged");
}

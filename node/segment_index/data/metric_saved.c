#include "metric_saved.h"

#include "metric_totals.h"

#include <string.h>

struct metric_chunk metric_seal(struct mem *m, struct metric_chunk *c)
{
    struct metric_chunk copy = {.n = c->n, .cap = c->n, .file = c->file};
    copy.blocks = mem_resize(m, NULL, 0, c->n * sizeof *c->blocks);
    if (c->gone)
        copy.gone = memcpy(mem_bitmap_new(m), c->gone, CHUNK_BYTES);
    for (uint32_t i = 0; i < c->n; i++) {
        struct metric_block *b = &c->blocks[i], *to = &copy.blocks[i];
        size_t bytes = metric_block_bytes(b, b->cap);
        b->is_sealed = true;
        *to = *b;
        to->gone = b->gone ? copy.gone : NULL;
        if (!b->is_mapped && bytes > 0)
            to->data = memcpy(mem_resize(m, NULL, 0, bytes), b->data, bytes);
    }
    if (c->gone_since_seal)
        memset(c->gone_since_seal, 0, CHUNK_BYTES);
    c->is_sealed = true;
    return copy;
}

static void put_head(struct buf *out, const struct metric_block *b)
{
    buf_put_u32(out, (uint32_t)b->day);
    buf_put_u32(out, b->n);
    buf_put_u8(out, (uint8_t)(b->carried_width << 4 | b->combo_width));
    buf_put_u8(out, (uint8_t)(b->detail_width << 4 | b->count_width));
    buf_put_u8(out, (uint8_t)b->wide_sums);
    if (b->n_sums > 8)
        buf_put_u8(out, (uint8_t)(b->wide_sums >> 8));
}

uint32_t metric_block_put(struct buf *out, const struct metric_block *b)
{
    if (b->n == 0)
        return 0;
    put_head(out, b);
    buf_put(out, b->data, (size_t)b->n * 2);
    buf_put(out, metric_combo_column(b, METRIC_OWN), (size_t)b->n * b->combo_width);
    buf_put(out, metric_count_column(b), (size_t)b->n * b->count_width);
    for (uint32_t i = 0; i < b->n_sums; i++)
        buf_put(out, metric_sum_column(b, i), (size_t)b->n * metric_sum_width(b, i));
    buf_put(out, metric_detail_column(b), (size_t)b->n * b->detail_width);
    buf_put(out, metric_combo_column(b, METRIC_CARRIED), (size_t)b->n * b->carried_width);
    return 1;
}

static bool has_corrections(const struct metric_block *b)
{
    for (uint32_t i = 0; i < b->n; i++) {
        if (metric_count_at(b, i) < 0)
            return true;
    }
    return false;
}

static uint32_t put_day(struct buf *out, const struct metric_block *blocks, uint32_t n)
{
    if (n == 1 && !blocks->gone && !has_corrections(blocks))
        return metric_block_put(out, blocks);
    struct mem scratch = {0};
    struct metric_block joined = metric_blocks_join(&scratch, blocks, n);
    if (has_corrections(&joined))
        metric_block_merge(&scratch, &joined);
    uint32_t written = metric_block_put(out, &joined);
    metric_block_close(&scratch, &joined);
    return written;
}

void metric_chunk_put(struct buf *out, const struct metric_chunk *c, bool with_mapped)
{
    size_t count_at = out->len;
    uint32_t days = 0;
    buf_put_u32(out, 0);
    for (uint32_t i = 0, end = 0; i < c->n; i = end) {
        while (end < c->n && c->blocks[end].day == c->blocks[i].day)
            end++;
        i += !with_mapped && c->blocks[i].is_mapped; /* a day has one at most, and first */
        days += i < end ? put_day(out, c->blocks + i, end - i) : 0;
    }
    bytes_store_u32(out->data + count_at, days);
}

static bool get_head(struct reader *r, uint8_t n_sums, struct metric_block *out)
{
    *out = (struct metric_block){.n_sums = n_sums, .is_mapped = true, .is_sealed = true};
    out->day = (int32_t)reader_u32(r);
    out->n = out->cap = reader_u32(r);
    uint8_t widths = reader_u8(r);
    out->combo_width = widths & 15;
    out->carried_width = widths >> 4;
    widths = reader_u8(r);
    out->count_width = widths & 15;
    out->detail_width = widths >> 4;
    out->wide_sums = n_sums > 8 ? reader_u16(r) : reader_u8(r);
    return r->ok && out->n > 0 && (out->combo_width <= 2 || out->combo_width == 4) &&
           (out->carried_width <= 2 || out->carried_width == 4) &&
           (out->count_width == 1 || out->count_width == 4) && out->wide_sums >> n_sums == 0 &&
           (out->detail_width == 0 || (out->detail_width >= 3 && out->detail_width <= 5));
}

bool metric_block_get(struct reader *r, uint8_t n_sums, struct metric_block *out)
{
    bool is_valid = get_head(r, n_sums, out);
    out->mapped = reader_take(r, metric_block_bytes(out, out->n)).data;
    return is_valid && r->ok;
}

/* --- a new file --- */

static bool has_any(const uint64_t *words)
{
    for (uint32_t w = 0; words && w < CHUNK_WORDS; w++) {
        if (words[w])
            return true;
    }
    return false;
}

void metric_note_stale(struct metric *x, uint32_t chunk)
{
    struct metric_chunk *c = chunk < x->n_chunks ? &x->chunks[chunk] : NULL;
    if (c)
        c->is_stale = has_any(c->gone) || has_any(c->gone_since_seal);
}

/* Moves the blocks from `*next` on that lie before `day`, and closes the sealed ones. */
static void keep_open_blocks(struct mem *m, struct metric_chunk *from, uint32_t *next, int64_t day,
                             struct metric_chunk *to)
{
    for (; *next < from->n && from->blocks[*next].day < day; ++*next) {
        struct metric_block *b = &from->blocks[*next];
        if (b->is_sealed)
            metric_block_close(m, b);
        else
            *metric_chunk_insert(m, to, to->n) = *b;
    }
}

void metric_adopt(struct mem *m, struct metric *x, uint32_t chunk, const struct row_file *file)
{
    if (chunk >= x->n_chunks || !x->chunks[chunk].is_sealed)
        return;
    struct metric_chunk *c = &x->chunks[chunk], to = {.file = file->number};
    if (has_any(c->gone_since_seal)) {
        to.gone = c->gone_since_seal;
        to.is_stale = c->is_stale;
        c->gone_since_seal = NULL;
    }
    struct reader r = reader_of(file->bytes);
    struct metric_block b;
    uint32_t next = 0;
    for (uint32_t n = reader_u32(&r); n > 0 && metric_block_get(&r, x->n_sums, &b); n--) {
        keep_open_blocks(m, c, &next, b.day, &to);
        b.gone = to.gone;
        to.file_bytes += metric_block_bytes(&b, b.n);
        if (b.day >= x->kept_from)
            *metric_chunk_insert(m, &to, to.n) = b;
    }
    keep_open_blocks(m, c, &next, INT64_MAX, &to);
    for (struct metric_total t; metric_total_get(&r, x->n_sums, &t);) {
        if (t.rows.day >= x->kept_from)
            metric_total_add(m, &to, &t);
    }
    c->n = 0;
    metric_chunk_close(m, c);
    *c = to;
}

/* --- places in a file --- */

static void put_place(struct buf *out, const struct metric_block *b, struct bytes file)
{
    put_head(out, b);
    buf_put_varint(out, (uint64_t)(b->mapped - file.data));
}

void metric_places_put(struct buf *out, const struct metric_chunk *c, struct bytes file)
{
    uint32_t n = 0;
    buf_put_u64(out, c->file_bytes);
    buf_put_bytes(out, bytes_of(c->gone, c->gone ? CHUNK_BYTES : 0));
    for (uint32_t i = 0; i < c->n; i++)
        n += c->blocks[i].is_mapped;
    buf_put_u32(out, n);
    for (uint32_t i = 0; i < c->n; i++) {
        if (c->blocks[i].is_mapped)
            put_place(out, &c->blocks[i], file);
    }
    for (uint32_t i = 0; i < c->n_totals; i++) {
        buf_put_u32(out, (uint32_t)c->totals[i].last_day);
        put_place(out, &c->totals[i].rows, file);
    }
}

static bool get_place(struct reader *r, const struct metric *x, struct bytes file,
                      struct metric_block *out)
{
    struct reader rows = reader_of(file);
    if (!get_head(r, x->n_sums, out))
        return false;
    (void)reader_take(&rows, (size_t)reader_varint(r));
    out->mapped = reader_take(&rows, metric_block_bytes(out, out->n)).data;
    return r->ok && rows.ok && out->day >= x->kept_from;
}

/* A total begins on a day that has rows, and after the total before it. */
static bool may_follow(const struct metric_chunk *c, const struct metric_total *t)
{
    uint32_t first = metric_blocks_before(c, t->rows.day);
    return t->rows.combo_width == 0 && t->rows.day <= t->last_day && first < c->n &&
           c->blocks[first].day == t->rows.day &&
           (c->n_totals == 0 || c->totals[c->n_totals - 1].last_day < t->rows.day);
}

bool metric_places_get(struct reader *r, struct mem *m, struct metric *x, uint32_t chunk,
                       const struct row_file *file)
{
    struct metric_chunk *c = metric_ensure_chunk(m, x, chunk);
    if (c->n > 0 || c->file)
        return false;
    c->file = file->number;
    c->file_bytes = reader_u64(r);
    struct bytes gone = reader_bytes(r);
    if (gone.len == CHUNK_BYTES)
        c->gone = memcpy(mem_bitmap_new(m), gone.data, CHUNK_BYTES);
    for (uint32_t n = reader_u32(r); n > 0; n--) {
        struct metric_block b;
        if (!get_place(r, x, file->bytes, &b) || (c->n > 0 && c->blocks[c->n - 1].day >= b.day))
            return false;
        b.gone = c->gone;
        *metric_chunk_insert(m, c, c->n) = b;
    }
    while (r->ok && reader_left(r) > 0) {
        struct metric_total t = {.last_day = (int32_t)reader_u32(r)};
        if (!get_place(r, x, file->bytes, &t.rows) || !may_follow(c, &t))
            return false;
        metric_total_add(m, c, &t);
    }
    return r->ok && (c->gone || gone.len == 0) && c->file_bytes >= metric_chunk_bytes(c, true);
}

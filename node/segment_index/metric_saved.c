#include "metric_saved.h"

#include "metric_totals.h"

#include <string.h>

struct metric_chunk metric_seal(struct mem *m, struct metric_chunk *c)
{
    struct metric_chunk copy = {.n = c->n, .cap = c->n};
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

uint32_t metric_block_put(struct buf *out, const struct metric_block *b)
{
    if (b->n == 0)
        return 0;
    buf_put_u32(out, (uint32_t)b->day);
    buf_put_u32(out, b->n);
    buf_put_u8(out, b->combo_width);
    buf_put_u8(out, b->count_width);
    buf_put_u8(out, b->wide_sums);
    buf_put(out, b->data, (size_t)b->n * 2);
    buf_put(out, metric_combo_column(b), (size_t)b->n * b->combo_width);
    buf_put(out, metric_count_column(b), (size_t)b->n * b->count_width);
    for (uint32_t i = 0; i < b->n_sums; i++)
        buf_put(out, metric_sum_column(b, i), (size_t)b->n * metric_sum_width(b, i));
    return 1;
}

static uint32_t put_day(struct buf *out, const struct metric_block *blocks, uint32_t n)
{
    if (n == 1 && !blocks->gone)
        return metric_block_put(out, blocks);
    struct mem scratch = {0};
    struct metric_block joined = metric_blocks_join(&scratch, blocks, n);
    uint32_t written = metric_block_put(out, &joined);
    metric_block_close(&scratch, &joined);
    return written;
}

void metric_chunk_put(struct buf *out, const struct metric_chunk *c)
{
    size_t count_at = out->len;
    uint32_t days = 0;
    buf_put_u32(out, 0);
    for (uint32_t i = 0, end = 0; i < c->n; i = end) {
        while (end < c->n && c->blocks[end].day == c->blocks[i].day)
            end++;
        days += put_day(out, c->blocks + i, end - i);
    }
    bytes_store_u32(out->data + count_at, days);
}

bool metric_block_get(struct reader *r, uint8_t n_sums, struct metric_block *out)
{
    *out = (struct metric_block){.n_sums = n_sums, .is_mapped = true, .is_sealed = true};
    out->day = (int32_t)reader_u32(r);
    out->n = out->cap = reader_u32(r);
    out->combo_width = reader_u8(r);
    out->count_width = reader_u8(r);
    out->wide_sums = reader_u8(r);
    out->mapped = reader_take(r, metric_block_bytes(out, out->n)).data;
    return r->ok && out->n > 0 && (out->combo_width <= 2 || out->combo_width == 4) &&
           (out->count_width == 1 || out->count_width == 4) && out->wide_sums >> n_sums == 0;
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

void metric_adopt(struct mem *m, struct metric *x, uint32_t chunk, struct bytes saved)
{
    if (chunk >= x->n_chunks || !x->chunks[chunk].is_sealed)
        return;
    struct metric_chunk *c = &x->chunks[chunk], to = {.gone = c->gone_since_seal};
    struct reader r = reader_of(saved);
    struct metric_block b;
    uint32_t next = 0;
    for (uint32_t n = reader_u32(&r); n > 0 && metric_block_get(&r, x->n_sums, &b); n--) {
        keep_open_blocks(m, c, &next, b.day, &to);
        b.gone = to.gone;
        if (b.day >= x->kept_from)
            *metric_chunk_insert(m, &to, to.n) = b;
    }
    keep_open_blocks(m, c, &next, INT64_MAX, &to);
    for (struct metric_total t; metric_total_get(&r, x->n_sums, &t);) {
        if (t.rows.day >= x->kept_from)
            metric_total_add(m, &to, &t);
    }
    c->n = 0;
    c->gone_since_seal = NULL;
    metric_chunk_close(m, c);
    *c = to;
}

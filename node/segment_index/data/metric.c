#include "metric.h"

#include <base/hash.h>
#include <base/wide.h>

#include <stdlib.h>
#include <string.h>

enum { METRIC_MERGE_MIN = 256 };

void metric_init(struct metric *x, const struct schema_event *event, bool has_singles)
{
    *x = (struct metric){.event = event, .kept_from = INT32_MIN, .has_singles = has_singles};
    for (size_t i = 0; i < EVENT_FIELDS_MAX; i++)
        x->enum_of[i] = x->sum_of[i] = -1;
    for (size_t i = 0; i < schema_n_indexed(event); i++) {
        if (event->fields[i].type == FIELD_ENUM)
            x->enum_of[i] = (int8_t)x->n_enums++;
        else if (event->fields[i].summed)
            x->sum_of[i] = (int8_t)x->n_sums++;
    }
}

int metric_field_place(const struct metric *x, const struct schema_field *f)
{
    for (size_t i = 0; f && i < schema_n_indexed(x->event); i++)
        if (x->event->fields[i].id == f->id)
            return (int)i;
    return -1;
}

const uint8_t *metric_sum_column(const struct metric_block *b, uint32_t i)
{
    const uint8_t *p = metric_count_column(b) + (size_t)b->cap * b->count_width;
    for (uint32_t k = 0; k < i; k++)
        p += (size_t)b->cap * metric_sum_width(b, k);
    return p;
}

size_t metric_block_bytes(const struct metric_block *b, uint32_t cap)
{
    size_t row = 2u + b->combo_width + b->count_width + b->detail_width;
    for (uint32_t i = 0; i < b->n_sums; i++)
        row += metric_sum_width(b, i);
    return row * cap;
}

int64_t metric_sum_at(const struct metric_block *b, uint32_t column, uint32_t i)
{
    const void *p = metric_sum_column(b, column);
    if (metric_sum_width(b, column) == 8)
        return ((const loose_i64 *)p)[i];
    return (int64_t)((const loose_i32 *)p)[i] * METRIC_CENT;
}

void metric_block_row(const struct metric_block *b, uint32_t i, struct metric_row *out)
{
    out->low = metric_positions(b)[i];
    out->combo = metric_combo_at(b, i);
    out->count = metric_count_at(b, i);
    out->detail = metric_detail_at(b, i);
    for (uint32_t k = 0; k < b->n_sums; k++)
        out->sums[k] = metric_sum_at(b, k, i);
}

static void store_combo(struct metric_block *b, size_t at, uint32_t combo)
{
    uint8_t *p = b->data + (size_t)b->cap * 2;
    if (b->combo_width == 1)
        p[at] = (uint8_t)combo;
    else if (b->combo_width == 2)
        ((uint16_t *)(void *)p)[at] = (uint16_t)combo;
    else if (b->combo_width == 4)
        ((uint32_t *)(void *)p)[at] = combo;
}

/* Writes a row that fits the block's widths. */
static void block_store(struct metric_block *b, uint32_t i, const struct metric_row *row)
{
    size_t at = (size_t)i;
    ((uint16_t *)(void *)b->data)[at] = row->low;
    store_combo(b, at, row->combo);
    uint8_t *p = b->data + (size_t)b->cap * (2u + b->combo_width);
    if (b->count_width == 1)
        p[at] = (uint8_t)(int8_t)row->count;
    else
        ((int32_t *)(void *)p)[at] = row->count;
    p += (size_t)b->cap * b->count_width;
    for (uint32_t k = 0; k < b->n_sums; k++) {
        if (metric_sum_width(b, k) == 8)
            ((int64_t *)(void *)p)[at] = row->sums[k];
        else
            ((int32_t *)(void *)p)[at] = (int32_t)(row->sums[k] / METRIC_CENT);
        p += (size_t)b->cap * metric_sum_width(b, k);
    }
    for (uint32_t k = 0; k < b->detail_width; k++)
        p[at * b->detail_width + k] = (uint8_t)(row->detail >> 8 * k);
}

/* The widths needed for the rows of `b` and the new row. */
static struct metric_block widths_for(const struct metric_block *b, const struct metric_row *row)
{
    struct metric_block w = *b;
    uint8_t combo = row->combo == 0            ? 0
                    : row->combo <= UINT8_MAX  ? 1
                    : row->combo <= UINT16_MAX ? 2
                                               : 4;
    if (combo > w.combo_width)
        w.combo_width = combo;
    if (row->count < INT8_MIN || row->count > INT8_MAX)
        w.count_width = 4;
    if (row->detail != 0 && w.detail_width < 4)
        w.detail_width = row->detail >> 24 ? 4 : 3;
    for (uint32_t k = 0; k < b->n_sums; k++) {
        int64_t cents = row->sums[k] / METRIC_CENT;
        if (row->sums[k] % METRIC_CENT != 0 || cents < INT32_MIN || cents > INT32_MAX)
            w.wide_sums |= (uint8_t)(1u << k);
    }
    return w;
}

static bool same_widths(const struct metric_block *a, const struct metric_block *b)
{
    return a->combo_width == b->combo_width && a->count_width == b->count_width &&
           a->wide_sums == b->wide_sums && a->detail_width == b->detail_width;
}

void metric_block_close(struct mem *m, struct metric_block *b)
{
    if (!b->is_mapped)
        (void)mem_resize(m, b->data, metric_block_bytes(b, b->cap), 0);
    b->data = NULL;
}

/* Appends all rows of a block with the same widths. */
static void copy_columns(struct metric_block *to, const struct metric_block *from)
{
    size_t widths[4 + EVENT_FIELDS_MAX] = {2, to->combo_width, to->count_width}, before = 0;
    for (uint32_t k = 0; k < to->n_sums; k++)
        widths[3 + k] = metric_sum_width(to, k);
    widths[3 + to->n_sums] = to->detail_width;
    for (uint32_t k = 0; k < 4u + to->n_sums && from->n > 0; before += widths[k++])
        memcpy(to->data + before * to->cap + widths[k] * to->n, from->data + before * from->cap,
               widths[k] * from->n);
    to->n += from->n;
}

/* Appends the rows that count. `to` has the room and the widths. */
static void copy_rows(struct metric_block *to, const struct metric_block *from)
{
    struct metric_row row = {0};
    if (!from->gone && same_widths(to, from)) {
        copy_columns(to, from);
        return;
    }
    for (uint32_t i = 0; i < from->n; i++) {
        metric_block_row(from, i, &row);
        if (!metric_is_gone(from, row.low))
            block_store(to, to->n++, &row);
    }
}

/* Copies the rows into a block with new widths and capacity. */
static void block_rebuild(struct mem *m, struct metric_block *b, struct metric_block widths,
                          uint32_t cap)
{
    struct metric_block to = widths;
    to.n = 0;
    to.cap = cap;
    to.data = mem_resize(m, NULL, 0, metric_block_bytes(&to, cap));
    copy_rows(&to, b);
    metric_block_close(m, b);
    *b = to;
}

struct metric_block metric_blocks_join(struct mem *m, const struct metric_block *blocks, uint32_t n)
{
    struct metric_block to = {.day = blocks->day, .n_sums = blocks->n_sums};
    uint32_t rows = 0;
    for (const struct metric_block *b = blocks; b < blocks + n; b++) {
        rows += b->n;
        to.combo_width = b->combo_width > to.combo_width ? b->combo_width : to.combo_width;
        to.count_width = b->count_width > to.count_width ? b->count_width : to.count_width;
        to.wide_sums |= b->wide_sums;
        to.detail_width = b->detail_width > to.detail_width ? b->detail_width : to.detail_width;
    }
    to.cap = mem_grow_cap(0, rows);
    to.data = mem_resize(m, NULL, 0, metric_block_bytes(&to, to.cap));
    for (uint32_t i = 0; i < n; i++)
        copy_rows(&to, &blocks[i]);
    return to;
}

void metric_block_push(struct mem *m, struct metric_block *b, const struct metric_row *row)
{
    struct metric_block widths = widths_for(b, row);
    if (b->n == b->cap || !same_widths(b, &widths))
        block_rebuild(m, b, widths, b->n == b->cap ? mem_grow_cap(b->cap, b->n + 1) : b->cap);
    block_store(b, b->n++, row);
}

struct sort_key {
    uint64_t key;
    uint32_t event; /* a hash of a single event; 0: bulk */
    uint32_t row;
};

static struct sort_key sort_key_of(const struct metric_block *b, uint32_t i)
{
    uint64_t hash = metric_detail_at(b, i);
    for (uint32_t k = 0; k < b->n_sums && hash != 0; k++)
        hash = hash_u64(hash) ^ (uint64_t)metric_number_at(b, k, i);
    return (struct sort_key){.key = (uint64_t)metric_positions(b)[i] << 32 | metric_combo_at(b, i),
                             .event = hash ? (uint32_t)hash_u64(hash) : 0,
                             .row = i};
}

static int compare_keys(const void *a, const void *b)
{
    const struct sort_key *x = a, *y = b;
    if (x->key != y->key)
        return x->key < y->key ? -1 : 1;
    if (x->event != y->event)
        return x->event < y->event ? -1 : 1;
    return x->row < y->row ? -1 : x->row > y->row;
}

/* Are both bulk, or of equal events? Both are of one member and combination. */
static bool rows_are_alike(const struct metric_row *a, const struct metric_row *b, uint32_t n_sums)
{
    bool same = a->detail == b->detail;
    for (uint32_t k = 0; k < n_sums && same && a->detail != 0; k++)
        same = (wide_t)a->sums[k] * b->count == (wide_t)b->sums[k] * a->count;
    return same;
}

/* Adds `from` to `into`. On overflow returns false and changes nothing. */
static bool row_join(struct metric_row *into, const struct metric_row *from, uint32_t n_sums)
{
    struct metric_row both = *into;
    bool overflow = __builtin_add_overflow(into->count, from->count, &both.count);
    for (uint32_t k = 0; k < n_sums; k++)
        overflow |= __builtin_add_overflow(into->sums[k], from->sums[k], &both.sums[k]);
    if (!overflow)
        *into = both;
    return !overflow;
}

static bool row_is_zero(const struct metric_row *row, uint32_t n_sums)
{
    bool zero = row->count == 0;
    for (uint32_t k = 0; k < n_sums; k++)
        zero = zero && row->sums[k] == 0;
    return zero;
}

/* Order does not matter to any query. */
void metric_block_merge(struct mem *m, struct metric_block *b)
{
    struct sort_key *keys = mem_resize(m, NULL, 0, b->n * sizeof *keys);
    for (uint32_t i = 0; i < b->n; i++)
        keys[i] = sort_key_of(b, i);
    qsort(keys, b->n, sizeof *keys, compare_keys);
    struct metric_block to = {.day = b->day, .n_sums = b->n_sums, .count_width = 1};
    struct metric_row row = {0}, next = {0};
    for (uint32_t i = 0; i < b->n; i++) {
        metric_block_row(b, keys[i].row, &next);
        bool same = i > 0 && keys[i].key == keys[i - 1].key;
        if (same && rows_are_alike(&row, &next, b->n_sums) && row_join(&row, &next, b->n_sums))
            continue;
        if (i > 0 && !row_is_zero(&row, b->n_sums))
            metric_block_push(m, &to, &row);
        row = next;
    }
    if (!row_is_zero(&row, b->n_sums))
        metric_block_push(m, &to, &row);
    (void)mem_resize(m, keys, b->n * sizeof *keys, 0);
    metric_block_close(m, b);
    *b = to;
    b->merged = b->n;
}

static void block_append(struct mem *m, struct metric_block *b, const struct metric_row *row)
{
    if (b->n == b->cap && b->n >= METRIC_MERGE_MIN && b->n / 2 >= b->merged)
        metric_block_merge(m, b);
    metric_block_push(m, b, row);
}

/* Days are about evenly spread, and each look may miss the cache, so it starts at a guess. */
uint32_t metric_blocks_before(const struct metric_chunk *c, int64_t day)
{
    if (c->n == 0 || c->blocks[c->n - 1].day < day)
        return c->n;
    int64_t first = c->blocks[0].day, days = c->blocks[c->n - 1].day - first + 1;
    uint32_t i = day <= first ? 0 : (uint32_t)((uint64_t)(day - first) * c->n / (uint64_t)days);
    while (i > 0 && c->blocks[i - 1].day >= day)
        i--;
    while (c->blocks[i].day < day)
        i++;
    return i;
}

struct metric_block *metric_chunk_insert(struct mem *m, struct metric_chunk *c, uint32_t at)
{
    if (c->n == c->cap) {
        uint32_t cap = mem_grow_cap(c->cap, c->n + 1);
        c->blocks = mem_resize(m, c->blocks, c->cap * sizeof *c->blocks, cap * sizeof *c->blocks);
        c->cap = cap;
    }
    memmove(c->blocks + at + 1, c->blocks + at, (c->n++ - at) * sizeof *c->blocks);
    return &c->blocks[at];
}

struct metric_chunk *metric_ensure_chunk(struct mem *m, struct metric *x, uint32_t chunk)
{
    if (chunk >= x->n_chunks) {
        x->chunks = mem_resize_zero(m, x->chunks, x->n_chunks * sizeof *x->chunks,
                                    (chunk + 1) * sizeof *x->chunks);
        x->n_chunks = chunk + 1;
    }
    return &x->chunks[chunk];
}

struct metric_block *metric_block_at(struct mem *m, struct metric *x, uint32_t chunk, int32_t day)
{
    struct metric_chunk *c = metric_ensure_chunk(m, x, chunk);
    uint32_t end = metric_blocks_before(c, (int64_t)day + 1);
    if (end > 0 && c->blocks[end - 1].day == day && !c->blocks[end - 1].is_sealed)
        return &c->blocks[end - 1];
    struct metric_block *b = metric_chunk_insert(m, c, end);
    *b = (struct metric_block){.day = day, .count_width = 1, .n_sums = x->n_sums};
    return b;
}

uint32_t metric_detail_of(int32_t day, int64_t second, uint32_t lacks)
{
    int64_t from = ((int64_t)day - 1) * METRIC_DAY_SECONDS;
    if (second == 0 || second <= from || second > from + METRIC_SECOND_MASK)
        return 0;
    return (uint32_t)(second - from) | lacks << METRIC_SECOND_BITS;
}

void metric_add(struct mem *m, struct metric *x, uint32_t ordinal, int32_t day,
                struct metric_row *row)
{
    row->low = (uint16_t)low_of(ordinal);
    if (day >= x->kept_from && !row_is_zero(row, x->n_sums))
        block_append(m, metric_block_at(m, x, chunk_of(ordinal), day), row);
}

void metric_add_net(struct mem *m, struct metric *x, uint32_t ordinal, int32_t day,
                    struct metric_row *row)
{
    row->low = (uint16_t)low_of(ordinal);
    if (day < x->kept_from || row_is_zero(row, x->n_sums))
        return;
    struct metric_block *b = metric_block_at(m, x, chunk_of(ordinal), day);
    metric_block_push(m, b, row);
    b->merged++;
}

static void chunk_drop_blocks(struct mem *m, struct metric_chunk *c, uint32_t n)
{
    if (n == 0)
        return;
    for (uint32_t i = 0; i < n; i++)
        metric_block_close(m, &c->blocks[i]);
    c->n -= n;
    memmove(c->blocks, c->blocks + n, c->n * sizeof *c->blocks);
}

/* Drops the totals that begin before a day. */
static void chunk_drop_totals(struct mem *m, struct metric_chunk *c, int64_t day)
{
    const size_t size = sizeof *c->totals;
    uint32_t n = 0;
    while (n < c->n_totals && c->totals[n].rows.day < day)
        n++;
    if (n == 0)
        return;
    memmove(c->totals, c->totals + n, (c->n_totals - n) * size);
    c->totals = mem_resize(m, c->totals, c->n_totals * size, (c->n_totals - n) * size);
    c->n_totals -= n;
}

void metric_chunk_close(struct mem *m, struct metric_chunk *c)
{
    chunk_drop_totals(m, c, INT64_MAX);
    chunk_drop_blocks(m, c, c->n);
    (void)mem_resize(m, c->blocks, c->cap * sizeof *c->blocks, 0);
    mem_bitmap_free(m, c->gone);
    mem_bitmap_free(m, c->gone_since_seal);
    *c = (struct metric_chunk){0};
}

void metric_expire(struct mem *m, struct metric *x, int32_t from)
{
    if (from <= x->kept_from)
        return;
    metric_sweep_if_due(x, from);
    x->kept_from = from;
    for (uint32_t i = 0; i < x->n_chunks; i++) {
        chunk_drop_blocks(m, &x->chunks[i], metric_blocks_before(&x->chunks[i], from));
        chunk_drop_totals(m, &x->chunks[i], from);
    }
}

/* The last rows fill the gaps, so the others need not move. */
static void block_filter(struct mem *m, struct metric_block *b, const uint64_t *gone)
{
    const loose_u16 *positions = metric_positions(b);
    struct metric_row row = {0};
    uint32_t n = b->n;
    for (uint32_t i = n; i-- > 0;) {
        if (bit_get(gone, positions[i]) && i != --n) {
            metric_block_row(b, n, &row);
            block_store(b, i, &row);
        }
    }
    b->n = n;
    b->merged = b->merged < n ? b->merged : n;
    uint32_t cap = mem_grow_cap(0, n);
    if (n > 0 && cap < b->cap / 2)
        block_rebuild(m, b, *b, cap);
}

uint64_t metric_chunk_bytes(const struct metric_chunk *c, bool is_mapped)
{
    uint64_t bytes = 0;
    for (uint32_t i = 0; i < c->n; i++) {
        if (c->blocks[i].is_mapped == is_mapped)
            bytes += metric_block_bytes(&c->blocks[i], c->blocks[i].n);
    }
    return bytes;
}

void metric_chunk_renumber(struct metric_chunk *c, const uint32_t *numbers, uint32_t n)
{
    for (uint32_t k = 0; k < c->n; k++) {
        for (uint32_t i = 0; i < c->blocks[k].n; i++)
            store_combo(&c->blocks[k], i, numbers[metric_combo_below(&c->blocks[k], i, n)]);
    }
}

static void add_positions(struct mem *m, uint64_t **to, const uint64_t *positions)
{
    if (!*to)
        *to = mem_bitmap_new(m);
    for (uint32_t w = 0; w < CHUNK_WORDS; w++)
        (*to)[w] |= positions[w];
}

/* Mapped rows are not read: they are only marked, and their next file leaves them out. */
void metric_drop_chunk(struct mem *m, struct metric *x, uint32_t chunk, const uint64_t *gone)
{
    if (chunk >= x->n_chunks)
        return;
    struct metric_chunk *c = &x->chunks[chunk];
    uint32_t n = 0;
    if (c->is_sealed)
        add_positions(m, &c->gone_since_seal, gone);
    if (metric_chunk_bytes(c, true) > 0)
        add_positions(m, &c->gone, gone);
    for (uint32_t i = 0; i < c->n_totals; i++)
        c->totals[i].rows.gone = c->gone;
    for (uint32_t i = 0; i < c->n; i++) {
        if (c->blocks[i].is_mapped)
            c->blocks[i].gone = c->gone;
        else
            block_filter(m, &c->blocks[i], gone);
        if (c->blocks[i].n == 0)
            metric_block_close(m, &c->blocks[i]);
        else
            c->blocks[n++] = c->blocks[i];
    }
    c->n = n;
}

static uint64_t tuple_hash(const struct metric *x, const uint32_t *tuple)
{
    return hash64(bytes_of(tuple, x->n_enums * sizeof *tuple));
}

static uint32_t combo_slot(const struct metric *x, const uint32_t *tuple)
{
    const struct metric_combos *c = &x->combos;
    uint32_t i = (uint32_t)tuple_hash(x, tuple) & (c->n_slots - 1);
    while (c->slots[i] && memcmp(c->tuples + (size_t)(c->slots[i] - 1) * x->n_enums, tuple,
                                 x->n_enums * sizeof *tuple) != 0)
        i = (i + 1) & (c->n_slots - 1);
    return i;
}

void metric_rehash_combos(struct mem *m, struct metric *x, uint32_t n_slots)
{
    struct metric_combos *c = &x->combos;
    (void)mem_resize(m, c->slots, c->n_slots * sizeof *c->slots, 0);
    c->slots = mem_resize_zero(m, NULL, 0, n_slots * sizeof *c->slots);
    c->n_slots = n_slots;
    for (uint32_t i = 0; i < c->n; i++) {
        if (c->marks[i] == COMBO_FREE)
            continue;
        uint32_t at = (uint32_t)tuple_hash(x, c->tuples + (size_t)i * x->n_enums) & (n_slots - 1);
        while (c->slots[at])
            at = (at + 1) & (n_slots - 1);
        c->slots[at] = i + 1;
    }
}

/* Moves later entries of the slot's run back, as dict.c does. */
void metric_free_combo(struct metric *x, uint32_t combo)
{
    struct metric_combos *c = &x->combos;
    uint32_t *tuple = c->tuples + (size_t)combo * x->n_enums;
    uint32_t mask = c->n_slots - 1, gap = combo_slot(x, tuple);
    for (uint32_t k = (gap + 1) & mask; c->slots[k]; k = (k + 1) & mask) {
        uint32_t home = (uint32_t)tuple_hash(x, c->tuples + (size_t)(c->slots[k] - 1) * x->n_enums);
        if (((k - home) & mask) >= ((k - gap) & mask)) {
            c->slots[gap] = c->slots[k];
            gap = k;
        }
    }
    c->slots[gap] = 0;
    c->marks[combo] = COMBO_FREE;
    memset(tuple, 0, x->n_enums * sizeof *tuple);
}

static void combos_grow(struct mem *m, struct metric *x)
{
    struct metric_combos *c = &x->combos;
    size_t size = x->n_enums * sizeof *c->tuples;
    if (c->n == c->cap) {
        uint32_t cap = mem_grow_cap(c->cap, c->n + 1);
        c->tuples = mem_resize(m, c->tuples, c->cap * size, cap * size);
        c->marks = mem_resize(m, c->marks, c->cap, cap);
        c->cap = cap;
    }
    if ((uint64_t)(c->n + 1) * 4 > (uint64_t)c->n_slots * 3)
        metric_rehash_combos(m, x, c->n_slots ? c->n_slots * 2 : 8);
}

static uint32_t take_combo(struct metric_combos *c)
{
    while (c->first_free < c->n && c->marks[c->first_free] != COMBO_FREE)
        c->first_free++;
    c->n += c->first_free == c->n;
    c->marks[c->first_free] = COMBO_USED;
    return c->first_free++;
}

uint32_t metric_combo_of(struct mem *m, struct metric *x, const uint32_t *tuple)
{
    if (x->n_enums == 0)
        return 0;
    struct metric_combos *c = &x->combos;
    combos_grow(m, x);
    uint32_t slot = combo_slot(x, tuple);
    if (c->slots[slot] == 0) {
        uint32_t combo = take_combo(c);
        memcpy(c->tuples + (size_t)combo * x->n_enums, tuple, x->n_enums * sizeof *tuple);
        c->slots[slot] = combo + 1;
    }
    metric_combo_seen(c, c->slots[slot] - 1);
    return c->slots[slot] - 1;
}

void metric_skip_combo(struct mem *m, struct metric *x)
{
    struct metric_combos *c = &x->combos;
    combos_grow(m, x);
    memset(c->tuples + (size_t)c->n * x->n_enums, 0, x->n_enums * sizeof *c->tuples);
    c->marks[c->n] = COMBO_FREE;
    c->first_free = ++c->n;
}

void metric_reuse_combos(struct metric *x)
{
    x->combos.first_free = 0;
}

static void combos_close(struct mem *m, struct metric *x)
{
    for (uint32_t i = 0; i < x->n_enums; i++)
        dict_close(m, &x->values[i]);
    (void)mem_resize(m, x->combos.tuples, (size_t)x->combos.cap * x->n_enums * sizeof(uint32_t), 0);
    (void)mem_resize(m, x->combos.marks, x->combos.cap, 0);
    (void)mem_resize(m, x->combos.slots, x->combos.n_slots * sizeof(uint32_t), 0);
}

void metric_close(struct mem *m, struct metric *x)
{
    for (uint32_t i = 0; i < x->n_chunks; i++)
        metric_chunk_close(m, &x->chunks[i]);
    (void)mem_resize(m, x->chunks, x->n_chunks * sizeof *x->chunks, 0);
    combos_close(m, x);
    *x = (struct metric){0};
}

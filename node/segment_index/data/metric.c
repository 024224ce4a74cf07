#include "metric.h"

#include <base/hash.h>
#include <base/wide.h>

#include <assert.h>
#include <stdlib.h>
#include <string.h>

enum { METRIC_MERGE_MIN = 256, METRIC_INSERTION_MAX = 32 };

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
    x->combos[METRIC_OWN].width = x->n_enums;
}

/* Declared fields come before derived ones. */
static uint8_t n_own_enums(const struct metric *x)
{
    uint8_t n = 0;
    for (size_t i = 0; i < x->event->n_fields; i++)
        n = (uint8_t)(n + (x->enum_of[i] >= 0));
    return n;
}

bool metric_may_part(const struct metric *x)
{
    return n_own_enums(x) > 0 && n_own_enums(x) < x->n_enums;
}

void metric_part(struct metric *x)
{
    assert(metric_may_part(x) && x->combos[METRIC_OWN].cap == 0);
    x->combos[METRIC_CARRIED].first = x->combos[METRIC_OWN].width = n_own_enums(x);
    x->combos[METRIC_CARRIED].width = (uint8_t)(x->n_enums - n_own_enums(x));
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
    size_t row = 2u + b->combo_width + b->count_width + b->detail_width + b->carried_width;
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
    out->combos[METRIC_OWN] = metric_combo_at(b, METRIC_OWN, i);
    out->combos[METRIC_CARRIED] = metric_combo_at(b, METRIC_CARRIED, i);
    out->count = metric_count_at(b, i);
    out->detail = metric_detail_at(b, i);
    for (uint32_t k = 0; k < b->n_sums; k++)
        out->sums[k] = metric_sum_at(b, k, i);
}

static void store_combo(struct metric_block *b, enum metric_side side, size_t at, uint32_t combo)
{
    const uint8_t width = metric_combo_width(b, side);
    if (width == 0)
        return;
    uint8_t *p = b->data + (metric_combo_column(b, side) - b->data);
    if (width == 1)
        p[at] = (uint8_t)combo;
    else if (width == 2)
        ((uint16_t *)(void *)p)[at] = (uint16_t)combo;
    else
        ((uint32_t *)(void *)p)[at] = combo;
}

/* Writes a row that fits the block's widths. */
static void block_store(struct metric_block *b, uint32_t i, const struct metric_row *row)
{
    size_t at = (size_t)i;
    ((uint16_t *)(void *)b->data)[at] = row->low;
    store_combo(b, METRIC_OWN, at, row->combos[METRIC_OWN]);
    store_combo(b, METRIC_CARRIED, at, row->combos[METRIC_CARRIED]);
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

static uint8_t wider(uint8_t a, uint8_t b)
{
    return a > b ? a : b;
}

static uint8_t width_of_combo(uint32_t combo)
{
    return combo == 0 ? 0 : combo <= UINT8_MAX ? 1 : combo <= UINT16_MAX ? 2 : 4;
}

static uint8_t width_of_detail(uint64_t detail)
{
    return detail == 0 ? 0 : detail >> 32 ? 5 : detail >> 24 ? 4 : 3;
}

static uint8_t width_of_count(int32_t count)
{
    return count < INT8_MIN || count > INT8_MAX ? 4 : 1;
}

static uint16_t wide_sums_of(const struct metric_row *row, uint32_t n_sums)
{
    uint16_t wide = 0;
    for (uint32_t k = 0; k < n_sums; k++) {
        int64_t cents = row->sums[k] / METRIC_CENT;
        if (row->sums[k] % METRIC_CENT != 0 || cents < INT32_MIN || cents > INT32_MAX)
            wide |= (uint16_t)(1u << k);
    }
    return wide;
}

static bool row_fits(const struct metric_block *b, const struct metric_row *row)
{
    return width_of_combo(row->combos[METRIC_OWN]) <= b->combo_width &&
           width_of_combo(row->combos[METRIC_CARRIED]) <= b->carried_width &&
           width_of_count(row->count) <= b->count_width &&
           width_of_detail(row->detail) <= b->detail_width &&
           !(wide_sums_of(row, b->n_sums) & ~b->wide_sums);
}

/* The widths needed for the rows of `b` and the new row. */
static struct metric_block widths_for(const struct metric_block *b, const struct metric_row *row)
{
    struct metric_block w = *b;
    w.combo_width = wider(w.combo_width, width_of_combo(row->combos[METRIC_OWN]));
    w.carried_width = wider(w.carried_width, width_of_combo(row->combos[METRIC_CARRIED]));
    w.count_width = wider(w.count_width, width_of_count(row->count));
    w.detail_width = wider(w.detail_width, width_of_detail(row->detail));
    w.wide_sums |= wide_sums_of(row, b->n_sums);
    return w;
}

static bool same_widths(const struct metric_block *a, const struct metric_block *b)
{
    return a->combo_width == b->combo_width && a->count_width == b->count_width &&
           a->wide_sums == b->wide_sums && a->detail_width == b->detail_width &&
           a->carried_width == b->carried_width;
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
    uint8_t widths[5 + EVENT_FIELDS_MAX] = {2, to->combo_width, to->count_width};
    size_t before = 0;
    for (uint32_t k = 0; k < to->n_sums; k++)
        widths[3 + k] = (uint8_t)metric_sum_width(to, k);
    widths[3 + to->n_sums] = to->detail_width;
    widths[4 + to->n_sums] = to->carried_width;
    for (uint32_t k = 0; k < 5u + to->n_sums && from->n > 0; before += widths[k++])
        memcpy(to->data + before * to->cap + (size_t)widths[k] * to->n,
               from->data + before * from->cap, (size_t)widths[k] * from->n);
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
        to.combo_width = wider(to.combo_width, b->combo_width);
        to.carried_width = wider(to.carried_width, b->carried_width);
        to.count_width = wider(to.count_width, b->count_width);
        to.wide_sums |= b->wide_sums;
        to.detail_width = wider(to.detail_width, b->detail_width);
    }
    to.cap = mem_grow_cap(0, rows);
    to.data = mem_resize(m, NULL, 0, metric_block_bytes(&to, to.cap));
    for (uint32_t i = 0; i < n; i++)
        copy_rows(&to, &blocks[i]);
    return to;
}

void metric_block_push(struct mem *m, struct metric_block *b, const struct metric_row *row)
{
    if (b->n == b->cap || !row_fits(b, row))
        block_rebuild(m, b, widths_for(b, row),
                      b->n == b->cap ? mem_grow_cap(b->cap, b->n + 1) : b->cap);
    block_store(b, b->n++, row);
}

struct sort_key {
    uint64_t key;
    uint32_t event; /* a hash of the carried combination, and of a single event */
    uint32_t row;
};

static struct sort_key sort_key_of(const struct metric_block *b, uint32_t i)
{
    uint64_t hash = metric_detail_at(b, i);
    for (uint32_t k = 0; k < b->n_sums && hash != 0; k++)
        hash = hash_u64(hash) ^ (uint64_t)metric_number_at(b, k, i);
    return (struct sort_key){
        .key = (uint64_t)metric_positions(b)[i] << 32 | metric_combo_at(b, METRIC_OWN, i),
        .event = (hash ? (uint32_t)hash_u64(hash) : 0) ^ metric_combo_at(b, METRIC_CARRIED, i),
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

/* A stable sort by one byte of the keys. */
static void sort_by_byte(const struct sort_key *from, struct sort_key *to, uint32_t n, int shift)
{
    uint32_t starts[UINT8_MAX + 2] = {0};
    for (uint32_t i = 0; i < n; i++)
        starts[(uint8_t)(from[i].key >> shift) + 1]++;
    for (uint32_t i = 0; i < UINT8_MAX; i++)
        starts[i + 1] += starts[i];
    for (uint32_t i = 0; i < n; i++)
        to[starts[(uint8_t)(from[i].key >> shift)]++] = from[i];
}

static void sort_one_member(struct sort_key *keys, uint32_t n)
{
    if (n > METRIC_INSERTION_MAX) {
        qsort(keys, n, sizeof *keys, compare_keys);
        return;
    }
    for (uint32_t i = 1, k; i < n; i++) {
        const struct sort_key key = keys[i];
        for (k = i; k > 0 && compare_keys(&key, &keys[k - 1]) < 0; k--)
            keys[k] = keys[k - 1];
        keys[k] = key;
    }
}

/* `keys` has room for twice the rows. */
static void sort_rows(const struct metric_block *b, struct sort_key *keys)
{
    const uint32_t n = b->n;
    for (uint32_t i = 0; i < n; i++)
        keys[i] = sort_key_of(b, i);
    sort_by_byte(keys, keys + n, n, 32);
    sort_by_byte(keys + n, keys, n, 40);
    for (uint32_t from = 0, to = 0; from < n; from = to) {
        while (to < n && keys[to].key >> 32 == keys[from].key >> 32)
            to++;
        sort_one_member(keys + from, to - from);
    }
}

/* Do both carry the same, and are they bulk or of equal events? Both are of one member and own
 * combination. */
static bool rows_are_alike(const struct metric_row *a, const struct metric_row *b, uint32_t n_sums)
{
    bool same = a->detail == b->detail && a->combos[METRIC_CARRIED] == b->combos[METRIC_CARRIED];
    for (uint32_t k = 0; k < n_sums && same && a->detail != 0; k++)
        same = (wide_t)a->sums[k] * b->count == (wide_t)b->sums[k] * a->count;
    return same;
}

/* Adds `from` to `into`. On overflow returns false and changes nothing. */
static bool row_join(struct metric_row *into, const struct metric_row *from, uint32_t n_sums)
{
    int32_t count;
    int64_t sum;
    bool overflow = __builtin_add_overflow(into->count, from->count, &count);
    for (uint32_t k = 0; k < n_sums; k++)
        overflow |= __builtin_add_overflow(into->sums[k], from->sums[k], &sum);
    if (overflow)
        return false;
    into->count = count;
    for (uint32_t k = 0; k < n_sums; k++)
        into->sums[k] += from->sums[k];
    return true;
}

static bool row_is_zero(const struct metric_row *row, uint32_t n_sums)
{
    bool zero = row->count == 0;
    for (uint32_t k = 0; k < n_sums; k++)
        zero = zero && row->sums[k] == 0;
    return zero;
}

void metric_block_merge(struct mem *m, struct metric_block *b)
{
    const size_t key_bytes = 2 * sizeof(struct sort_key) * b->n;
    struct sort_key *keys = mem_resize(m, NULL, 0, key_bytes);
    sort_rows(b, keys);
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
    (void)mem_resize(m, keys, key_bytes, 0);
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

uint32_t metric_totals_before(const struct metric_chunk *c, int64_t day)
{
    uint32_t n = 0;
    while (n < c->n_totals && c->totals[n].rows.day < day)
        n++;
    return n;
}

struct metric_partition *metric_partition_insert(struct mem *m, struct metric_chunk *c, uint32_t at)
{
    const size_t size = sizeof *c->partitions;
    c->partitions =
        mem_resize(m, c->partitions, c->n_partitions * size, (c->n_partitions + 1) * size);
    memmove(c->partitions + at + 1, c->partitions + at, (c->n_partitions++ - at) * size);
    return memset(&c->partitions[at], 0, size);
}

struct metric_chunk metric_partition_view(const struct metric_chunk *c, uint32_t at)
{
    assert(at < c->n_partitions);
    const int64_t from = at > 0 ? c->partitions[at - 1].last_day + INT64_C(1) : INT64_MIN;
    const int64_t end = c->partitions[at].last_day + INT64_C(1);
    const uint32_t block = metric_blocks_before(c, from), total = metric_totals_before(c, from);
    return (struct metric_chunk){.blocks = c->blocks ? c->blocks + block : NULL,
                                 .n = metric_blocks_before(c, end) - block,
                                 .totals = c->totals ? c->totals + total : NULL,
                                 .n_totals = metric_totals_before(c, end) - total,
                                 .partitions = c->partitions + at,
                                 .n_partitions = 1};
}

bool metric_chunk_has_gone(const struct metric_chunk *c)
{
    for (uint32_t i = 0; i < c->n_partitions; i++) {
        if (c->partitions[i].gone)
            return true;
    }
    return false;
}

struct metric_chunk *metric_ensure_chunk(struct mem *m, struct metric *x, uint32_t chunk)
{
    if (chunk >= x->n_chunks) {
        x->chunks = mem_resize_zero(m, x->chunks, x->n_chunks * sizeof *x->chunks,
                                    (chunk + 1) * sizeof *x->chunks);
        x->n_chunks = chunk + 1;
    }
    if (x->chunks[chunk].n_partitions == 0)
        metric_partition_insert(m, &x->chunks[chunk], 0)->last_day = INT32_MAX;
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

uint64_t metric_detail_of(int32_t day, int64_t second, uint32_t lacks)
{
    int64_t from = ((int64_t)day - 1) * METRIC_DAY_SECONDS;
    if (second == 0 || second <= from || second > from + METRIC_SECOND_MASK)
        return 0;
    const uint64_t detail = (uint64_t)(second - from) | (uint64_t)lacks << METRIC_SECOND_BITS;
    return detail & ((UINT64_C(1) << 40) - 1);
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

void metric_chunk_drop_totals(struct mem *m, struct metric_chunk *c, uint32_t at, uint32_t n)
{
    const size_t size = sizeof *c->totals;
    if (n == 0)
        return;
    memmove(c->totals + at, c->totals + at + n, (c->n_totals - at - n) * size);
    c->totals = mem_resize(m, c->totals, c->n_totals * size, (c->n_totals - n) * size);
    c->n_totals -= n;
}

/* Drops all that lies before a day, and the totals that begin before it. */
static void chunk_drop_days(struct mem *m, struct metric_chunk *c, int64_t day)
{
    const size_t size = sizeof *c->partitions;
    chunk_drop_blocks(m, c, metric_blocks_before(c, day));
    metric_chunk_drop_totals(m, c, 0, metric_totals_before(c, day));
    for (; c->n_partitions > 0 && c->partitions->last_day < day; c->n_partitions--) {
        mem_bitmap_free(m, c->partitions->gone);
        mem_bitmap_free(m, c->partitions->gone_since_seal);
        memmove(c->partitions, c->partitions + 1, (c->n_partitions - 1) * size);
        c->partitions =
            mem_resize(m, c->partitions, c->n_partitions * size, (c->n_partitions - 1) * size);
    }
}

void metric_chunk_close(struct mem *m, struct metric_chunk *c)
{
    chunk_drop_days(m, c, INT64_MAX);
    (void)mem_resize(m, c->blocks, c->cap * sizeof *c->blocks, 0);
    *c = (struct metric_chunk){0};
}

void metric_expire(struct mem *m, struct metric *x, int32_t from)
{
    if (from <= x->kept_from)
        return;
    metric_sweep_if_due(x, from);
    x->kept_from = from;
    for (uint32_t i = 0; i < x->n_chunks; i++)
        chunk_drop_days(m, &x->chunks[i], from);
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

static void add_positions(struct mem *m, uint64_t **to, const uint64_t *positions)
{
    if (!*to)
        *to = mem_bitmap_new(m);
    for (uint32_t w = 0; w < CHUNK_WORDS; w++)
        (*to)[w] |= positions[w];
}

/* Mapped rows are not read: they are only marked, and their next file leaves them out. */
static void mark_gone(struct mem *m, struct metric_chunk view, const uint64_t *gone)
{
    struct metric_partition *p = view.partitions;
    if (p->is_sealed)
        add_positions(m, &p->gone_since_seal, gone);
    if (metric_chunk_bytes(&view, true) > 0)
        add_positions(m, &p->gone, gone);
    for (uint32_t i = 0; i < view.n_totals; i++)
        view.totals[i].rows.gone = p->gone;
    for (uint32_t i = 0; i < view.n; i++)
        view.blocks[i].gone = view.blocks[i].is_mapped ? p->gone : NULL;
}

void metric_drop_chunk(struct mem *m, struct metric *x, uint32_t chunk, const uint64_t *gone)
{
    if (chunk >= x->n_chunks)
        return;
    struct metric_chunk *c = &x->chunks[chunk];
    uint32_t n = 0;
    for (uint32_t i = 0; i < c->n_partitions; i++)
        mark_gone(m, metric_partition_view(c, i), gone);
    for (uint32_t i = 0; i < c->n; i++) {
        if (!c->blocks[i].is_mapped)
            block_filter(m, &c->blocks[i], gone);
        if (c->blocks[i].n == 0)
            metric_block_close(m, &c->blocks[i]);
        else
            c->blocks[n++] = c->blocks[i];
    }
    c->n = n;
}

void metric_close(struct mem *m, struct metric *x)
{
    for (uint32_t i = 0; i < x->n_chunks; i++)
        metric_chunk_close(m, &x->chunks[i]);
    (void)mem_resize(m, x->chunks, x->n_chunks * sizeof *x->chunks, 0);
    for (uint32_t i = 0; i < x->n_enums; i++)
        dict_close(m, &x->values[i]);
    combos_close(m, &x->combos[METRIC_OWN]);
    combos_close(m, &x->combos[METRIC_CARRIED]);
    *x = (struct metric){0};
}

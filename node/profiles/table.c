/* Rows: 'D' be64 number, 'r', be32 row. Values: entries, each u64 hash, bytes value. An empty row
 * is not written. */
#include "table.h"
#include "machine_internal.h"

#include <assert.h>
#include <stdlib.h>

enum {
    ENTRIES_PER_ROW = 32, /* on average; rows that are not split yet have up to twice as many */
    ROWS_MAX = 1 << 24,
    PART_ROW = 'r'
};

static struct bytes row_key(struct machine *m, const struct table *t, uint32_t row)
{
    return key_of_part(m, KIND_PART(KIND_HASH_TABLE, PART_ROW), t->number, row, 4);
}

static uint32_t power_of_two_from(uint32_t n)
{
    uint32_t p = 1;
    while (p < n)
        p *= 2;
    return p;
}

static uint32_t place_of(uint64_t hash, uint32_t rows)
{
    uint32_t p = power_of_two_from(rows), at = (uint32_t)hash & (p - 1);
    return at < rows ? at : at & (p / 2 - 1);
}

uint32_t table_place(const struct table *t, uint64_t hash)
{
    return t->rows ? place_of(hash, t->rows) : 0;
}

bool table_has_room(const struct table *t, size_t n)
{
    return t->n + n <= (uint64_t)t->rows * ENTRIES_PER_ROW;
}

/* --- reading --- */

struct table_iter table_row(struct machine *m, const struct table *t, uint32_t row)
{
    struct table_memo *memo = &m->table_memo;
    struct bytes value = {0};
    if (row >= t->rows || t->n == 0)
        return (struct table_iter){m, reader_of(value)};
    if (memo->number == t->number && memo->row == row)
        return (struct table_iter){m, reader_of(memo->value)};
    (void)store_get(m->o.store, row_key(m, t, row), &value);
    if (memo->is_on)
        *memo = (struct table_memo){true, t->number, row, value};
    return (struct table_iter){m, reader_of(value)};
}

struct table_iter table_row_of(struct machine *m, const struct table *t, uint64_t hash)
{
    return table_row(m, t, table_place(t, hash));
}

bool table_next(struct table_iter *it, struct table_entry *out)
{
    if (!it->r.ok || reader_left(&it->r) == 0)
        return false;
    out->hash = reader_u64(&it->r);
    out->value = reader_bytes(&it->r);
    if (!it->r.ok)
        machine_damaged(it->m, "table");
    return it->r.ok;
}

/* --- writing --- */

static void put_entry(struct buf *out, const struct table_entry *e)
{
    buf_put_u64(out, e->hash);
    buf_put_bytes(out, e->value);
}

static void write_row(struct machine *m, const struct table *t, uint32_t row)
{
    m->table_memo.number = 0;
    if (m->row.len > 0)
        store_put(m->o.store, row_key(m, t, row), buf_bytes(&m->row));
    else
        store_del(m->o.store, row_key(m, t, row));
}

/* Adds one row by splitting an existing one. */
static void grow(struct machine *m, struct table *t)
{
    uint32_t fresh = t->rows++;
    if (t->n == 0)
        return;
    uint32_t from = fresh - power_of_two_from(fresh + 1) / 2;
    struct table_iter it = table_row(m, t, from);
    struct bytes all = arena_must_copy(&m->scratch, bytes_of(it.r.p, reader_left(&it.r)));
    for (int k = 0; k < 2; k++) {
        uint32_t row = k ? fresh : from;
        struct table_entry e = {0};
        it.r = reader_of(all);
        buf_reset(&m->row);
        while (table_next(&it, &e)) {
            if (place_of(e.hash, t->rows) == row)
                put_entry(&m->row, &e);
        }
        write_row(m, t, row);
    }
}

static void change_row(struct machine *m, struct table *t, uint32_t row,
                       const struct table_entry *entries, size_t n, table_drop_cb drop, void *ctx)
{
    struct table_iter it = table_row(m, t, row);
    struct table_entry e = {0};
    buf_reset(&m->row);
    if (!drop)
        buf_put(&m->row, it.r.p, reader_left(&it.r));
    while (drop && table_next(&it, &e)) {
        if (drop(ctx, &e))
            t->n--;
        else
            put_entry(&m->row, &e);
    }
    for (size_t i = 0; i < n; i++)
        put_entry(&m->row, &entries[i]);
    t->n += n;
    write_row(m, t, row);
}

static void change_rows(struct machine *m, struct table *t, const struct table_entry *entries,
                        size_t n, table_drop_cb drop, void *ctx)
{
    for (size_t i = 0, end; i < n; i = end) {
        for (end = i + 1; end < n && entries[end].row == entries[i].row;)
            end++;
        change_row(m, t, entries[i].row, entries + i, end - i, drop, ctx);
    }
}

static int by_row(const void *a, const void *b)
{
    const struct table_entry *x = a, *y = b;
    if (x->row != y->row)
        return x->row < y->row ? -1 : 1;
    if (x->hash != y->hash)
        return x->hash < y->hash ? -1 : 1;
    return x->place < y->place ? -1 : x->place > y->place; /* qsort need not be stable */
}

void table_add(struct machine *m, struct table *t, struct table_entry *entries, size_t n,
               table_drop_cb drop, void *ctx)
{
    if (n == 0)
        return;
    if (t->number == 0)
        *t = (struct table){.number = machine_new_handle(m), .rows = 1};
    while (!table_has_room(t, n))
        grow(m, t);
    for (size_t i = 0; i < n; i++) {
        entries[i].row = place_of(entries[i].hash, t->rows);
        entries[i].place = (uint32_t)i;
    }
    if (n > 1)
        qsort(entries, n, sizeof *entries, by_row);
    change_rows(m, t, entries, n, drop, ctx);
}

void table_append(struct machine *m, struct table *t, struct table_entry *entries, size_t n)
{
    assert(table_has_room(t, n));
    for (size_t i = 0; i < n; i++) { /* a stable sort by row */
        struct table_entry e = entries[i];
        size_t at = i;
        e.row = place_of(e.hash, t->rows);
        for (; at > 0 && entries[at - 1].row > e.row; at--)
            entries[at] = entries[at - 1];
        entries[at] = e;
    }
    change_rows(m, t, entries, n, NULL, NULL);
}

static bool has_hash(void *ctx, const struct table_entry *e)
{
    return e->hash == *(const uint64_t *)ctx;
}

void table_remove(struct machine *m, struct table *t, uint64_t hash)
{
    if (t->n > 0)
        change_row(m, t, place_of(hash, t->rows), NULL, 0, has_hash, &hash);
}

void table_delete(struct machine *m, struct table *t)
{
    m->table_memo.number = 0;
    for (uint32_t row = 0; row < t->rows; row++)
        store_del(m->o.store, row_key(m, t, row));
    *t = (struct table){0};
}

/* --- the header, embedded in other rows --- */

void table_put(struct buf *out, const struct table *t)
{
    buf_put_varint(out, t->number);
    buf_put_varint(out, t->rows);
    buf_put_varint(out, t->n);
}

bool table_take(struct reader *r, struct table *out)
{
    out->number = reader_varint(r);
    uint64_t rows = reader_varint(r);
    out->rows = (uint32_t)rows;
    out->n = reader_varint(r);
    return r->ok && rows <= ROWS_MAX && (out->number != 0) == (rows != 0);
}

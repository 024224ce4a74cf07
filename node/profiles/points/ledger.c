/* The ledger of a fragment: blocks 'F' handle 'L' number, each a run of (u32 counter, entry as in
 * proto/points.c) in the order of arrival. A late one follows u32 0 and the zigzag day on which it
 * arrived. An event rewrites the last block only. The oldest blocks
 * are deleted, so that a busy identity can still be sent in a merge. */
#include "points.h"

#include <base/hash.h>

#include <assert.h>
#include <stdlib.h>

enum { BLOCK_FULL_BYTES = 1024, BLOCKS_KEPT = 512 };

static struct bytes block_key(struct machine *m, uint64_t handle, uint32_t number)
{
    return key_of_part(m, KIND_LEDGER, handle, number, 4);
}

static struct bytes block_get(struct machine *m, uint64_t handle, const struct fragment *f,
                              uint32_t number)
{
    struct bytes block;
    if (fragment_part_get(m, f, block_key(m, handle, number), &block))
        return block;
    machine_damaged(m, "ledger");
    return bytes_of(NULL, 0);
}

static void block_begin(struct machine *m, uint64_t handle, struct fragment *f)
{
    if (f->ledger_blocks >= BLOCKS_KEPT)
        fragment_part_delete(m, f, block_key(m, handle, f->ledger_blocks - BLOCKS_KEPT));
    f->ledger_blocks++;
}

uint32_t ledger_rows(const struct fragment *f)
{
    return f->ledger_blocks < BLOCKS_KEPT ? f->ledger_blocks : BLOCKS_KEPT;
}

static void append(struct machine *m, uint64_t handle, struct fragment *f, name_id counter,
                   const struct statement_entry *e, int32_t late_day)
{
    struct bytes last = {0};
    if (f->ledger_blocks > 0)
        last = block_get(m, handle, f, f->ledger_blocks - 1);
    buf_reset(&m->row);
    if (last.len > 0 && last.len < BLOCK_FULL_BYTES)
        buf_put(&m->row, last.data, last.len);
    else
        block_begin(m, handle, f);
    if (late_day) {
        buf_put_u32(&m->row, 0);
        buf_put_zigzag(&m->row, late_day);
    }
    buf_put_u32(&m->row, counter);
    statement_entry_put(&m->row, e);
    fragment_part_put(m, f, block_key(m, handle, f->ledger_blocks - 1), buf_bytes(&m->row));
}

struct bytes ledger_amounts(struct machine *m, struct bytes bookings)
{
    struct reader r = reader_of(bookings);
    struct booking b;
    buf_reset(&m->row);
    while (booking_next(&r, &b)) {
        const struct schema_trait *t = schema_trait_by_id(m->o.schema, b.counter);
        if (!t || !t->has_ledger)
            continue;
        buf_put_u32(&m->row, b.counter);
        buf_put_zigzag(&m->row, b.amount);
    }
    assert(r.ok); /* by bookings_are_valid */
    return arena_must_copy(&m->scratch, buf_bytes(&m->row));
}

struct bytes ledger_with_write_offs(struct machine *m, struct bytes facts, struct bytes amounts)
{
    struct fact f;
    if (facts.len == 0)
        return amounts;
    buf_reset(&m->row);
    for (struct facts_iter it = facts_iter_of(facts); facts_next(&it, &f);) {
        const struct schema_trait *t = schema_trait_by_id(m->o.schema, f.name);
        if (f.kind != FACT_SUM || !t || !t->has_ledger)
            continue;
        buf_put_u32(&m->row, 0);
        buf_put_u32(&m->row, f.name);
        buf_put_zigzag(&m->row, f.number);
    }
    buf_put(&m->row, amounts.data, amounts.len);
    return arena_must_copy(&m->scratch, buf_bytes(&m->row));
}

/* The mark is a write-off of the counter 0, with the day as its amount. */
struct bytes ledger_as_late(struct machine *m, struct bytes amounts)
{
    if (amounts.len == 0)
        return amounts;
    buf_reset(&m->row);
    buf_put_u64(&m->row, 0);
    buf_put_zigzag(&m->row, m->today);
    buf_put(&m->row, amounts.data, amounts.len);
    return arena_must_copy(&m->scratch, buf_bytes(&m->row));
}

void ledger_book(struct machine *m, uint64_t handle, struct fragment *f, const struct arrival *a)
{
    struct statement_entry e = {
        .day = (int32_t)a->day, .ts = a->ts, .source = a->source, .message_id = a->message_id};
    int32_t late_day = 0;
    for (struct reader r = reader_of(a->amounts); r.ok && reader_left(&r) > 0;) {
        name_id counter = reader_u32(&r);
        e.source = counter ? a->source : bytes_of_str(STATEMENT_WRITTEN_OFF);
        counter = counter ? counter : reader_u32(&r);
        e.amount = reader_zigzag(&r);
        if (r.ok && counter == 0)
            late_day = (int32_t)e.amount;
        else if (r.ok)
            append(m, handle, f, counter, &e, late_day);
        else
            machine_damaged(m, "inbox");
    }
}

struct bytes ledger_export(struct machine *m, uint64_t handle, const struct fragment *f)
{
    return ledger_export_newest(m, handle, f, ledger_rows(f));
}

struct bytes ledger_export_newest(struct machine *m, uint64_t handle, const struct fragment *f,
                                  uint32_t rows)
{
    assert(rows <= ledger_rows(f));
    buf_reset(&m->join);
    for (uint32_t i = f->ledger_blocks - rows; i < f->ledger_blocks; i++) {
        struct bytes block = block_get(m, handle, f, i);
        buf_put(&m->join, block.data, block.len);
    }
    return arena_must_copy(&m->scratch, buf_bytes(&m->join));
}

bool ledger_next_booked(struct reader *r, name_id *counter, struct statement_entry *out,
                        int32_t *late_day)
{
    if (reader_left(r) == 0)
        return false;
    *counter = reader_u32(r);
    *late_day = *counter ? 0 : (int32_t)reader_zigzag(r);
    *counter = *counter ? *counter : reader_u32(r);
    return statement_entry_take(r, out);
}

bool ledger_next(struct reader *r, name_id *counter, struct statement_entry *out)
{
    return ledger_next_booked(r, counter, out, &(int32_t){0});
}

bool ledger_check(struct bytes entries)
{
    struct reader r = reader_of(entries);
    struct statement_entry e;
    name_id counter;
    while (ledger_next(&r, &counter, &e))
        ;
    return r.ok;
}

void ledger_import(struct machine *m, uint64_t handle, struct fragment *f, struct bytes entries)
{
    struct reader r = reader_of(entries);
    struct statement_entry e;
    name_id counter;
    assert(f->ledger_blocks == 0);
    for (const uint8_t *start = r.p; ledger_next(&r, &counter, &e);) {
        struct bytes block = bytes_of(start, (size_t)(r.p - start));
        if (block.len < BLOCK_FULL_BYTES && reader_left(&r) > 0)
            continue;
        block_begin(m, handle, f);
        fragment_part_put(m, f, block_key(m, handle, f->ledger_blocks - 1), block);
        start = r.p;
    }
    assert(r.ok); /* by ledger_check */
}

void ledger_drop(struct machine *m, uint64_t handle, const struct fragment *f)
{
    for (uint32_t i = f->ledger_blocks - ledger_rows(f); i < f->ledger_blocks; i++)
        store_del(m->o.store, block_key(m, handle, i));
}

/* --- for the undo of an import --- */

size_t ledger_count_amounts(struct bytes amounts)
{
    size_t n = 0;
    for (struct reader r = reader_of(amounts); r.ok && reader_left(&r) > 0;) {
        const name_id counter = reader_u32(&r);
        n += counter != 0 || reader_u32(&r) != 0; /* a write-off, or the mark of late points */
        (void)reader_zigzag(&r);
    }
    return n;
}

uint64_t ledger_key(struct bytes message_id, msec_t ts)
{
    return hash_u64(hash64(message_id) + (uint64_t)ts);
}

static int by_key(const void *a, const void *b)
{
    const struct ledger_removal *x = a, *y = b;
    return (x->key > y->key) - (x->key < y->key);
}

/* Sorts them, and adds up those of one key. Returns their new number. */
static size_t unite_removals(struct ledger_removal *all, size_t n)
{
    size_t last = 0;
    qsort(all, n, sizeof *all, by_key);
    for (size_t i = 1; i < n; i++) {
        if (all[i].key == all[last].key)
            all[last].n += all[i].n;
        else
            all[++last] = all[i];
    }
    return last + 1;
}

void ledger_remove(struct machine *m, uint64_t handle, struct fragment *f,
                   struct ledger_removal *removals, size_t n)
{
    struct statement_entry e;
    name_id counter;
    if (n == 0)
        return;
    assert(f->n_joined == 0);
    n = unite_removals(removals, n);
    struct reader r = reader_of(ledger_export(m, handle, f));
    buf_reset(&m->join);
    for (const uint8_t *start = r.p; ledger_next(&r, &counter, &e); start = r.p) {
        const struct ledger_removal like = {.key = ledger_key(e.message_id, e.ts)};
        struct ledger_removal *removal = bsearch(&like, removals, n, sizeof like, by_key);
        if (removal && removal->n > 0)
            removal->n--;
        else
            buf_put(&m->join, start, (size_t)(r.p - start));
    }
    if (!r.ok)
        machine_damaged(m, "ledger");
    ledger_drop(m, handle, f);
    f->ledger_blocks = 0;
    ledger_import(m, handle, f, arena_must_copy(&m->scratch, buf_bytes(&m->join)));
}

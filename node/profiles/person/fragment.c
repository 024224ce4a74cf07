/* The row of a fragment: with layers or notes first FORM_WITH_IMPORTS, the table of notes and bytes
 * layers. With an inbox FORM_WITH_INBOX and the u64 One-ID of its owner. Then
 * message ids, varint 2 * ledger blocks + has_link, varint n, n u16 buckets, and to its end facts.
 */
#include "points.h"

/* A row of cells or of the ledger that differs from the store's. */
struct fragment_part {
    struct fragment_part *next;
    struct bytes key, value;
    bool is_deleted;
};

bool fragment_take(struct machine *m, struct bytes row, struct fragment *out)
{
    struct reader r = reader_of(row);
    *out = (struct fragment){0};
    if (row.len > 0 && row.data[0] == FORM_WITH_IMPORTS) {
        (void)reader_u8(&r);
        r.ok = table_take(&r, &out->notes);
        out->layers = reader_bytes(&r);
    }
    if (reader_left(&r) > 0 && r.p[0] == FORM_WITH_INBOX) {
        (void)reader_u8(&r);
        out->inbox = reader_u64(&r);
    }
    bool has_memory = memory_take(&r, &out->memory);
    uint64_t blocks_and_link = reader_varint(&r);
    out->ledger_blocks = (uint32_t)(blocks_and_link >> 1);
    out->has_link = blocks_and_link & 1;
    uint64_t n = reader_varint(&r);
    if (!has_memory || !r.ok || n > reader_left(&r) / 2) {
        machine_damaged(m, "fragment");
        return false;
    }
    out->n_buckets = (size_t)n;
    if (n)
        out->buckets = arena_must(&m->scratch, out->n_buckets * sizeof *out->buckets);
    for (size_t i = 0; i < out->n_buckets; i++)
        out->buckets[i] = (int16_t)reader_u16(&r);
    out->facts = bytes_of(r.p, reader_left(&r));
    return true;
}

void fragment_encode(const struct fragment *f, struct buf *out)
{
    if (fragment_has_imports(f)) {
        buf_put_u8(out, FORM_WITH_IMPORTS);
        table_put(out, &f->notes);
        buf_put_bytes(out, f->layers);
    }
    if (f->inbox && !f->is_large) {
        buf_put_u8(out, FORM_WITH_INBOX);
        buf_put_u64(out, f->inbox);
    }
    memory_put(out, &f->memory);
    buf_put_varint(out, (uint64_t)f->ledger_blocks << 1 | f->has_link);
    buf_put_varint(out, f->n_buckets);
    for (size_t i = 0; i < f->n_buckets; i++)
        buf_put_u16(out, (uint16_t)f->buckets[i]);
    buf_put(out, f->facts.data, f->facts.len);
}

bool fragment_find_stored(struct machine *m, uint64_t handle, struct fragment *out)
{
    struct bytes row;
    if (store_get(m->o.store, key_of_number(m, KIND_FRAGMENT, handle), &row))
        return fragment_take(m, row, out);
    *out = (struct fragment){0};
    return false;
}

bool fragment_find(struct machine *m, uint64_t handle, struct fragment *out)
{
    if (!fragment_find_stored(m, handle, out))
        return false;
    if (out->inbox)
        inbox_join(m, handle, out);
    return true;
}

bool fragment_get(struct machine *m, uint64_t handle, struct fragment *out)
{
    if (fragment_find(m, handle, out))
        return true;
    machine_damaged(m, "fragment");
    return false;
}

void fragment_put(struct machine *m, uint64_t handle, const struct fragment *f)
{
    if (f->inbox)
        inbox_remove(m, handle, f);
    for (const struct fragment_part *part = f->parts; part; part = part->next) {
        if (part->is_deleted)
            store_del(m->o.store, part->key);
        else
            store_put(m->o.store, part->key, part->value);
    }
    struct fragment pruned = *f;
    pruned.facts = pending_pruned(m, f->facts);
    buf_reset(&m->row);
    fragment_encode(&pruned, &m->row);
    store_put(m->o.store, key_of_number(m, KIND_FRAGMENT, handle), buf_bytes(&m->row));
}

bool fragment_has_foreign_events(const struct machine *m, const struct fragment *f)
{
    return f->n_joined > 0 && profile_is_foreign(m, f->inbox);
}

struct memory fragment_drop(struct machine *m, uint64_t handle)
{
    struct fragment f;
    if (fragment_find_stored(m, handle, &f))
        behaviour_drop(m, handle, &f);
    else
        machine_damaged(m, "fragment");
    ledger_drop(m, handle, &f);
    if (f.notes.n > 0)
        table_delete(m, &f.notes);
    store_del(m->o.store, key_of_number(m, KIND_FRAGMENT, handle));
    return f.memory;
}

/* --- parts --- */

static struct fragment_part *find_part(const struct fragment *f, struct bytes key)
{
    struct fragment_part *part = f->parts;
    while (part && !bytes_equal(part->key, key))
        part = part->next;
    return part;
}

static struct fragment_part *change_part(struct machine *m, struct fragment *f, struct bytes key)
{
    struct fragment_part *part = find_part(f, key);
    if (part)
        return part;
    part = arena_must(&m->scratch, sizeof *part);
    *part = (struct fragment_part){.next = f->parts, .key = arena_must_copy(&m->scratch, key)};
    return f->parts = part;
}

bool fragment_part_get(struct machine *m, const struct fragment *f, struct bytes key,
                       struct bytes *value)
{
    const struct fragment_part *part = find_part(f, key);
    if (!part)
        return store_get(m->o.store, key, value);
    *value = part->value;
    return !part->is_deleted;
}

void fragment_part_put(struct machine *m, struct fragment *f, struct bytes key, struct bytes value)
{
    if (f->n_joined == 0) {
        store_put(m->o.store, key, value);
        return;
    }
    struct fragment_part *part = change_part(m, f, key);
    part->value = arena_must_copy(&m->scratch, value);
    part->is_deleted = false;
}

void fragment_part_delete(struct machine *m, struct fragment *f, struct bytes key)
{
    if (f->n_joined == 0)
        store_del(m->o.store, key);
    else
        change_part(m, f, key)->is_deleted = true;
}

#include "dict.h"

#include <base/hash.h>

#include <assert.h>
#include <string.h>

enum { TABLES = 256, ONE_TABLE_MAX = 4096, TABLE_CAP_MIN = 8, TEXTS_ROOM_MIN = 64 };

struct __attribute__((packed)) dict_slot {
    uint8_t mark; /* a byte of the hash, so that few other texts are read; 0: empty */
    uint32_t id;
};

struct dict_table {
    struct dict_slot *slots;
    uint32_t n, cap;
};

/* --- tables --- */

static struct dict_table *table_of(const struct dict_packed *p, uint64_t hash)
{
    return &p->tables[hash >> 56 & (p->n_tables - 1)];
}

static uint32_t home_of(const struct dict_table *t, uint64_t hash)
{
    return (uint32_t)((hash & UINT32_MAX) * t->cap >> 32);
}

static uint32_t step(const struct dict_table *t, uint32_t i)
{
    return i + 1 == t->cap ? 0 : i + 1;
}

static uint8_t mark_of(uint64_t hash)
{
    const uint8_t mark = (uint8_t)(hash >> 40);
    return mark ? mark : 1;
}

static uint64_t hash_of(const struct dict_packed *p, uint32_t id)
{
    return hash64(dict_packed_text(p, id));
}

static void put_slot(struct dict_table *t, uint64_t hash, uint32_t id)
{
    uint32_t i = home_of(t, hash);
    while (t->slots[i].mark)
        i = step(t, i);
    t->slots[i] = (struct dict_slot){mark_of(hash), id};
    t->n++;
}

static void insert(struct mem *m, struct dict_packed *p, uint64_t hash, uint32_t id)
{
    struct dict_table *t = table_of(p, hash);
    if ((uint64_t)(t->n + 1) * 8 > (uint64_t)t->cap * 7) {
        struct dict_table grown = {.cap = t->cap ? t->cap + t->cap / 2 : TABLE_CAP_MIN};
        grown.slots = mem_resize_zero(m, NULL, 0, grown.cap * sizeof *grown.slots);
        for (uint32_t i = 0; i < t->cap; i++) {
            if (t->slots[i].mark)
                put_slot(&grown, hash_of(p, t->slots[i].id), t->slots[i].id);
        }
        (void)mem_resize(m, t->slots, t->cap * sizeof *t->slots, 0);
        *t = grown;
    }
    put_slot(t, hash, id);
}

/* Moves later entries of the slot's run back (linear probing without tombstones). */
static void remove_slot(struct dict_packed *p, uint32_t id)
{
    const uint64_t hash = hash_of(p, id);
    struct dict_table *t = table_of(p, hash);
    uint32_t gap = home_of(t, hash);
    while (t->slots[gap].id != id)
        gap = step(t, gap);
    for (uint32_t k = step(t, gap); t->slots[k].mark; k = step(t, k)) {
        const uint32_t home = home_of(t, hash_of(p, t->slots[k].id));
        if ((k + t->cap - home) % t->cap >= (k + t->cap - gap) % t->cap) {
            t->slots[gap] = t->slots[k];
            gap = k;
        }
    }
    t->slots[gap] = (struct dict_slot){0};
    t->n--;
}

static void close_tables(struct mem *m, struct dict_packed *p)
{
    for (struct dict_table *t = p->tables; t < p->tables + p->n_tables; t++)
        (void)mem_resize(m, t->slots, t->cap * sizeof *t->slots, 0);
    (void)mem_resize(m, p->tables, p->n_tables * sizeof *p->tables, 0);
}

static void open_tables(struct mem *m, struct dict *d, uint32_t n)
{
    struct dict_packed *p = d->packed;
    p->tables = mem_resize_zero(m, NULL, 0, n * sizeof *p->tables);
    p->n_tables = n;
    for (uint32_t id = 0; id < d->n; id++) {
        if (dict_packed_has(p, id))
            insert(m, p, hash_of(p, id), id);
    }
}

static uint32_t find(const struct dict_packed *p, struct bytes text, uint64_t hash)
{
    const struct dict_table *t = table_of(p, hash);
    for (uint32_t i = home_of(t, hash); t->cap > 0 && t->slots[i].mark; i = step(t, i)) {
        if (t->slots[i].mark == mark_of(hash) &&
            bytes_equal(dict_packed_text(p, t->slots[i].id), text))
            return t->slots[i].id;
    }
    return DICT_NONE;
}

uint32_t dict_packed_find(const struct dict *d, struct bytes text)
{
    return find(d->packed, text, hash64(text));
}

/* --- values --- */

static void resize_texts(struct mem *m, struct dict_packed *p, size_t need)
{
    const size_t room = need + need / 8 + TEXTS_ROOM_MIN;
    p->texts = mem_resize(m, p->texts, p->room, room);
    p->room = room;
}

static void append(struct mem *m, struct dict_packed *p, uint32_t id, struct bytes text)
{
    assert(text.len < DICT_PACKED_LEN_MASK);
    if (p->len + text.len > p->room)
        resize_texts(m, p, p->len + text.len);
    if (text.len > 0)
        memcpy(p->texts + p->len, text.data, text.len);
    p->spans[id] = (uint64_t)p->len << DICT_PACKED_LEN_BITS | text.len;
    p->len += text.len;
}

static uint32_t take_id(struct mem *m, struct dict *d)
{
    struct dict_packed *p = d->packed;
    if (d->free_head) {
        const uint32_t id = d->free_head - 1;
        d->free_head = (uint32_t)(p->spans[id] >> DICT_PACKED_LEN_BITS);
        return id;
    }
    if (d->n == d->cap) {
        const uint32_t cap = d->cap + d->cap / 8 + 8;
        p->spans = mem_resize(m, p->spans, d->cap * sizeof *p->spans, cap * sizeof *p->spans);
        d->cap = cap;
    }
    return d->n++;
}

uint32_t dict_packed_find_or_add(struct mem *m, struct dict *d, struct bytes text)
{
    if (!d->packed) {
        assert(d->n == 0);
        d->packed = mem_resize_zero(m, NULL, 0, sizeof *d->packed);
        resize_texts(m, d->packed, 0);
        open_tables(m, d, 1);
    }
    const uint64_t hash = hash64(text);
    uint32_t id = find(d->packed, text, hash);
    if (id != DICT_NONE)
        return id;
    if (d->used == ONE_TABLE_MAX && d->packed->n_tables == 1) {
        close_tables(m, d->packed);
        open_tables(m, d, TABLES);
    }
    id = take_id(m, d);
    append(m, d->packed, id, text);
    insert(m, d->packed, hash, id);
    d->used++;
    d->changes++;
    return id;
}

static void drop(struct dict *d, uint32_t id)
{
    struct dict_packed *p = d->packed;
    const size_t len = dict_packed_text(p, id).len;
    dict_forget_place(d, id);
    remove_slot(p, id);
    memset(p->texts + (p->spans[id] >> DICT_PACKED_LEN_BITS), 0, len);
    p->dropped += len;
    p->spans[id] = (uint64_t)d->free_head << DICT_PACKED_LEN_BITS | DICT_PACKED_LEN_MASK;
    d->free_head = id + 1;
    d->used--;
    d->changes++;
}

static void close_gaps(struct mem *m, struct dict *d)
{
    struct dict_packed *p = d->packed;
    const struct dict_packed old = *p;
    p->texts = NULL;
    p->len = p->room = p->dropped = 0;
    resize_texts(m, p, old.len - old.dropped);
    for (uint32_t id = 0; id < d->n; id++) {
        if (dict_packed_has(p, id))
            append(m, p, id, dict_packed_text(&old, id));
    }
    (void)mem_resize(m, old.texts, old.room, 0);
}

void dict_packed_keep(struct mem *m, struct dict *d, const uint64_t *used)
{
    for (uint32_t id = 0; id < d->n; id++) {
        if (!bit_get(used, id + 1) && dict_packed_has(d->packed, id))
            drop(d, id);
    }
    if (d->packed && d->packed->dropped > d->packed->len / 4)
        close_gaps(m, d);
}

size_t dict_packed_bytes(const struct dict *d)
{
    const struct dict_packed *p = d->packed;
    if (!p)
        return 0;
    size_t bytes = sizeof *p + d->cap * sizeof *p->spans + p->room;
    for (const struct dict_table *t = p->tables; t < p->tables + p->n_tables; t++)
        bytes += sizeof *t + t->cap * sizeof *t->slots;
    return bytes;
}

void dict_packed_close(struct mem *m, struct dict *d)
{
    struct dict_packed *p = d->packed;
    close_tables(m, p);
    (void)mem_resize(m, p->texts, p->room, 0);
    (void)mem_resize(m, p->spans, d->cap * sizeof *p->spans, 0);
    (void)mem_resize(m, p, sizeof *p, 0);
    *d = (struct dict){.changes = d->changes + 1};
}

#include "seen.h"

#include <base/pages.h>

#include <string.h>

enum { FIRST_CAP = 256, PROBES = 64, PROBES_WHEN_FULL = 4 };

static struct seen_entry *entry_at(const struct seen *s, size_t i)
{
    return (void *)(s->entries + (i & (s->cap - 1)) * s->entry_size);
}

/* While it grows, the old entries and twice as many exist together. */
static bool may_grow(const struct seen *s)
{
    return s->bytes_max && 3 * s->cap * s->entry_size <= s->bytes_max;
}

/* Once nearly all entries are taken, a long search would be paid for each new hash. */
static struct seen_entry *place(struct seen *s, uint32_t hash, uint32_t check)
{
    struct seen_entry *lightest = NULL;
    size_t probes = 8 * s->used > 7 * s->cap ? PROBES_WHEN_FULL : may_grow(s) ? s->cap : PROBES;
    for (size_t i = 0; i < probes; i++) {
        struct seen_entry *e = entry_at(s, hash + i);
        if (e->weight == 0 || (e->hash == hash && e->check == check)) {
            s->used += e->weight == 0;
            return e;
        }
        lightest = lightest && lightest->weight <= e->weight ? lightest : e;
    }
    s->has_forgotten = true;
    if (s->on_forget)
        s->on_forget(s->ctx, lightest);
    memset(lightest, 0, s->entry_size);
    return lightest;
}

static void grow(struct seen *s)
{
    struct seen grown = *s;
    grown.cap = s->cap ? 2 * s->cap : FIRST_CAP;
    grown.used = 0;
    grown.entries = pages_alloc_table(grown.cap * s->entry_size);
    if (!grown.entries) {
        s->bytes_max = 0;
        return;
    }
    for (size_t i = 0; i < s->cap; i++) {
        const struct seen_entry *e = entry_at(s, i);
        if (e->weight)
            memcpy(place(&grown, e->hash, e->check), e, s->entry_size);
    }
    pages_free_table(s->entries, s->cap * s->entry_size);
    *s = grown;
}

void seen_reserve(struct seen *s, size_t n)
{
    while (8 * (s->used + n) > 5 * s->cap && may_grow(s))
        grow(s);
}

void seen_expect(const struct seen *s, uint64_t hash)
{
    for (size_t i = 0; s->cap && i < PROBES_WHEN_FULL; i++)
        __builtin_prefetch(entry_at(s, (size_t)hash + i));
}

void *seen_find(struct seen *s, uint64_t hash)
{
    seen_reserve(s, 1);
    if (s->cap == 0)
        return NULL;
    struct seen_entry *e = place(s, (uint32_t)hash, (uint32_t)(hash >> 32));
    e->hash = (uint32_t)hash;
    e->check = (uint32_t)(hash >> 32);
    return e;
}

void *seen_get(const struct seen *s, uint64_t hash)
{
    for (size_t i = 0; i < s->cap; i++) {
        struct seen_entry *e = entry_at(s, (uint32_t)hash + i);
        if (e->weight == 0 || (e->hash == (uint32_t)hash && e->check == hash >> 32))
            return e->weight ? e : NULL;
    }
    return NULL;
}

void seen_close(struct seen *s)
{
    pages_free_table(s->entries, s->cap * s->entry_size);
    s->entries = NULL;
    s->cap = s->used = 0;
}

/* --- traces --- */

/* Neighbours in the table stay near each other, so one fetch serves a new entry and the one that it
 * displaces. */
static size_t first_slot(const struct traces *t, uint32_t hash)
{
    return (hash << 4 | hash >> 28) & (t->cap - 1);
}

static uint32_t trace_of(const struct seen_entry *e, uint8_t byte)
{
    return (e->check >> 8 ? e->check >> 8 : 1) << 8 | byte;
}

void traces_add(struct traces *t, const struct seen_entry *e, uint8_t byte)
{
    if (!t->slots && !t->is_full)
        t->slots = pages_alloc_table(t->cap * sizeof *t->slots);
    if (!t->slots || 5 * (t->used + 1) > 4 * t->cap) {
        t->is_full = true;
        return;
    }
    size_t i = first_slot(t, e->hash);
    while (t->slots[i] && t->slots[i] != trace_of(e, byte))
        i = (i + 1) & (t->cap - 1);
    t->used += t->slots[i] == 0;
    t->slots[i] = trace_of(e, byte);
}

void traces_expect(const struct traces *t, uint64_t hash)
{
    for (uint32_t i = 0; t->slots && i < PROBES_WHEN_FULL; i++)
        __builtin_prefetch(&t->slots[first_slot(t, (uint32_t)hash + i)]);
}

size_t traces_find(const struct traces *t, const struct seen_entry *e, uint8_t *out, size_t max)
{
    size_t n = 0;
    for (size_t i = first_slot(t, e->hash); t->slots && t->slots[i] && n < max;
         i = (i + 1) & (t->cap - 1)) {
        if (t->slots[i] >> 8 == trace_of(e, 0) >> 8)
            out[n++] = (uint8_t)t->slots[i];
    }
    return n;
}

void traces_close(struct traces *t)
{
    pages_free_table(t->slots, t->slots ? t->cap * sizeof *t->slots : 0);
    t->slots = NULL;
}

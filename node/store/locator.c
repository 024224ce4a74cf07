#include "locator.h"

#include <base/bytes.h>
#include <base/pages.h>

#include <stdatomic.h>
#include <stdlib.h>

enum { BITS_MIN = 8, HASH_SHIFT = 17, PREFETCH = 16 };

static size_t size_of(const struct locator *l)
{
    return sizeof(uint64_t) << l->bits;
}

static uint64_t load(const struct locator *l, uint64_t i)
{
    return atomic_load_explicit(&l->slots[i], memory_order_relaxed);
}

static uint64_t home_of(const struct locator *l, uint64_t hash)
{
    return hash >> (64 - l->bits);
}

/* The hash's slot, or the empty one that it would get. */
static uint64_t find(const struct locator *l, uint64_t hash, uint64_t *entry)
{
    uint64_t i = home_of(l, hash);
    while ((*entry = load(l, i)) != 0 && (*entry ^ hash) >> HASH_SHIFT != 0)
        i = (i + 1) & ((UINT64_C(1) << l->bits) - 1);
    return i;
}

static void put(struct locator *l, uint64_t entry)
{
    uint64_t was, i = find(l, entry, &was);
    l->n += was == 0;
    atomic_store_explicit(&l->slots[i], entry, memory_order_relaxed);
}

bool locator_has_room(const struct locator *l, uint64_t keys)
{
    return keys <= (UINT64_C(1) << l->bits) / 5 * 4;
}

struct locator *locator_new(uint64_t keys, const struct locator *from)
{
    struct locator *l = calloc(1, sizeof *l);
    if (!l)
        return NULL;
    for (l->bits = from ? from->bits : BITS_MIN; !locator_has_room(l, keys);)
        l->bits++;
    l->slots = size_of(l) < PAGES_UNIT ? calloc(1, size_of(l)) : pages_alloc(size_of(l), true);
    if (!l->slots) {
        free(l);
        return NULL;
    }
    for (uint64_t i = 0; from && i < UINT64_C(1) << from->bits; i++) {
        uint64_t entry = load(from, i);
        if (entry)
            put(l, entry);
    }
    return l;
}

void locator_free(struct locator *l)
{
    if (l && size_of(l) < PAGES_UNIT)
        free(l->slots);
    else if (l)
        pages_free(l->slots, size_of(l));
    free(l);
}

uint64_t locator_entry(uint64_t hash, bool is_deleted, unsigned run)
{
    return hash >> HASH_SHIFT << HASH_SHIFT | (is_deleted ? LOCATOR_RUN_MAX + 1U : 0) | run;
}

void locator_prefetch(const struct locator *l, uint64_t hash)
{
    __builtin_prefetch(&l->slots[home_of(l, hash)]);
}

void locator_put(struct locator *l, const uint8_t *entries, size_t n)
{
    for (size_t i = 0; i < n; i++) {
        if (i + PREFETCH < n)
            locator_prefetch(l, bytes_load_u64(entries + 8 * (i + PREFETCH)));
        put(l, bytes_load_u64(entries + 8 * i));
    }
}

uint64_t locator_get(const struct locator *l, uint64_t hash)
{
    uint64_t entry;
    (void)find(l, hash, &entry);
    return entry;
}

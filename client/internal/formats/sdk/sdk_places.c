#include "sdk_places.h"

#include <base/hash.h>

#include <stdlib.h>

enum {
    PLACES = 128, /* as in the `order` of an event */
    SLOTS_MIN = 64,
    GENERATION = 32000 /* hashes, which take 1 MiB */
};

/* --- tables --- */

struct sdk_slot {
    uint64_t key; /* 0: free */
    int64_t value;
};

static uint64_t key_of(const struct sdk_table *t, uint64_t hash)
{
    return hash_u64(hash + t->seed) | UINT64_C(1) << 63;
}

/* The key's slot, or a free one. */
static struct sdk_slot *slot_of(const struct sdk_table *t, uint64_t key)
{
    size_t at = key & (t->size - 1);
    while (t->slots[at].key && t->slots[at].key != key)
        at = (at + 1) & (t->size - 1);
    return &t->slots[at];
}

static bool grow(struct sdk_table *t)
{
    struct sdk_table larger = {t->seed, NULL, t->n, t->size ? 2 * t->size : SLOTS_MIN};
    larger.slots = calloc(larger.size, sizeof *larger.slots);
    if (!larger.slots)
        return false;
    for (size_t i = 0; i < t->size; i++) {
        if (t->slots[i].key)
            *slot_of(&larger, t->slots[i].key) = t->slots[i];
    }
    free(t->slots);
    *t = larger;
    return true;
}

int64_t *sdk_table_at(struct sdk_table *t, uint64_t hash)
{
    if (t->n >= t->size / 2 && !grow(t))
        return NULL;
    struct sdk_slot *slot = slot_of(t, key_of(t, hash));
    t->n += !slot->key;
    slot->key = key_of(t, hash);
    return &slot->value;
}

void sdk_table_close(struct sdk_table *t)
{
    free(t->slots);
    *t = (struct sdk_table){.seed = t->seed};
}

/* --- places --- */

/* A message maps to its moment, and an identity in a millisecond to its next place. When the young
 * table is full, it replaces the old one. */
struct sdk_places {
    struct sdk_table young, old;
};

struct sdk_places *sdk_places_new(uint64_t seed)
{
    struct sdk_places *p = calloc(1, sizeof *p);
    if (p)
        p->young.seed = p->old.seed = seed;
    return p;
}

void sdk_places_free(struct sdk_places *p)
{
    if (!p)
        return;
    sdk_table_close(&p->young);
    sdk_table_close(&p->old);
    free(p);
}

uint64_t sdk_places_seed(const struct sdk_places *p)
{
    return p->young.seed;
}

/* 0: it is not known. */
static int64_t recall(const struct sdk_places *p, uint64_t hash)
{
    uint64_t key = key_of(&p->young, hash);
    int64_t value = p->young.size ? slot_of(&p->young, key)->value : 0;
    return value || !p->old.size ? value : slot_of(&p->old, key)->value;
}

/* Without memory, calls only lose their order. */
static void remember(struct sdk_places *p, uint64_t hash, int64_t value)
{
    if (p->young.n == GENERATION) {
        struct sdk_table emptied = p->old;
        if (emptied.size)
            memset(emptied.slots, 0, emptied.size * sizeof *emptied.slots);
        emptied.n = 0;
        p->old = p->young;
        p->young = emptied;
    }
    int64_t *at = sdk_table_at(&p->young, hash);
    if (at)
        *at = value;
}

struct sdk_moment sdk_places_take(struct sdk_places *p, uint64_t message, const uint64_t *people,
                                  size_t n_people, msec_t ms)
{
    int64_t moment = recall(p, message), place = 0;
    if (moment)
        return (struct sdk_moment){moment / PLACES, (uint32_t)(moment % PLACES)};
    for (size_t i = 0; i < n_people; i++) {
        int64_t next = recall(p, people[i] + (uint64_t)ms);
        place = next > place ? next : place;
    }
    for (size_t i = 0; i < n_people; i++)
        remember(p, people[i] + (uint64_t)ms, place + 1 < PLACES ? place + 1 : place);
    remember(p, message, ms * PLACES + place);
    return (struct sdk_moment){ms, (uint32_t)place};
}

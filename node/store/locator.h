/* A table in RAM that names the newest run of each row of a file of runs.
 *
 * A slot has 8 bytes: 47 bits of the key's hash, one bit for a deletion, and the run. Keys whose 47
 * bits are equal share a slot, so an answer means: no later run has the row.
 *
 * One thread writes while any others read. A table does not grow; a larger copy replaces it. */
#ifndef STORE_LOCATOR_H
#define STORE_LOCATOR_H

#include <stdbool.h>
#include <stddef.h>
#include <stdint.h>

enum { LOCATOR_RUN_MAX = 0xFFFF };

struct locator {
    _Atomic uint64_t *slots;
    unsigned bits;         /* it has 2^bits slots */
    uint64_t n;            /* used ones; the writer's */
    unsigned refs;         /* these two are the owner's */
    struct locator *older; /* that this one has replaced */
};

/* Room for `keys`, with the entries of `from`, which may be NULL. NULL: no memory. */
struct locator *locator_new(uint64_t keys, const struct locator *from);
/* Accepts NULL. */
void locator_free(struct locator *l);
bool locator_has_room(const struct locator *l, uint64_t keys);

/* `hash` is hash64(key); runs count from 1. */
uint64_t locator_entry(uint64_t hash, bool is_deleted, unsigned run);
/* Takes u64 entries, for which there is room. */
void locator_put(struct locator *l, const uint8_t *entries, size_t n);
/* The entry; 0: no run has the row. */
uint64_t locator_get(const struct locator *l, uint64_t hash);
void locator_prefetch(const struct locator *l, uint64_t hash);

static inline unsigned locator_run(uint64_t entry)
{
    return (unsigned)(entry & LOCATOR_RUN_MAX);
}
static inline bool locator_is_deleted(uint64_t entry)
{
    return (entry & (LOCATOR_RUN_MAX + 1)) != 0;
}

#endif

/* A hash table in RAM that holds the changes of a store since its last checkpoint, deletions
 * included. A value does not move until its key is written again.
 *
 * Open addressing with linear probing over 8-byte slots (32 hash bits, 32-bit place of a record);
 * records lie in chunks that grow from 1 KiB to 2 MiB. The hash bits suffice to grow the table
 * without touching a record. Space of replaced records is not reused until the table is closed.
 *
 * One owner writes; any number of threads may read while nobody writes. Running out of memory
 * aborts: continuing would lose data. */
#ifndef STORE_MEMTABLE_H
#define STORE_MEMTABLE_H

#include <base/bytes.h>

#include <stdbool.h>
#include <stddef.h>
#include <stdint.h>

enum { MEMTABLE_VALUE_MAX = 1 << 30 };

struct memtable_slot {
    uint32_t hash;
    uint32_t place; /* chunk number << 17 | offset in 16-byte units; 0: empty */
};

struct memtable {
    struct memtable_slot *slots;
    uint64_t mask;  /* slots - 1; slots is a power of 2 */
    uint64_t count; /* keys, deleted ones included */
    struct memtable_chunk {
        uint8_t *data;
        uint32_t used;       /* bytes that hold records */
        uint32_t heap_bytes; /* its size if from malloc; 0: a standard 2 MiB chunk */
    } * chunks;              /* from number 1 on */
    uint32_t n_chunks, cap_chunks;
    uint32_t open_chunk;   /* where the next record goes; 0: none yet */
    uint64_t record_bytes; /* of all records, replaced ones included */
};

enum memtable_answer { MEMTABLE_UNKNOWN, MEMTABLE_PRESENT, MEMTABLE_DELETED };

/* A record, borrowed from the memtable. */
struct memtable_record {
    struct bytes key, value;
    bool deleted;
};

/* `expected` keys: the table's first size (0: small). */
void memtable_init(struct memtable *m, uint64_t expected);
/* Accepts a zeroed struct. */
void memtable_close(struct memtable *m);

/* `hash` is hash64(key) everywhere. `*value` stays where it is until the same key is written. */
enum memtable_answer memtable_get(const struct memtable *m, uint64_t hash, struct bytes key,
                                  struct bytes *value);
/* Prefetch the key's slot and, a few lookups later, its record into the CPU cache. */
void memtable_prefetch_slot(const struct memtable *m, uint64_t hash);
void memtable_prefetch_record(const struct memtable *m, uint64_t hash);
/* Copies both; either may point into this memtable. */
void memtable_put(struct memtable *m, uint64_t hash, struct bytes key, struct bytes value);
/* Remembers that the key is deleted, whether or not it was known. */
void memtable_del(struct memtable *m, uint64_t hash, struct bytes key);

/* Walks all records in about the order in which they were written: start with *at = 0, false at the
 * end. */
bool memtable_next(const struct memtable *m, uint64_t *at, struct memtable_record *out);
/* The records, sorted by key (bytes_compare): `count` elements, which the caller frees. NULL: no
 * memory. */
struct memtable_order {
    uint64_t
        head[2]; /* the key's first 16 bytes as numbers, so that sorting seldom reads records */
    const void *record;
};
struct memtable_order *memtable_sorted(const struct memtable *m);
struct memtable_record memtable_at(const struct memtable_order *o);

/* Records and table; 0 as long as nothing was written. */
uint64_t memtable_bytes(const struct memtable *m);

#endif

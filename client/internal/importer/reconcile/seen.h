/* A table of the identities or keys that a file has shown, in bounded memory. It grows up to its
 * bound, and then forgets light entries. */
#ifndef IMPORTER_SEEN_H
#define IMPORTER_SEEN_H

#include <stdbool.h>
#include <stddef.h>
#include <stdint.h>

/* The first member of each entry. */
struct seen_entry {
    uint32_t hash, check;
    uint32_t weight; /* 0: free. The owner raises it */
};

/* Zero it, and set the sizes. */
struct seen {
    size_t entry_size, bytes_max;
    uint8_t *entries;
    size_t cap, used;
    bool has_forgotten;
    void (*on_forget)(void *ctx, const struct seen_entry *e); /* may be NULL */
    void *ctx;
};

/* Grows, if it may, so that the next `n` new entries are quick. */
void seen_reserve(struct seen *s, size_t n);
/* Begins to fetch the entry from memory. */
void seen_expect(const struct seen *s, uint64_t hash);
/* The entry of that hash, or a new one of weight 0 that is zero otherwise. It stays in place until
 * the next call. NULL: out of memory. */
void *seen_find(struct seen *s, uint64_t hash);
/* NULL: it has none. The table must still be able to grow, or this may take long. */
void *seen_get(const struct seen *s, uint64_t hash);
void seen_close(struct seen *s);

/* What remains of forgotten entries: bytes of the owner's choice, in four bytes each. About one
 * search in a million finds a byte of another entry. Zero it, and set `cap` to a power of two. */
struct traces {
    uint32_t *slots;
    size_t cap, used;
    bool is_full; /* a byte was lost */
};

void traces_add(struct traces *t, const struct seen_entry *e, uint8_t byte);
/* Begins to fetch them from memory. */
void traces_expect(const struct traces *t, uint64_t hash);
/* The different bytes of that entry, up to `max`. */
size_t traces_find(const struct traces *t, const struct seen_entry *e, uint8_t *out, size_t max);
void traces_close(struct traces *t);

#endif

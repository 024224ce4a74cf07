/* Remembers a number above 0 for each key. It is a cache of bounded size: when full, it forgets. */
#ifndef SEGMENT_INDEX_MEMO_H
#define SEGMENT_INDEX_MEMO_H

#include <base/arena.h>

/* Zero both kinds to start. */
struct memo {
    uint64_t *keys;
    uint32_t *numbers; /* 0: the slot is empty */
    uint32_t n, n_slots;
};

/* For keys that are two small numbers. Those that fit lie in a grid. */
struct memo_pairs {
    uint32_t *grid;
    uint32_t rows, columns; /* powers of two */
    struct memo others;
};

/* The place of a key's number, valid until the next call. If it has 0, the caller fills it.
 * NULL: no memory. */
uint32_t *memo_place(struct memo *m, uint64_t key, struct arena *arena);
uint32_t *memo_place_pair(struct memo_pairs *m, uint32_t row, uint32_t column, struct arena *arena);
/* Grows the grid so that it has this pair. False: it cannot. */
bool memo_fit_grid(struct memo_pairs *m, uint32_t row, uint32_t column, struct arena *arena);

#endif

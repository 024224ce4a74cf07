/* The rows of one write to a look-up table. Zero it to start. */
#ifndef IMPORTER_LOOKUP_BATCH_H
#define IMPORTER_LOOKUP_BATCH_H

#include <base/arena.h>
#include <oneid/v1/tables.pb-c.h>

struct lookup_batch {
    struct arena arena;
    struct buf rows;  /* pointers into the arena */
    struct buf lines; /* uint64_t, of each row */
    size_t n, packed_bytes;
};

/* Can the row be added without passing the limits of a write? An empty batch takes any. */
bool lookup_batch_has_room(const struct lookup_batch *b, const Oneid__V1__TableRow *row);
/* Copies the row, but borrows the names of its columns. False: out of memory. */
bool lookup_batch_add(struct lookup_batch *b, const Oneid__V1__TableRow *row, uint64_t line);
/* A write of all rows, which borrows them. */
Oneid__V1__TableWrite lookup_batch_write(const struct lookup_batch *b);
uint64_t lookup_batch_line(const struct lookup_batch *b, size_t i);
/* Reads the place that begins a router's refusal, "row 3: ", and returns the rest. `*i` is b->n if
 * the refusal is of no single row. */
const char *lookup_batch_blame(const struct lookup_batch *b, const char *refusal, size_t *i);
void lookup_batch_clear(struct lookup_batch *b);
void lookup_batch_close(struct lookup_batch *b);

#endif

/* The rows of a store at one log index: the simulation's state file. */
#ifndef SIM_IMAGE_H
#define SIM_IMAGE_H

#include <base/bytes.h>
#include <store/store.h>

/* Zero-initialised is the empty state. */
struct image {
    uint64_t applied;
    struct buf rows;
};

void image_take(struct image *to, struct store *from, uint64_t applied);
void image_copy(struct image *to, const struct image *from);
/* Leaves `from` empty. */
void image_move(struct image *to, struct image *from);
void image_clear(struct image *i);
/* A new store in RAM, which is durable up to `applied`. */
struct store *image_open(const struct image *i);
/* A hash of all rows but that of a mirror, in any order. */
uint64_t image_digest(struct store *s);

#endif

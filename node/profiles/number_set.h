/* A set of 64-bit numbers for one command: append to `items`, seal it, then query it. */
#ifndef PROFILES_NUMBER_SET_H
#define PROFILES_NUMBER_SET_H

#include <base/arena.h>

struct number_set {
    uint64_t *items;
    size_t n;
};

/* Empty, with room for `cap` items. */
struct number_set number_set_new(struct arena *arena, size_t cap);
void number_set_seal(struct number_set *s);
bool number_set_has(const struct number_set *s, uint64_t number);

#endif

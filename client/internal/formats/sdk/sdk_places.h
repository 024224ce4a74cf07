/* Gives the calls of one person in one millisecond their order: that in which they are read. */
#ifndef FORMATS_SDK_PLACES_H
#define FORMATS_SDK_PLACES_H

#include <formats/sdk.h>

/* Maps hashes to numbers. Zero it, and set a seed that senders cannot know. */
struct sdk_table {
    uint64_t seed;
    struct sdk_slot *slots;
    size_t n, size;
};
/* Adds a missing hash, with 0. The pointer is valid until the next call. NULL: no memory. */
int64_t *sdk_table_at(struct sdk_table *t, uint64_t hash);
/* The table is then empty, and can be used again. */
void sdk_table_close(struct sdk_table *t);

struct sdk_moment {
    msec_t ms;
    uint32_t place; /* from 0 */
};
/* The next place in `ms`, which is positive, for all of these identities. A message that was seen
 * lately gets the moment that it had then, so that a retry overtakes nothing. */
struct sdk_moment sdk_places_take(struct sdk_places *p, uint64_t message, const uint64_t *people,
                                  size_t n_people, msec_t ms);
uint64_t sdk_places_seed(const struct sdk_places *p);

#endif

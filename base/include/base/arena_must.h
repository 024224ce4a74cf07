/* Allocation in an arena, for callers that cannot continue without the memory. Like buf, these
 * abort when it runs out. */
#ifndef BASE_ARENA_MUST_H
#define BASE_ARENA_MUST_H

#include <base/arena.h>

void *arena_must(struct arena *a, size_t size);
void *arena_must_zero(struct arena *a, size_t size);
/* data == NULL for an empty input. */
struct bytes arena_must_copy(struct arena *a, struct bytes b);

#endif

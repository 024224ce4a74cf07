/* Allocation for callers that cannot continue without the memory: all abort with a message. Never
 * pass a size that a peer merely announces. Release with free. Any thread. */
#ifndef BASE_ALLOC_H
#define BASE_ALLOC_H

#include <stddef.h>

void *alloc_or_abort(size_t size) __attribute__((malloc, returns_nonnull));
/* Zeroed. */
void *zalloc_or_abort(size_t size) __attribute__((malloc, returns_nonnull));
void *realloc_or_abort(void *p, size_t size) __attribute__((returns_nonnull));
/* Makes room for one more item of `size` bytes in an array that has `n`, and room for `*cap`. */
void *grow_or_abort(void *items, size_t n, size_t *cap, size_t size);

#endif

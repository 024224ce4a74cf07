/* Allocation for callers that cannot continue without the memory: both abort with a message. Never
 * pass a size that a peer merely announces. Release with free. Any thread. */
#ifndef BASE_ALLOC_H
#define BASE_ALLOC_H

#include <stddef.h>

void *alloc_or_abort(size_t size) __attribute__((malloc, returns_nonnull));
/* Zeroed. */
void *zalloc_or_abort(size_t size) __attribute__((malloc, returns_nonnull));

#endif

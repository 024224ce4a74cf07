#include <base/alloc.h>

#include <stdio.h>
#include <stdlib.h>

static void *or_abort(void *p, size_t size)
{
    if (p)
        return p;
    (void)fprintf(stderr, "oneid: out of memory allocating %zu bytes\n", size);
    abort();
}

void *alloc_or_abort(size_t size)
{
    return or_abort(malloc(size ? size : 1), size);
}

void *zalloc_or_abort(size_t size)
{
    return or_abort(calloc(1, size ? size : 1), size);
}

void *realloc_or_abort(void *p, size_t size)
{
    return or_abort(realloc(p, size ? size : 1), size);
}

void *grow_or_abort(void *items, size_t n, size_t *cap, size_t size)
{
    if (n < *cap)
        return items;
    *cap = *cap ? *cap * 2 : 16;
    return realloc_or_abort(items, *cap * size);
}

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

#include <base/arena_must.h>

#include <stdio.h>
#include <stdlib.h>

void *arena_must(struct arena *a, size_t size)
{
    void *p = arena_alloc(a, size ? size : 1);
    if (!p) {
        fputs("oneid: out of memory\n", stderr);
        abort();
    }
    return p;
}

void *arena_must_zero(struct arena *a, size_t size)
{
    return memset(arena_must(a, size), 0, size);
}

struct bytes arena_must_copy(struct arena *a, struct bytes b)
{
    if (b.len == 0)
        return bytes_of(NULL, 0);
    void *p = arena_must(a, b.len);
    memcpy(p, b.data, b.len);
    return bytes_of(p, b.len);
}

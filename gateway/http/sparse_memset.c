/* The gateway's memset, which its shared libraries call too. It gives the same result as glibc's,
 * but does not write pages that are zero already.
 *
 * libmicrohttpd (0.9.75 and 1.0.1) clears a connection's 80 KiB one and a half times for each
 * request, and has no option against it. A usual request uses two of these pages. The others, if
 * never written, are all the kernel's one page of zeros: they take no memory, and stay in the
 * processor's cache. */
#include <stddef.h>
#include <stdint.h>

enum { PAGE_BYTES = 4096, SPARSE_MIN = 32 * 1024, SPARSE_MAX = 80 * 1024 };

/* With _FORTIFY_SOURCE, <string.h> would define memset. */
void *memset(void *to, int byte, size_t len);
int memcmp(const void *a, const void *b, size_t len);
/* glibc's own, by its second public name. */
void *glibc_memset(void *to, int byte, size_t len, size_t room) __asm__("__memset_chk");

__attribute__((noinline)) static void *clear_sparsely(uint8_t *to, size_t len)
{
    static _Alignas(64) const uint8_t ZEROS[PAGE_BYTES];
    for (size_t at = 0, n; at < len; at += n) {
        n = PAGE_BYTES - (uintptr_t)(to + at) % PAGE_BYTES;
        n = n < len - at ? n : len - at;
        if (memcmp(to + at, ZEROS, n) != 0)
            (void)glibc_memset(to + at, 0, n, n);
    }
    return to;
}

__attribute__((visibility("default"))) void *memset(void *to, int byte, size_t len)
{
    if (len >= SPARSE_MIN && len <= SPARSE_MAX && byte == 0)
        return clear_sparsely(to, len);
    return glibc_memset(to, byte, len, len);
}

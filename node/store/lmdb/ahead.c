#include "ahead.h"

#include <stdbool.h>
#include <sys/mman.h>
#include <unistd.h>

enum { SHORT_WALK_ROWS = 32, WINDOW_MIN = 32 << 10 };

static void ask(uintptr_t at, size_t len)
{
    uintptr_t into_page = at % (uintptr_t)sysconf(_SC_PAGESIZE);
    /* NOLINTNEXTLINE(performance-no-int-to-ptr) */
    (void)posix_madvise((void *)(at - into_page), len + into_page, POSIX_MADV_WILLNEED);
}

void ahead_of(const void *at, size_t len)
{
    ask((uintptr_t)at, len);
}

void ahead_follow(struct ahead *a, const void *at, size_t most)
{
    uintptr_t p = (uintptr_t)at, window = a->to - a->from;
    if (a->rows < SHORT_WALK_ROWS) {
        a->rows++;
        return;
    }
    bool is_near = p + window >= a->from && p < a->to;
    if (is_near && p < a->from)
        return;
    a->from = is_near ? a->to : p;
    window = !is_near ? WINDOW_MIN : 2 * window < most ? 2 * window : most;
    a->to = a->from + window;
    ask(a->from, window);
}

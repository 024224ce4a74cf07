#include "options.h"

#include <stdio.h>
#include <unistd.h>

enum { TERMINAL_MS = 200, FILE_MS = 10000 };

static void put_size(uint64_t bytes)
{
    if (bytes >> 30)
        (void)fprintf(stderr, "%.1f GiB", (double)bytes / (1 << 30));
    else
        (void)fprintf(stderr, "%.1f MiB", (double)bytes / (1 << 20));
}

void progress_show(const char *what, uint64_t done, uint64_t total)
{
    static msec_t shown_ms;
    static bool is_line_open;
    bool is_terminal = isatty(STDERR_FILENO) == 1;
    msec_t now = clock_mono_ms();
    if (!shown_ms)
        shown_ms = now;
    if (what && now - shown_ms < (is_terminal ? TERMINAL_MS : FILE_MS))
        return;
    if (is_line_open)
        (void)fputs("\r\033[K", stderr);
    is_line_open = what && is_terminal;
    if (!what)
        return;
    shown_ms = now;
    (void)fprintf(stderr, "%s: ", what);
    if (total)
        (void)fprintf(stderr, "%u %% of ", done < total ? (unsigned)(done * 100 / total) : 100);
    put_size(total ? total : done);
    if (!is_terminal)
        (void)fputc('\n', stderr);
}

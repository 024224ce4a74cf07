#define _GNU_SOURCE /* NOLINT: libc requires it for fopencookie */
#include "terminal.h"

#include <base/character.h>

#include <stdio.h>
#include <unistd.h>

enum { CONTROL_LEN_MAX = 3 };

struct guard {
    FILE *out;
    struct buf held; /* a write may end within a character, or between CR and LF */
};

static ssize_t write_escaped(void *ctx, const char *data, size_t len)
{
    struct guard *g = ctx;
    size_t at = 0;
    buf_put(&g->held, data, len);
    for (struct bytes text = buf_bytes(&g->held); at < text.len;) {
        struct character c = character_at(text, at);
        size_t left = text.len - at;
        if (c.code == '\r' ? left == 1 : c.len == 1 && c.code > 0x7F && left < CONTROL_LEN_MAX)
            break;
        bool is_layout =
            c.code == '\t' || c.code == '\n' || (c.code == '\r' && text.data[at + 1] == '\n');
        if (character_is_control(c.code) && !is_layout)
            (void)fprintf(g->out, "\\u%04x", c.code);
        else
            (void)fwrite(text.data + at, 1, c.len, g->out);
        at += c.len;
    }
    g->held.len -= at;
    if (at > 0)
        memmove(g->held.data, g->held.data + at, g->held.len);
    return fflush(g->out) == 0 ? (ssize_t)len : 0;
}

void terminal_guard(void)
{
    static struct guard guard;
    if (isatty(STDOUT_FILENO) != 1)
        return;
    FILE *guarded = fopencookie(&guard, "w", (cookie_io_functions_t){.write = write_escaped});
    if (!guarded)
        return;
    (void)setvbuf(guarded, NULL, _IOLBF, 0);
    guard.out = stdout;
    stdout = guarded; /* glibc allows this */
}

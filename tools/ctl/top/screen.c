#include "screen.h"

#include <base/file.h>

#include <stdlib.h>
#include <sys/ioctl.h>
#include <unistd.h>

/* ECMA-48, and xterm's modes for the alternate screen and the cursor. */
static const char ENTER[] = "\033[?1049h\033[?25l", LEAVE[] = "\033[?25h\033[?1049l";
static const char HOME[] = "\033[H", CLEAR_LINE[] = "\033[2K", CLEAR_BELOW[] = "\033[J";

enum { COLUMNS_DEFAULT = 80, LINES_DEFAULT = 24 };

static void put(struct bytes b)
{
    (void)file_write(STDOUT_FILENO, b);
}

bool screen_is_possible(void)
{
    const char *term = getenv("TERM"); /* NOLINT(concurrency-mt-unsafe): nothing sets it */
    return isatty(STDOUT_FILENO) == 1 && !(term && strcmp(term, "dumb") == 0);
}

void screen_enter(struct screen *s)
{
    if (!s->is_entered)
        s->has_keys = tcgetattr(STDIN_FILENO, &s->saved) == 0;
    s->is_entered = true;
    if (s->has_keys) {
        struct termios keys = s->saved;
        keys.c_lflag &= ~(tcflag_t)(ICANON | ECHO);
        keys.c_cc[VMIN] = 1;
        keys.c_cc[VTIME] = 0;
        (void)tcsetattr(STDIN_FILENO, TCSANOW, &keys);
    }
    put(bytes_of_str(ENTER));
}

void screen_leave(struct screen *s)
{
    if (s->is_entered)
        put(bytes_of_str(LEAVE));
    if (s->has_keys)
        (void)tcsetattr(STDIN_FILENO, TCSANOW, &s->saved);
    *s = (struct screen){0};
}

struct top_size screen_size(void)
{
    struct winsize w = {0};
    (void)ioctl(STDOUT_FILENO, TIOCGWINSZ, &w);
    return (struct top_size){.columns = w.ws_col ? w.ws_col : COLUMNS_DEFAULT,
                             .lines = w.ws_row ? w.ws_row : LINES_DEFAULT};
}

/* A line end in the screen's last line would scroll, and clearing after a full line would take its
 * last character. So each line is cleared before it is written. */
void screen_draw(struct bytes lines)
{
    struct buf out = {0};
    size_t n = 0;
    buf_put(&out, HOME, strlen(HOME));
    for (size_t at = 0; at < lines.len; n++) {
        const uint8_t *end = memchr(lines.data + at, '\n', lines.len - at);
        size_t len = (size_t)(end - lines.data) - at;
        if (n > 0)
            buf_put_u8(&out, '\n');
        buf_put(&out, CLEAR_LINE, strlen(CLEAR_LINE));
        buf_put(&out, lines.data + at, len);
        at += len + 1;
    }
    if (n < screen_size().lines) {
        buf_put_u8(&out, '\n');
        buf_put(&out, CLEAR_BELOW, strlen(CLEAR_BELOW));
    }
    put(buf_bytes(&out));
    buf_free(&out);
}

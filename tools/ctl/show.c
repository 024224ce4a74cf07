#include "show.h"

#include <inttypes.h>
#include <stdlib.h>
#include <time.h>

/* U+0080 to U+009F, among them a one-character ESC [. */
static bool is_c1_control(struct oneid_str s, size_t at)
{
    return at + 1 < s.len && (unsigned char)s.data[at] == 0xC2 &&
           ((unsigned char)s.data[at + 1] & 0xE0) == 0x80;
}

void show_text(FILE *out, struct oneid_str s)
{
    for (size_t i = 0; i < s.len; i++) {
        unsigned char c = (unsigned char)s.data[i];
        if (is_c1_control(s, i))
            (void)fprintf(out, "\\u%04x", (unsigned char)s.data[++i]);
        else if (c < 0x20 || c == 0x7F)
            (void)fprintf(out, "\\x%02x", c);
        else
            (void)fputc(c, out);
    }
}

/* Of a character with three bytes. wcwidth would depend on the locales of the machine. */
static bool is_wide(const unsigned char *p)
{
    static const uint16_t BLOCKS[][2] = {{0x1100, 0x115F}, {0x2E80, 0xA4CF}, {0xAC00, 0xD7A3},
                                         {0xF900, 0xFAFF}, {0xFE30, 0xFE6F}, {0xFF01, 0xFF60},
                                         {0xFFE0, 0xFFE6}};
    unsigned code = (p[0] & 0x0FU) << 12 | (p[1] & 0x3FU) << 6 | (p[2] & 0x3FU);
    for (size_t i = 0; i < sizeof BLOCKS / sizeof *BLOCKS; i++) {
        if (code >= BLOCKS[i][0] && code <= BLOCKS[i][1])
            return true;
    }
    return false;
}

size_t show_text_width(struct oneid_str s)
{
    const unsigned char *p = (const unsigned char *)s.data;
    size_t width = 0;
    for (size_t i = 0; i < s.len; i++) {
        if (is_c1_control(s, i))
            width += sizeof "\\u0080" - 1;
        else if (p[i] < 0x20 || p[i] == 0x7F)
            width += sizeof "\\x00" - 1;
        else if (p[i] >= 0xF0 || (p[i] >= 0xE0 && i + 2 < s.len && is_wide(p + i)))
            width += 2;
        else
            width += (p[i] & 0xC0) != 0x80;
    }
    return width;
}

void show_identity(FILE *out, const struct oneid_identity *id)
{
    (void)fprintf(out, "%s:", id->ns);
    show_text(out, id->value);
}

void show_value(FILE *out, const struct oneid_value *v)
{
    switch (v->type) {
    case ONEID_NULL:
        (void)fputs("none", out);
        return;
    case ONEID_INTEGER:
        (void)fprintf(out, "%" PRId64, v->integer);
        return;
    case ONEID_REAL:
        (void)fprintf(out, "%.15g", v->real);
        return;
    case ONEID_TEXT:
        show_text(out, v->text);
        return;
    case ONEID_LIST:
        break;
    }
    for (size_t i = 0; i < v->n_list; i++) {
        (void)fputs(i ? ", " : "", out);
        show_text(out, v->list[i]);
    }
}

void show_time(FILE *out, int64_t ms)
{
    time_t t = (time_t)(ms / 1000);
    struct tm tm;
    char text[40];
    if (!gmtime_r(&t, &tm) || strftime(text, sizeof text, "%Y-%m-%d %H:%M:%SZ", &tm) == 0)
        (void)fprintf(out, "%" PRId64, ms);
    else
        (void)fputs(text, out);
}

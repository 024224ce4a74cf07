#include "show.h"

#include <base/character.h>

#include <inttypes.h>
#include <stdlib.h>
#include <time.h>

void show_text(FILE *out, struct oneid_str s)
{
    struct character c;
    for (size_t i = 0; i < s.len; i += c.len) {
        c = character_at(bytes_of(s.data, s.len), i);
        if (character_is_control(c.code))
            (void)fprintf(out, c.len == 1 ? "\\x%02x" : "\\u%04x", c.code);
        else
            (void)fwrite(s.data + i, 1, c.len, out);
    }
}

/* wcwidth would depend on the locales of the machine. */
static bool is_wide(uint32_t code)
{
    static const uint16_t BLOCKS[][2] = {{0x1100, 0x115F}, {0x2E80, 0xA4CF}, {0xAC00, 0xD7A3},
                                         {0xF900, 0xFAFF}, {0xFE30, 0xFE6F}, {0xFF01, 0xFF60},
                                         {0xFFE0, 0xFFE6}};
    for (size_t i = 0; i < sizeof BLOCKS / sizeof *BLOCKS; i++) {
        if (code >= BLOCKS[i][0] && code <= BLOCKS[i][1])
            return true;
    }
    return code > 0xFFFF;
}

size_t show_text_width(struct oneid_str s)
{
    struct character c;
    size_t width = 0;
    for (size_t i = 0; i < s.len; i += c.len) {
        c = character_at(bytes_of(s.data, s.len), i);
        if (character_is_control(c.code))
            width += c.len == 1 ? sizeof "\\x00" - 1 : sizeof "\\u0080" - 1;
        else
            width += is_wide(c.code) ? 2 : 1;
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

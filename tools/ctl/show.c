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

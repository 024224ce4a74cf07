#include "show.h"

#include <base/character.h>

#include <inttypes.h>
#include <stdlib.h>
#include <time.h>

void show_text(FILE *out, struct oneid_str s)
{
    struct character c;
    size_t written = 0;
    for (size_t i = 0; i < s.len; i += c.len) {
        c = character_at(bytes_of(s.data, s.len), i);
        if (!character_is_control(c.code))
            continue;
        (void)fwrite(s.data + written, 1, i - written, out);
        (void)fprintf(out, c.len == 1 ? "\\x%02x" : "\\u%04x", c.code);
        written = i + c.len;
    }
    if (written < s.len)
        (void)fwrite(s.data + written, 1, s.len - written, out);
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

/* A workbook stores dates, phones and amounts alike, as numbers. The cell's format tells which. */
#include "json_table.h"
#include "workbook_internal.h"

#include <base/clock.h>
#include <base/iso_time.h>

#include <math.h>
#include <stdio.h>
#include <stdlib.h>
#include <strings.h>

enum { NUMBER_MAX = 64, DAY_S = 86400, SERIAL_END = 2958466 /* the year 10000 */ };

/* Letters in quotes, in brackets and after \ _ * are literal. */
static bool shows_date(const char *code)
{
    for (const char *s = code; s && *s && strncasecmp(s, "General", 7) != 0; s = s ? s + 1 : s) {
        if (*s == '"' || *s == '[')
            s = strchr(s + 1, *s == '"' ? '"' : ']');
        else if (strchr("\\_*", *s) && s[1])
            s++;
        else if (strchr("ymdhsYMDHS", *s))
            return true;
    }
    return false;
}

/* 27 to 36 and 50 to 58 are the dates of East Asian editions. */
struct number_style number_style_of(unsigned long id, const char *code)
{
    if (!code)
        return (struct number_style){.is_date = (id >= 14 && id <= 22) || (id >= 27 && id <= 36) ||
                                                (id >= 45 && id <= 47) || (id >= 50 && id <= 58)};
    size_t zeros = strspn(code, "0");
    return (struct number_style){shows_date(code),
                                 code[zeros] == '\0' && zeros < 32 ? (uint8_t)zeros : 0};
}

/* The 1900 system counts a 29 February 1900, and its day 0 is a time without a date. */
static void put_date(struct buf *out, double serial, bool is_1904)
{
    char clock[NUMBER_MAX];
    int64_t seconds = (int64_t)(serial * DAY_S + 0.5);
    int32_t day = (int32_t)(seconds / DAY_S), s = (int32_t)(seconds % DAY_S);
    int32_t zero =
        is_1904 ? clock_day_of_date(1904, 1, 1) : clock_day_of_date(1899, 12, day > 60 ? 30 : 31);
    if (day > 0) {
        (void)snprintf(clock, sizeof clock, "%s%s", iso_time_date(zero + day).text, s ? " " : "");
        buf_put(out, clock, strlen(clock));
    }
    (void)snprintf(clock, sizeof clock, "%02d:%02d:%02d", s / 3600, s / 60 % 60, s % 60);
    buf_put(out, clock, s || day == 0 ? strlen(clock) : 0);
}

/* Spreadsheets keep 15 digits, and programs with floating point 17 at most. More can only be the
 * original digits, unless they spell out the floating-point number. */
static bool has_all_digits(const char *stored, double v)
{
    char exact[NUMBER_MAX];
    size_t len = strlen(stored);
    if (strspn(stored, "0123456789") != len)
        return false;
    while (stored[len - 1] == '0')
        len--;
    (void)snprintf(exact, sizeof exact, "%.0f", v);
    return v < 0x1p53 ? len > 15 : len > 17 && strcmp(exact, stored) != 0;
}

void number_put(struct buf *out, const char *stored, struct number_style style, bool is_1904)
{
    char text[NUMBER_MAX], *end;
    double v = strtod(stored, &end);
    if (end == stored || *end || !isfinite(v) || (v >= 1e15 && has_all_digits(stored, v))) {
        buf_put(out, stored, strlen(stored));
    } else if (style.is_date && v >= 0 && v < SERIAL_END - 1) {
        put_date(out, v, is_1904);
    } else if (fabs(v) >= 1e15) { /* the readers of cells know this form as rounded */
        buf_put(out, text, (size_t)snprintf(text, sizeof text, "%.5E", v));
    } else if (v == (double)(int64_t)v) {
        buf_put(out, text, (size_t)snprintf(text, sizeof text, "%0*.0f", style.digits, v));
    } else {
        json_table_put_real(out, v);
    }
}

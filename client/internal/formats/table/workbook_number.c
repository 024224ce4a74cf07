/* A workbook stores dates, phones and amounts alike, as numbers. The cell's format tells which. */
#include "json_table.h"
#include "workbook_internal.h"

#include <base/clock.h>
#include <base/iso_time.h>

#include <inttypes.h>
#include <math.h>
#include <stdio.h>
#include <stdlib.h>

enum { NUMBER_MAX = 64, DAY_S = 86400, SERIAL_END = 2958466 /* the year 10000 */ };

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

void number_put(struct buf *out, const char *stored, const struct number_style *style, bool is_1904)
{
    char text[NUMBER_MAX], *end;
    double v = strtod(stored, &end);
    if (end == stored || *end || !isfinite(v) || (v >= 1e15 && has_all_digits(stored, v))) {
        buf_put(out, stored, strlen(stored));
    } else if (style->is_date && v >= 0 && v < SERIAL_END - 1) {
        put_date(out, v, is_1904);
    } else if (fabs(v) >= 1e15) { /* the readers of cells know this form as rounded */
        buf_put(out, text, (size_t)snprintf(text, sizeof text, "%.5E", v));
    } else if (v == (double)(int64_t)v) {
        buf_put(out, text, (size_t)snprintf(text, sizeof text, "%0*.0f", style->digits, v));
    } else {
        json_table_put_real(out, v);
    }
}

static void put_duration(struct buf *out, double days)
{
    char text[NUMBER_MAX];
    int64_t s = (int64_t)(days * DAY_S + 0.5);
    buf_put(out, text,
            (size_t)snprintf(text, sizeof text, "%02" PRId64 ":%02d:%02d", s / 3600,
                             (int)(s / 60 % 60), (int)(s % 60)));
}

/* The digits fill the places from the right, and the first place takes all that are left. */
static void put_in_places(struct buf *out, const char *pattern, struct bytes digits)
{
    size_t places = 0;
    for (const char *p = pattern; *p; p++)
        places += *p >= PLACE_ZERO && *p <= PLACE_TEXT;
    for (const char *p = pattern; *p; p++) {
        if (*p < PLACE_ZERO || *p > PLACE_TEXT) {
            buf_put_u8(out, (uint8_t)*p);
            continue;
        }
        size_t n = digits.len >= places ? digits.len - places + 1 : 0;
        buf_put(out, "0", n == 0 && *p == PLACE_ZERO);
        buf_put(out, digits.data, n);
        digits = bytes_of(digits.data + n, digits.len - n);
        places--;
    }
}

static bool is_digits(struct bytes text)
{
    while (text.len > 0 && text.data[text.len - 1] >= '0' && text.data[text.len - 1] <= '9')
        text.len--;
    return text.len == 0;
}

void number_put_shown(struct buf *out, const char *stored, struct bytes plain,
                      const struct number_style *style)
{
    const char *pattern = style->pattern, *text_place = strchr(pattern, PLACE_TEXT);
    double days = stored && style->is_duration ? strtod(stored, NULL) : 0;
    if (days > 0 && days < SERIAL_END) {
        put_duration(out, days);
    } else if (stored && style->is_currency) {
        buf_put(out, pattern, strlen(pattern));
        buf_put(out, plain.data, plain.len);
    } else if (pattern[0] && !style->digits && (stored ? is_digits(plain) : text_place != NULL)) {
        put_in_places(out, pattern, plain);
    }
}

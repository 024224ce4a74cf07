/* Dates and times in cells. */
#include "csv_cell.h"

#include <base/coded.h>
#include <base/birthday.h>
#include <base/clock.h>
#include <base/iso_time.h>
#include <cluster/zone.h>

#include <ctype.h>
#include <inttypes.h>
#include <stdio.h>

static const char NOT_A_DATE[] =
    CODED(cell_not_date, "not a date such as 2024-01-31 or 2024-01-31 10:20:30; correct "
                         "the cell");
const char CSV_UNCLEAR_ORDER[] =
    CODED(date_order_unclear,
          "the day or the month may be first; add dates: dmy or dates: mdy to the mapping");
const char CSV_UNCLEAR_SERIAL[] =
    CODED(maybe_serial_date,
          "it may be a spreadsheet's day number; add serial_dates: 1900 to the mapping");

struct moment {
    int year, month, day, hour, minute, second, ms;
    bool has_clock, has_zone;
    int zone_minutes; /* east of UTC */
};

/* A number of a date, or a month's name. */
struct part {
    int value;
    size_t digits; /* 0: a name */
};

/* No word begins with a digit. */
static bool take_any(struct bytes *t, const char *const *words)
{
    for (; *words && t->len > 0 && (t->data[0] < '0' || t->data[0] > '9'); words++) {
        if (csv_cell_take(t, *words))
            return true;
    }
    return false;
}
#define TAKE(t, ...) take_any(t, (const char *const[]){__VA_ARGS__, NULL})

static void skip_spaces(struct bytes *t)
{
    while (TAKE(t, " ", "\u00A0", "\u202F"))
        continue;
}

/* Returns the number of digits, at most `most`. */
static size_t take_digits(struct bytes *t, size_t most, int *out)
{
    size_t n = 0;
    for (*out = 0; n < most && n < t->len && isdigit(t->data[n]); n++)
        *out = *out * 10 + (t->data[n] - '0');
    *t = bytes_of(t->data + n, t->len - n);
    return n;
}

static size_t count_digits(struct bytes t)
{
    size_t n = 0;
    while (n < t.len && isdigit(t.data[n]))
        n++;
    return n;
}

/* Takes a word of at least three letters that begins one of `names`. Returns its place from 1. */
static int take_name(struct bytes *t, const char *const *names)
{
    size_t len = 0;
    while (len < t->len && isalpha(t->data[len]))
        len++;
    for (int i = 0; len >= 3 && names[i]; i++) {
        size_t same = 0;
        while (same < len && tolower(t->data[same]) == names[i][same])
            same++;
        if (same == len) {
            *t = bytes_of(t->data + len, t->len - len);
            return i + 1;
        }
    }
    return 0;
}

static bool take_part(struct bytes *t, struct part *p)
{
    static const char *const MONTHS[] = {"january",  "february", "march",  "april",     "may",
                                         "june",     "july",     "august", "september", "october",
                                         "november", "december", NULL};
    p->digits = take_digits(t, 4, &p->value);
    if (p->digits == 0)
        p->value = take_name(t, MONTHS);
    else
        (void)TAKE(t, "st", "nd", "rd", "th");
    return p->digits > 0 || p->value > 0;
}

static const char *order_parts(const struct part p[3], const struct notation *n, bool is_date,
                               struct moment *m)
{
    if (p[0].digits == 4 && p[2].digits > 0) {
        *m = (struct moment){.year = p[0].value, .month = p[1].value, .day = p[2].value};
        return NULL;
    }
    bool has_name = p[0].digits == 0 || p[1].digits == 0;
    if ((p[2].digits != 4 && p[2].digits != 2) || p[0].digits + p[1].digits == 0)
        return NOT_A_DATE;
    if (p[2].digits == 2 && (is_date || (!has_name && !n->dates)))
        return CODED(year_two_digits, "the year has two digits; save the column with four");
    bool is_month_first = has_name   ? p[0].digits == 0
                          : n->dates ? n->dates == DATES_MDY
                                     : p[1].value > 12;
    if (!has_name && !n->dates && p[0].value <= 12 && p[1].value <= 12 && p[0].value != p[1].value)
        return CSV_UNCLEAR_ORDER;
    *m = (struct moment){.year = p[2].value + (p[2].digits == 2 ? 2000 : 0),
                         .month = p[!is_month_first].value,
                         .day = p[is_month_first].value};
    return n->dates && m->month > 12
               ? CODED(date_order_differs,
                       "its order is not the mapping's; correct the cell, or dates:")
               : NULL;
}

static const char *take_date(struct bytes *t, const struct notation *n, bool is_date,
                             struct moment *m)
{
    static const char *const DAYS[] = {"monday", "tuesday",  "wednesday", "thursday",
                                       "friday", "saturday", "sunday",    NULL};
    struct part p[3];
    if (count_digits(*t) == 8 || count_digits(*t) == 14) {
        (void)take_digits(t, 4, &m->year);
        (void)take_digits(t, 2, &m->month);
        (void)take_digits(t, 2, &m->day);
        return m->year >= 1900 && m->year < 2200 ? NULL : NOT_A_DATE;
    }
    if (take_name(t, DAYS))
        (void)TAKE(t, ", ", " ");
    for (int i = 0; i < 3; i++) {
        bool is_apart = i == 0 || TAKE(t, "-", "/", ".", ",", " ", "年", "月");
        skip_spaces(t);
        if (!is_apart || !take_part(t, &p[i]))
            return NOT_A_DATE;
    }
    (void)TAKE(t, "日", "号");
    return count_digits(*t) && isdigit(t->data[-1]) ? NOT_A_DATE : order_parts(p, n, is_date, m);
}

static bool take_zone(struct bytes *t, struct moment *m)
{
    int hours, minutes;
    skip_spaces(t);
    m->has_zone = TAKE(t, "Z", "UTC", "GMT");
    bool is_west = TAKE(t, "-");
    if (!is_west && !TAKE(t, "+"))
        return true;
    size_t digits = take_digits(t, 2, &hours);
    (void)TAKE(t, ":");
    (void)take_digits(t, 2, &minutes);
    m->has_zone = true;
    m->zone_minutes = (hours * 60 + minutes) * (is_west ? -1 : 1);
    return digits > 0 && hours <= 14 && minutes < 60;
}

static void take_fraction(struct bytes *t, struct moment *m)
{
    int rest;
    for (size_t n = take_digits(t, 3, &m->ms); n < 3; n++)
        m->ms *= 10;
    (void)take_digits(t, 6, &rest);
}

static bool take_clock(struct bytes *t, struct moment *m)
{
    m->has_clock = true;
    (void)TAKE(t, "T", ",");
    skip_spaces(t);
    bool is_am = TAKE(t, "上午"), is_pm = !is_am && TAKE(t, "下午");
    skip_spaces(t);
    bool is_compact = count_digits(*t) == 6;
    if (!take_digits(t, 2, &m->hour) || !(is_compact || TAKE(t, ":", "：", "时", "点")) ||
        take_digits(t, 2, &m->minute) != 2)
        return false;
    bool has_seconds = is_compact || TAKE(t, ":", "：", "分");
    if (has_seconds && take_digits(t, 2, &m->second) && TAKE(t, ".", ","))
        take_fraction(t, m);
    (void)TAKE(t, "秒");
    skip_spaces(t);
    is_am = is_am || TAKE(t, "AM", "a.m.");
    is_pm = is_pm || TAKE(t, "PM", "p.m.");
    if (is_am && m->hour > 12)
        return false;
    if (is_am || is_pm)
        m->hour = m->hour % 12 + (is_pm ? 12 : 0) + (m->hour > 23 ? 24 : 0);
    return m->hour < 24 && m->minute < 60 && m->second < 60 && take_zone(t, m);
}

/* Five digits reach from 1927 to 2173; fewer may be a year. The fraction is the time of day. */
static const char *take_serial(struct bytes *t, const struct notation *n, struct moment *m)
{
    int days, fraction = 0, unused;
    int64_t scale = 1;
    (void)take_digits(t, 5, &days);
    for (size_t i = TAKE(t, ".", ",") ? take_digits(t, 9, &fraction) : 0; i > 0; i--)
        scale *= 10;
    (void)take_digits(t, 9, &unused);
    if (t->len > 0)
        return NOT_A_DATE;
    if (!n->serial_dates)
        return CSV_UNCLEAR_SERIAL;
    int seconds = (int)(((int64_t)fraction * 86400 + scale / 2) / scale);
    int32_t zero =
        n->serial_dates == 1904 ? clock_day_of_date(1904, 1, 1) : clock_day_of_date(1899, 12, 30);
    clock_date_of_day(zero + days + seconds / 86400, &m->year, &m->month, &m->day);
    m->has_clock = scale > 1;
    m->hour = seconds / 3600 % 24;
    m->minute = seconds / 60 % 60;
    m->second = seconds % 60;
    return NULL;
}

static bool is_real_day(const struct moment *m)
{
    int year, month, day;
    if (m->year < 1 || m->month < 1 || m->month > 12 || m->day < 1 || m->day > 31)
        return false;
    clock_date_of_day(clock_day_of_date(m->year, m->month, m->day), &year, &month, &day);
    return month == m->month;
}

/* Returns the end. */
static char *write_two(char *out, int value, char after)
{
    out[0] = (char)('0' + value / 10);
    out[1] = (char)('0' + value % 10);
    out[2] = after;
    return out + 3;
}

/* Each row has one, and printf would take longer than reading it. */
static void write_moment(const struct moment *m, char out[CSV_TIME_MAX])
{
    int n = 19, zone = m->zone_minutes < 0 ? -m->zone_minutes : m->zone_minutes;
    (void)write_two(out, m->year / 100, '\0');
    char *at = write_two(write_two(out + 2, m->year % 100, '-'), m->month, '-');
    at = write_two(write_two(at, m->day, 'T'), m->hour, ':');
    (void)write_two(write_two(at, m->minute, ':'), m->second, '\0');
    if (m->ms)
        n += snprintf(out + n, (size_t)(CSV_TIME_MAX - n), ".%03d", m->ms);
    if (m->has_zone)
        (void)snprintf(out + n, (size_t)(CSV_TIME_MAX - n), "%c%02d:%02d",
                       m->zone_minutes < 0 ? '-' : '+', zone / 60, zone % 60);
}

static void give_zone(struct moment *m, const struct zone *zone)
{
    int64_t day = clock_day_of_date(m->year, m->month, m->day);
    m->zone_minutes = zone_offset_s(zone, ((day * 24 + m->hour) * 60 + m->minute) * 60) / 60;
    m->has_zone = true;
}

bool csv_cell_is_zero_date(struct bytes text)
{
    enum { YEAR_END = 4, MONTH_END = 7, DAY_END = 10 };
    size_t n = 0;
    while (n < text.len && memchr("0-/.: ", text.data[n], 6))
        n++;
    return (n > 0 && n == text.len && text.data[0] == '0') ||
           (text.len >= DAY_END && count_digits(text) == YEAR_END &&
            (memcmp(text.data + YEAR_END, "-00", 3) == 0 ||
             memcmp(text.data + MONTH_END, "-00", 3) == 0));
}

bool csv_cell_is_zero_time(struct bytes text)
{
    return csv_cell_is_among(text, "0|") || csv_cell_take(&text, "0000-00-00") ||
           csv_cell_take(&text, "1970-01-01");
}

const char *csv_cell_time(struct bytes text, const struct notation *n, bool is_date,
                          char out[CSV_TIME_MAX])
{
    return csv_cell_time_in(text, n, NULL, is_date, out);
}

const char *csv_cell_time_in(struct bytes text, const struct notation *n, const struct zone *zone,
                             bool is_date, char out[CSV_TIME_MAX])
{
    struct moment m = {0};
    text = csv_cell_trim(text);
    size_t digits = count_digits(text);
    /* Seconds or milliseconds since 1970. 2024013110 is a date and an hour, and as seconds 2034. */
    if (!is_date && digits == text.len && (digits == 10 || digits == 13) && text.data[0] == '1') {
        (void)snprintf(out, CSV_TIME_MAX, "%.*s%s", (int)digits, (const char *)text.data,
                       digits == 10 ? "000" : "");
        return NULL;
    }
    const char *why = digits == 5 ? take_serial(&text, n, &m) : take_date(&text, n, is_date, &m);
    if (why)
        return why;
    if ((text.len > 0 && !take_clock(&text, &m)) || text.len > 0 || !is_real_day(&m))
        return NOT_A_DATE;
    if (zone && m.has_clock && !m.has_zone && !is_date)
        give_zone(&m, zone);
    write_moment(&m, out);
    int32_t day;
    if (is_date && !iso_time_parse_day(bytes_of_str(out), &day))
        return NOT_A_DATE;
    if (is_date)
        (void)snprintf(out, CSV_TIME_MAX, "%s", iso_time_date(day).text);
    return NULL;
}

/* --- birthdays --- */

/* 12-31 has the order of ISO 8601, unless the mapping has another. 12.1 may have been 12.10. */
static const char *read_yearless(struct bytes t, const struct notation *n, struct moment *m)
{
    struct part a, b;
    bool is_ordered = csv_cell_take(&t, "--") || csv_cell_take(&t, "0000-");
    if (!take_part(&t, &a))
        return NOT_A_DATE;
    uint8_t mark = t.len > 0 ? t.data[0] : 0;
    if (TAKE(&t, "月"))
        is_ordered = true;
    else if (!TAKE(&t, "-", "/", ".", " "))
        return NOT_A_DATE;
    skip_spaces(&t);
    if (!take_part(&t, &b))
        return NOT_A_DATE;
    bool is_closed = TAKE(&t, "日", "号", ".");
    if (t.len > 0 || a.digits > 2 || b.digits > 2 || a.digits + b.digits == 0 ||
        (mark == '.' && b.digits == 1 && !is_closed))
        return NOT_A_DATE;
    bool is_month_first = is_ordered || a.digits == 0 || b.value > 12;
    if (!is_month_first && b.digits > 0 && a.value <= 12) {
        if (!n->dates && mark != '-' && a.value != b.value)
            return CSV_UNCLEAR_ORDER;
        is_month_first = n->dates != DATES_DMY;
    }
    *m = (struct moment){.month = (is_month_first ? a : b).value,
                         .day = (is_month_first ? b : a).value};
    return NULL;
}

/* A lunar 30 February is no solar date, so the cell's numbers are taken as they stand. */
static const char *read_lunar(struct bytes t, const struct notation *n, struct moment *m)
{
    char day[CSV_TIME_MAX];
    const char *why = csv_cell_time(t, n, true, day);
    if (why && why != NOT_A_DATE)
        return why;
    t = why ? t : bytes_of_str(day);
    why = take_date(&t, n, true, m);
    return !why && t.len > 0 && (!take_clock(&t, m) || t.len > 0) ? NOT_A_DATE : why;
}

/* 0: there is none. */
static int take_numeral(struct bytes *t)
{
    static const char *const NUMERALS[] = {"一", "二", "三", "四", "五", "六", "七", "八", "九"};
    for (int i = 0; i < 9; i++) {
        if (csv_cell_take(t, NUMERALS[i]))
            return i + 1;
    }
    return 0;
}

static int take_numerals(struct bytes *t)
{
    int tens = TAKE(t, "三十", "卅") ? 3 : TAKE(t, "二十", "廿") ? 2 : TAKE(t, "十");
    return 10 * tens + take_numeral(t);
}

enum wording { WORDING_NONE, WORDING_USUALLY_SOLAR, WORDING_USUALLY_LUNAR, WORDING_LUNAR };

/* 十月一日, 1990年八月十五, 腊月初八. A leap month's birthday is kept in the ordinary month. */
static enum wording read_words(struct bytes t, struct moment *m)
{
    size_t digits = take_digits(&t, 4, &m->year);
    if (digits > 0 && (digits < 4 || !TAKE(&t, "年")))
        return WORDING_NONE;
    skip_spaces(&t);
    bool is_lunar = TAKE(&t, "农历", "阴历");
    is_lunar |= TAKE(&t, "闰", "閏");
    int named = TAKE(&t, "腊", "臘") ? 12 : TAKE(&t, "冬") ? 11 : TAKE(&t, "正");
    m->month = named ? named : take_numerals(&t);
    if (!TAKE(&t, "月"))
        return WORDING_NONE;
    is_lunar |= TAKE(&t, "初") || named > 0;
    m->day = take_numerals(&t);
    bool is_closed = TAKE(&t, "日", "号");
    if (t.len > 0)
        return WORDING_NONE;
    return is_lunar ? WORDING_LUNAR : is_closed ? WORDING_USUALLY_SOLAR : WORDING_USUALLY_LUNAR;
}

bool csv_cell_looks_lunar(struct bytes text)
{
    return read_words(csv_cell_trim(text), &(struct moment){0}) >= WORDING_USUALLY_LUNAR;
}

const char *csv_cell_birthday(struct bytes text, const struct notation *n, bool is_lunar,
                              char out[CSV_TIME_MAX])
{
    struct moment m = {0};
    int32_t value;
    text = csv_cell_trim(text);
    is_lunar =
        TAKE(&text, "lunar:", "农历", "阴历", "農曆") || (!TAKE(&text, "公历", "阳历") && is_lunar);
    skip_spaces(&text);
    enum wording wording = read_words(text, &m);
    is_lunar |= wording == WORDING_LUNAR;
    const char *why = wording == WORDING_NONE ? read_yearless(text, n, &m) : NULL;
    if (why == NOT_A_DATE && !is_lunar)
        return csv_cell_time(text, n, true, out);
    if (why == NOT_A_DATE)
        why = read_lunar(text, n, &m);
    if (why)
        return why;
    if (!birthday_join((struct birthday){is_lunar, m.year, m.month, m.day}, &value))
        return CODED(day_not_in_calendar, "the calendar has no such day; correct the cell");
    (void)snprintf(out, CSV_TIME_MAX, "%s", birthday_text(value).text);
    return NULL;
}

#include <base/birthday.h>

#include <base/text.h>
#include <assert.h>
#include <stdio.h>

/* --- the Chinese calendar --- */

enum { LUNAR_FIRST = 1900, LUNAR_LAST = 2100 };

static const struct lunar_year {
    int32_t new_year;   /* a day number */
    uint8_t leap_month; /* the month that comes twice; 0: none */
    uint16_t
        long_months; /* bit i: the year's month i, from 0 and with the leap month, has 30 days */
} LUNAR_YEARS[] = {
#include "lunar_years.inc"
};
_Static_assert(sizeof LUNAR_YEARS / sizeof *LUNAR_YEARS == LUNAR_LAST - LUNAR_FIRST + 1,
               "the table has every year");

static bool is_lunar_year(int year)
{
    return year >= LUNAR_FIRST && year <= LUNAR_LAST;
}

static int32_t lunar_day(int year, int month, int mday)
{
    assert(is_lunar_year(year));
    const struct lunar_year *y = &LUNAR_YEARS[year - LUNAR_FIRST];
    int before = month - 1 + (y->leap_month != 0 && month > y->leap_month);
    int length = 29 + (y->long_months >> before & 1);
    int start = 29 * before + __builtin_popcount(y->long_months & ((1U << before) - 1));
    return y->new_year + start + (mday < length ? mday : length) - 1;
}

/* --- numbers --- */

/* A reserved number counts pages, then months of 32 days. Each lunar year has a page. */
enum { MONTH_SIZE = 32, PAGE_SIZE_DAYS = 512 };
enum { PAGE_SOLAR, PAGE_LUNAR, PAGE_OF_FIRST_YEAR };
_Static_assert(BIRTHDAY_RESERVED_END - BIRTHDAY_RESERVED_FIRST ==
                   (PAGE_OF_FIRST_YEAR + LUNAR_LAST - LUNAR_FIRST + 1) * PAGE_SIZE_DAYS,
               "every page is reserved");

/* The years 1 to 9999. */
enum { SOLAR_FIRST_DAY = -719162, SOLAR_LAST_DAY = 2932896, SOLAR_LAST = 9999, A_LEAP_YEAR = 2000 };

static bool exists(struct birthday b)
{
    if (b.month < 1 || b.month > 12 || b.mday < 1 || b.year < 0 || b.year > SOLAR_LAST)
        return false;
    if (b.is_lunar)
        return b.mday <= 30 && (b.year == 0 || is_lunar_year(b.year));
    int32_t first = clock_day_of_date(b.year ? b.year : A_LEAP_YEAR, b.month, 1);
    return b.mday <= clock_month_start(first, 1) - first;
}

bool birthday_join(struct birthday parts, int32_t *value)
{
    if (!exists(parts))
        return false;
    if (parts.year && !parts.is_lunar) {
        *value = clock_day_of_date(parts.year, parts.month, parts.mday);
        return true;
    }
    int page = parts.is_lunar ? PAGE_LUNAR : PAGE_SOLAR;
    if (parts.year)
        page = PAGE_OF_FIRST_YEAR + parts.year - LUNAR_FIRST;
    *value =
        BIRTHDAY_RESERVED_FIRST + page * PAGE_SIZE_DAYS + parts.month * MONTH_SIZE + parts.mday;
    return true;
}

bool birthday_split(int64_t value, struct birthday *parts)
{
    *parts = (struct birthday){0};
    if (value >= SOLAR_FIRST_DAY && value <= SOLAR_LAST_DAY) {
        clock_date_of_day((int32_t)value, &parts->year, &parts->month, &parts->mday);
        return true;
    }
    if (!birthday_is_reserved(value))
        return false;
    int n = (int)(value - BIRTHDAY_RESERVED_FIRST), page = n / PAGE_SIZE_DAYS;
    parts->is_lunar = page != PAGE_SOLAR;
    parts->year = page >= PAGE_OF_FIRST_YEAR ? LUNAR_FIRST + page - PAGE_OF_FIRST_YEAR : 0;
    parts->month = n % PAGE_SIZE_DAYS / MONTH_SIZE;
    parts->mday = n % MONTH_SIZE;
    return exists(*parts);
}

/* --- text --- */

static const char LUNAR_PREFIX[] = "lunar:";

static bool take_digits(struct bytes *text, size_t n, int *out)
{
    *out = 0;
    for (size_t i = 0; i < n; i++) {
        if (i >= text->len || text->data[i] < '0' || text->data[i] > '9')
            return false;
        *out = *out * 10 + (text->data[i] - '0');
    }
    *text = bytes_of(text->data + n, text->len - n);
    return true;
}

bool birthday_parse(struct bytes text, int32_t *value)
{
    struct birthday b = {.is_lunar = text_take(&text, LUNAR_PREFIX)};
    if (!text_take(&text, "-") && (!take_digits(&text, 4, &b.year) || b.year == 0))
        return false;
    return text_take(&text, "-") && take_digits(&text, 2, &b.month) && text_take(&text, "-") &&
           take_digits(&text, 2, &b.mday) && text.len == 0 && birthday_join(b, value);
}

struct iso_text birthday_text(int32_t value)
{
    struct birthday b;
    struct iso_text out;
    char year[8] = "-";
    if (!birthday_is_reserved(value) || !birthday_split(value, &b))
        return iso_time_date(value);
    if (b.year)
        (void)snprintf(year, sizeof year, "%d", (uint16_t)b.year);
    (void)snprintf(out.text, sizeof out.text, "%s%s-%02d-%02d", b.is_lunar ? LUNAR_PREFIX : "",
                   year, (uint8_t)b.month, (uint8_t)b.mday);
    return out;
}

/* --- anniversaries --- */

struct anniversary {
    int year; /* in the birthday's calendar */
    int32_t day;
};

/* The first one on or after `from`. A lunar year ends in the next solar year. */
static bool next_anniversary(struct birthday b, int32_t from, struct anniversary *out)
{
    int year, unused;
    if (b.is_lunar && from < LUNAR_YEARS[0].new_year)
        return false;
    clock_date_of_day(from, &year, &unused, &unused);
    for (year -= b.is_lunar && year > LUNAR_FIRST; !b.is_lunar || is_lunar_year(year); year++) {
        out->year = year;
        out->day = b.is_lunar ? lunar_day(year, b.month, b.mday)
                              : clock_day_of_date(year, b.month, 1) + b.mday - 1;
        if (out->day >= from)
            return true;
    }
    return false;
}

bool birthday_days_until(int64_t value, int32_t today, int32_t *days)
{
    struct birthday b;
    struct anniversary next;
    if (!birthday_split(value, &b) || !next_anniversary(b, today, &next))
        return false;
    *days = next.day - today;
    return true;
}

bool birthday_days_since(int64_t value, int32_t today, int32_t *days)
{
    enum { YEAR_DAYS_MAX = 386 }; /* with a leap month, and a missing 30th */
    struct birthday b;
    struct anniversary next;
    bool is_found = false;
    if (!birthday_split(value, &b))
        return false;
    for (int32_t from = today - YEAR_DAYS_MAX;
         next_anniversary(b, from, &next) && next.day <= today; from = next.day + 1) {
        *days = today - next.day;
        is_found = true;
    }
    return is_found;
}

bool birthday_age(int64_t value, int32_t today, int32_t *years)
{
    struct birthday b;
    struct anniversary next;
    if (!birthday_split(value, &b) || b.year == 0 || !next_anniversary(b, today, &next))
        return false;
    *years = next.year - b.year - (next.day > today);
    return *years >= 0;
}

bool birthday_is_on(int64_t value, int32_t day)
{
    int32_t days;
    return birthday_days_until(value, day, &days) && days == 0;
}

bool birthday_is_in_month(int64_t value, int32_t day)
{
    struct birthday b;
    struct anniversary next;
    int month, unused;
    if (!birthday_split(value, &b))
        return false;
    if (b.is_lunar)
        return next_anniversary(b, clock_month_start(day, 0), &next) &&
               next.day < clock_month_start(day, 1);
    clock_date_of_day(day, &unused, &month, &unused);
    return month == b.month;
}

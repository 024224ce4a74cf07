/* The values of a date trait with `birthday: true`. Pure functions; any thread.
 *
 * A birthday is the day number of an ordinary date, or a reserved number beyond the year 9999:
 *
 *   --12-31            a solar date without a year
 *   lunar:1990-08-15   a date of the Chinese calendar, in the years 1900 to 2100
 *   lunar:--08-15      the same without a year
 *
 * Reserved numbers are stored, so they never change. Their order means nothing.
 *
 * In a year without 29 February, that birthday falls on 1 March. A lunar 30th falls on the 29th of
 * a short month. A lunar birthday is kept in the ordinary month, never in its leap month.
 *
 * The functions take any number. One that is no birthday has no parts, age or anniversary. */
#ifndef BASE_BIRTHDAY_H
#define BASE_BIRTHDAY_H

#include <base/iso_time.h>

/* Every ordinary date is below the reserved numbers. */
enum { BIRTHDAY_RESERVED_FIRST = 3000000, BIRTHDAY_RESERVED_END = 3000000 + 203 * 512 };

static inline bool birthday_is_reserved(int64_t value)
{
    return value >= BIRTHDAY_RESERVED_FIRST && value < BIRTHDAY_RESERVED_END;
}

struct birthday {
    bool is_lunar;
    int year;        /* 0: unknown */
    int month, mday; /* from 1, in its own calendar */
};
/* False: the calendar has no such day. Every lunar month takes a 30th. */
bool birthday_join(struct birthday parts, int32_t *value);
bool birthday_split(int64_t value, struct birthday *parts);

/* Parses exactly the three forms above, and "1990-08-15". */
bool birthday_parse(struct bytes text, int32_t *value);
/* The reverse. A number that is not reserved is written as by iso_time_date. */
struct iso_text birthday_text(int32_t value);

/* The days from `today` to the next anniversary; 0 on the day itself. False also where a lunar
 * one lies outside the years 1900 to 2100. */
bool birthday_days_until(int64_t value, int32_t today, int32_t *days);
/* The same from the last anniversary to `today`. */
bool birthday_days_since(int64_t value, int32_t today, int32_t *days);
/* Completed years, in the birthday's own calendar. False: it has no year, or lies after `today`. */
bool birthday_age(int64_t value, int32_t today, int32_t *years);
/* Is `day` an anniversary? */
bool birthday_is_on(int64_t value, int32_t day);
/* Is `day` in the birthday's month? For a lunar one, that is a solar month with an anniversary. */
bool birthday_is_in_month(int64_t value, int32_t day);

#endif

#include <base/iso_time.h>

#include <stdio.h>
#include <string.h>
#include <time.h>

/* Consumes `n` digits whose value is at most `most`. */
static bool take_number(struct bytes *t, size_t n, int most, int *out)
{
    int v = 0;
    *out = 0;
    if (t->len < n)
        return false;
    for (size_t i = 0; i < n; i++) {
        if (t->data[i] < '0' || t->data[i] > '9')
            return false;
        v = v * 10 + (t->data[i] - '0');
    }
    if (v > most)
        return false;
    *out = v;
    *t = bytes_of(t->data + n, t->len - n);
    return true;
}

static bool take_one_of(struct bytes *t, const char *set)
{
    if (t->len == 0 || t->data[0] == '\0' || !strchr(set, t->data[0]))
        return false;
    *t = bytes_of(t->data + 1, t->len - 1);
    return true;
}

/* In ms; digits after the third are ignored. */
static bool take_fraction(struct bytes *t, int *ms)
{
    int n = 0, scale = 100;
    *ms = 0;
    for (; t->len > 0 && t->data[0] >= '0' && t->data[0] <= '9'; n++) {
        *ms += (t->data[0] - '0') * scale;
        scale /= 10;
        *t = bytes_of(t->data + 1, t->len - 1);
    }
    return n > 0;
}

/* Consumes HH:MM, with optional seconds and fraction. */
static bool take_clock(struct bytes *t, msec_t *ms_of_day)
{
    int hour, minute, second = 0, fraction = 0;
    if (!take_number(t, 2, 23, &hour) || !take_one_of(t, ":") || !take_number(t, 2, 59, &minute))
        return false;
    if (take_one_of(t, ":") &&
        (!take_number(t, 2, 60, &second) || (take_one_of(t, ".,") && !take_fraction(t, &fraction))))
        return false;
    *ms_of_day = ((msec_t)hour * 3600 + (msec_t)minute * 60 + second) * 1000 + fraction;
    return true;
}

/* East of UTC. */
static bool take_offset(struct bytes *t, msec_t *ms)
{
    int hours, minutes = 0;
    *ms = 0;
    if (take_one_of(t, "Zz"))
        return true;
    bool is_west = take_one_of(t, "-");
    if ((!is_west && !take_one_of(t, "+")) || !take_number(t, 2, 23, &hours))
        return false;
    bool has_minutes = take_one_of(t, ":") || t->len > 0;
    if (has_minutes && !take_number(t, 2, 59, &minutes))
        return false;
    *ms = ((msec_t)hours * 60 + minutes) * (is_west ? -60000 : 60000);
    return true;
}

/* The instant of a local date and time. */
static bool local_to_ms(int32_t day, msec_t ms_of_day, msec_t *wall_ms)
{
    int year, month, mday;
    clock_date_of_day(day, &year, &month, &mday);
    int seconds = (int)(ms_of_day / 1000);
    struct tm tm = {.tm_year = year - 1900,
                    .tm_mon = month - 1,
                    .tm_mday = mday,
                    .tm_hour = seconds / 3600,
                    .tm_min = seconds / 60 % 60,
                    .tm_sec = seconds % 60,
                    .tm_isdst = -1};
    time_t t = mktime(&tm);
    *wall_ms = (msec_t)t * 1000 + ms_of_day % 1000;
    return t != (time_t)-1;
}

struct written {
    int32_t day;
    msec_t ms_of_day, offset;
    bool has_offset;
};

static bool parse(struct bytes text, struct written *out)
{
    char date[11] = {0};
    *out = (struct written){0};
    if (text.len < 10)
        return false;
    memcpy(date, text.data, 10);
    if (clock_parse_date(date, &out->day) != 0)
        return false;
    text = bytes_of(text.data + 10, text.len - 10);
    if (text.len > 0 && (!take_one_of(&text, "Tt ") || !take_clock(&text, &out->ms_of_day)))
        return false;
    out->has_offset = text.len > 0;
    return !out->has_offset || (take_offset(&text, &out->offset) && text.len == 0);
}

static msec_t instant_of(const struct written *w)
{
    return (msec_t)w->day * MSEC_PER_DAY + w->ms_of_day - w->offset;
}

bool iso_time_parse(struct bytes text, msec_t *wall_ms)
{
    struct written w;
    if (!parse(text, &w))
        return false;
    if (!w.has_offset)
        return local_to_ms(w.day, w.ms_of_day, wall_ms);
    *wall_ms = instant_of(&w);
    return true;
}

bool iso_time_parse_day(struct bytes text, int32_t *day)
{
    struct written w;
    if (!parse(text, &w))
        return false;
    bool is_utc_instant = w.has_offset && w.offset == 0 && w.ms_of_day != 0;
    bool is_at_end =
        w.day == clock_day_of_date(1, 1, 1) || w.day == clock_day_of_date(9999, 12, 31);
    *day = is_utc_instant && !is_at_end ? clock_day_of_ms(instant_of(&w)) : w.day;
    return true;
}

/* The calendar repeats every 400 years, which keeps any `day` within clock_date_of_day's range. */
static size_t put_date(struct iso_text *out, int64_t day)
{
    enum { DAYS_PER_400_YEARS = 146097 };
    int year, month, mday;
    clock_date_of_day((int32_t)(day % DAYS_PER_400_YEARS), &year, &month, &mday);
    year += (int)(day / DAYS_PER_400_YEARS) * 400;
    return (size_t)snprintf(out->text, sizeof out->text, "%04d-%02d-%02d", year, month, mday);
}

struct iso_text iso_time_date(int32_t day)
{
    struct iso_text out;
    (void)put_date(&out, day);
    return out;
}

struct iso_text iso_time_stamp(msec_t wall_ms, enum iso_precision precision)
{
    struct iso_text out;
    int64_t day = wall_ms / MSEC_PER_DAY;
    int ms = (int)(wall_ms % MSEC_PER_DAY);
    if (ms < 0) {
        day--;
        ms += MSEC_PER_DAY;
    }
    size_t n = put_date(&out, day);
    n += (size_t)snprintf(out.text + n, sizeof out.text - n, "T%02d:%02d:%02d", ms / 3600000,
                          ms / 60000 % 60, ms / 1000 % 60);
    if (precision == ISO_MILLISECONDS)
        n += (size_t)snprintf(out.text + n, sizeof out.text - n, ".%03d", ms % 1000);
    (void)snprintf(out.text + n, sizeof out.text - n, "Z");
    return out;
}

struct iso_text iso_time_local(msec_t wall_ms)
{
    struct iso_text out = {"?"};
    char day[20], zone[6];
    time_t seconds = (time_t)(wall_ms / 1000);
    struct tm tm;
    if (wall_ms >= 0 && localtime_r(&seconds, &tm) &&
        strftime(day, sizeof day, "%Y-%m-%d %H:%M:%S", &tm) &&
        strftime(zone, sizeof zone, "%z", &tm))
        (void)snprintf(out.text, sizeof out.text, "%s.%03u%.3s:%.2s", day,
                       (unsigned)((uint64_t)wall_ms % 1000), zone, zone + 3);
    return out;
}

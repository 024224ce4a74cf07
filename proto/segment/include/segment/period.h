/* The times that a measure looks at, as they are written and as they are on one day. */
#ifndef SEGMENT_PERIOD_H
#define SEGMENT_PERIOD_H

#include <base/clock.h>
#include <base/error.h>
#include <cluster/schema.h>

/* When an expression is evaluated. */
struct moment {
    int32_t today;      /* `at` moves it back */
    int32_t real_today; /* the day of the query, or of a watch's log */
    int64_t now;        /* seconds since 1970 at which the current minute began */
};

static inline struct moment moment_of(int32_t today, int64_t now)
{
    return (struct moment){.today = today, .real_today = today, .now = now};
}
static inline bool moment_is_past(const struct moment *m)
{
    return m->today < m->real_today;
}
static inline int64_t moment_now_of_ms(msec_t wall_ms)
{
    return wall_ms / 60000 * 60;
}

/* A date, or a distance from today: -14 is `14d ago`. */
struct period_day {
    bool is_relative;
    int32_t day;
};

static inline int32_t period_day_at(struct period_day d, const struct moment *m)
{
    return d.is_relative ? m->today + d.day : d.day;
}

enum period_kind {
    PERIOD_KEPT,    /* no window: all days within keep_days, also those after today */
    PERIOD_EVER,    /* also beyond keep_days */
    PERIOD_DAYS,    /* from..to, inclusive. `30d` is -29..0, and `180d..90d` is -179..-90 */
    PERIOD_MONTH,   /* of the calendar, `back` months ago, up to today */
    PERIOD_YEAR,    /* likewise */
    PERIOD_SECONDS, /* from `back` seconds before now, until just before `back_to`; 0: no end */
    PERIOD_WEEK,    /* as PERIOD_MONTH, from Monday */
    PERIOD_QUARTER, /* likewise */
    /* Between two dates of the person, or with `back` so many days after one of their instants. It
     * resolves as PERIOD_KEPT: period_narrow. */
    PERIOD_OWN,
};

struct period {
    enum period_kind kind;
    struct period_day from, to;
    uint32_t back, back_to;
};

/* Unused and expired coupons have the same rows, on their last days. The former are those from
 * today on, and their PERIOD_MONTH lies `back` months ahead. The latter are those before today. */
static inline bool period_splits_at_today(const struct schema_event *e)
{
    return e->reversal == REVERSAL_UNUSED || e->reversal == REVERSAL_EXPIRED;
}

/* The first day of the week, month, quarter or year that has `day`, of the years 1 to 9999. */
int32_t period_first_day(enum period_kind kind, int32_t day);

/* An event counts if both its day and its second lie within these inclusive bounds. Open ones are
 * INT64_MIN and INT64_MAX. For PERIOD_EVER, take the total less the events after `day_to`. */
struct period_span {
    int64_t day_from, day_to;
    int64_t second_from, second_to;
};

/* Cuts the span of a PERIOD_OWN to one person's window, which may be empty. False: the window
 * begins before the kept days. */
static inline bool period_narrow(struct period_span *span, int64_t from, int64_t to)
{
    if (from < span->day_from)
        return false;
    span->day_from = from;
    span->day_to = to < span->day_to ? to : span->day_to;
    return true;
}

/* Lines have the history of their parent, which precedes them in the schema. */
static inline uint32_t period_history_days(const struct schema_event *event)
{
    return event->parent && !event->reversal ? event[-1].history_days : event->history_days;
}

/* From this day on, every replica knows the seconds of the events that the history has. */
static inline int64_t period_timed_from(const struct schema_event *event, const struct moment *m)
{
    uint32_t days = period_history_days(event);
    return days ? (int64_t)m->real_today - days + 1 : INT64_MAX;
}

/* An *instant* is a day above these bits, and in them the second since the UTC day before it. It
 * orders events as the index does. An event without a second has 0 there, and is its day's first.
 */
enum { PERIOD_SECOND_BITS = 18, PERIOD_DAY_INSTANTS = 1 << PERIOD_SECOND_BITS };

static inline int64_t period_instant(int64_t day, uint32_t second)
{
    return day * PERIOD_DAY_INSTANTS + second;
}
static inline int64_t period_day_of_instant(int64_t instant)
{
    return instant >> PERIOD_SECOND_BITS;
}

/* The days of `after first(...) + 7d`; 0: it is another period. */
static inline uint32_t period_days_after(const struct period *p)
{
    return p->kind == PERIOD_OWN ? p->back : 0;
}

/* Does `instant` lie in the `days` after `start`? A start without a second may have been at any
 * time of its day, so its window begins with the next day. */
static inline bool period_is_after(int64_t start, uint32_t days, int64_t instant)
{
    if (start % PERIOD_DAY_INSTANTS == 0)
        start += PERIOD_DAY_INSTANTS - 1;
    return (instant > start) & (instant <= start + period_instant(days, 0));
}

/* ERR_INVALID, with the column: the period begins before the days that the cluster keeps of the
 * event. `needs_history`: the measure looks at single events. */
enum error_code period_resolve(const struct period *p, const struct schema_event *event,
                               bool needs_history, const struct moment *m, uint32_t column,
                               struct period_span *out, struct error *err);
/* The moment within `at`. ERR_INVALID: the day is after today. */
enum error_code moment_at(const struct moment *m, struct period_day day, uint32_t column,
                          struct moment *out, struct error *err);

#endif

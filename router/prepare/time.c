#include "preparing.h"

#include <base/decimal.h>
#include <base/iso_time.h>
#include <formats/clause.h>

#include <inttypes.h>
#include <stdio.h>
#include <string.h>

/* A client's clock is corrected by whole quarters of an hour: so a message that took a little
 * longer is corrected as the others are, and the events of a client keep their order. */
enum { CLOCK_STEP_MS = 15 * 60000 };

static const char ADVICE[] = CODED(
    time_advice, "Expected milliseconds since 1970, or ISO 8601 such as 2026-12-15T10:00:00Z");

/* Large enough for every time. */
struct moment_text {
    char text[48];
};

static struct moment_text show(msec_t ms)
{
    struct moment_text s;
    const msec_t last = INT64_C(253402300799999); /* of the year 9999 */
    if (ms < -last || ms > last) {
        (void)snprintf(s.text, sizeof s.text, CODED(word_about_year, "about the year %" PRId64),
                       1970 + ms / 1000 / 31556952);
        return s;
    }
    (void)snprintf(s.text, sizeof s.text, "%s", iso_time_stamp(ms, ISO_SECONDS).text);
    return s;
}

static bool is_in_range(msec_t ts, const struct prepare_rules *rules)
{
    return ts >= rules->earliest_ms && ts <= rules->now_ms + EVENT_FUTURE_MAX_MS;
}

/* A hint if the time would be valid in another unit. */
static const char *guess_unit(msec_t ts, const struct prepare_rules *rules)
{
    msec_t as_seconds;
    if (!__builtin_mul_overflow(ts, (msec_t)1000, &as_seconds) && is_in_range(as_seconds, rules))
        return CODED(time_in_seconds, " These are seconds.");
    if (is_in_range(ts / 1000, rules))
        return CODED(time_in_microseconds, " These are microseconds.");
    return is_in_range(ts / 1000000, rules) ? CODED(time_in_nanoseconds, " These are nanoseconds.")
                                            : "";
}

static enum error_code refuse(const char *name, msec_t ts, const struct prepare_rules *rules,
                              struct error *err)
{
    if (ts < rules->earliest_ms)
        return error_set(err, ERR_INVALID,
                         CODED_AROUND(event_time_too_early, (2, 4, 5),
                                      "%s: %s is before %.10s (earliest).%s %s"),
                         name, show(ts).text, show(rules->earliest_ms).text, guess_unit(ts, rules),
                         ADVICE);
    return error_set(
        err, ERR_INVALID,
        CODED_AROUND(event_time_in_future, (2, 3, 4), "%s: %s is more than a day from now.%s %s"),
        name, show(ts).text, guess_unit(ts, rules), ADVICE);
}

struct bytes prepare_without_values(struct bytes text, char *room, size_t size)
{
    static const char *const WITH_TIME[] = {CODE(event_time_too_early), CODE(event_time_in_future),
                                            NULL};
    struct clause c;
    size_t len = sizeof ADVICE - 1; /* most texts lack it, and need no search */
    if (text.len < len || memcmp(text.data + text.len - len, ADVICE, len) != 0)
        return text;
    if (!clause_find_any(text, WITH_TIME, &c))
        return bytes_of_str(ADVICE);
    const uint8_t *rest = c.args[1].data + c.args[1].len;
    (void)snprintf(room, size, "%.*s: " CODED(word_the_time, "the time") "%.*s", (int)c.args[0].len,
                   (const char *)c.args[0].data, (int)(text.data + text.len - rest),
                   (const char *)rest);
    return bytes_of_str(room);
}

static bool parse_digits(struct bytes text, msec_t *out)
{
    msec_t v = 0;
    for (size_t i = 0; i < text.len; i++) {
        uint8_t c = text.data[i];
        if (c < '0' || c > '9' || __builtin_mul_overflow(v, (msec_t)10, &v) ||
            __builtin_add_overflow(v, (msec_t)(c - '0'), &v))
            return false;
    }
    *out = v;
    return text.len > 0;
}

static msec_t correction(const struct prepare_rules *rules)
{
    msec_t off;
    if (rules->client_ms <= 0 || __builtin_sub_overflow(rules->now_ms, rules->client_ms, &off))
        return 0;
    msec_t half = off < 0 ? -CLOCK_STEP_MS / 2 : CLOCK_STEP_MS / 2;
    return (off + half) / CLOCK_STEP_MS * CLOCK_STEP_MS;
}

enum error_code prepare_moment(const char *name, struct bytes text,
                               const struct prepare_rules *rules, msec_t *out, struct error *err)
{
    if (!parse_digits(text, out) && !iso_time_parse(text, out))
        return error_set(err, ERR_INVALID,
                         CODED(event_bad_time, "%s: expected milliseconds since 1970, or ISO 8601 "
                                               "such as 2026-12-15T10:00:00+08:00"),
                         name);
    return is_in_range(*out, rules) ? ERR_OK : refuse(name, *out, rules, err);
}

bool prepare_is_stamped(const struct event_message *e)
{
    return e->order > 0 && e->sender_ts == 0;
}

enum error_code prepare_time(const struct event_message *e, const struct prepare_rules *rules,
                             msec_t *out, struct error *err)
{
    *out = e->ts;
    if (e->time.len > 0)
        return prepare_moment("ts", e->time, rules, out, err);
    if (prepare_is_stamped(e))
        *out = int64_add_saturating(e->ts, correction(rules));
    else if (e->ts == 0)
        *out = rules->now_ms;
    return is_in_range(*out, rules) ? ERR_OK : refuse("ts", *out, rules, err);
}

int64_t prepare_sent(const struct event_message *e, const struct prepare_rules *rules)
{
    msec_t ms = int64_add_saturating(e->sent / 1000, correction(rules));
    if (e->sent > 0 && is_in_range(ms, rules))
        return ms * 1000 + e->sent % 1000;
    return rules->receipt_us ? rules->receipt_us : rules->now_ms * 1000;
}

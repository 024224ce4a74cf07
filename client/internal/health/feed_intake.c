/* Each copy repeats its latest times in each report, and the greatest stays. So a lost report, a
 * replay, and a copy that reads only other tables change nothing. */
#include "feed_intake.h"

#include <base/order.h>
#include <proto/generated.h>

#include <stdio.h>

enum {
    HOUR_MS = 3600000,
    DAY_MS = 24 * HOUR_MS,
    WEEK_MS = 7 * DAY_MS,
    FIRST_PAUSE_MS = 12 * HOUR_MS, /* assumed of a new feed */
    SILENCE_MIN_MS = HOUR_MS,
    SILENCE_MAX_MS = 3 * DAY_MS
};

/* Earlier releases have used the places in between. */
static const uint8_t STORED_AT[FEED_WARNINGS] = {
    [FEED_WARNING_SKIPS] = 0,        [FEED_WARNING_SOURCE_SILENT] = 1,
    [FEED_WARNING_SOURCE_LAGS] = 2,  [FEED_WARNING_LOST_DELETE] = 5,
    [FEED_WARNING_OUT_OF_ORDER] = 6, [FEED_WARNING_ROLLBACK] = 7,
    [FEED_WARNING_WAITS] = 8,        [FEED_WARNING_UNMATCHED_REFUNDS] = 12,
    [FEED_WARNING_BIRTHDAYS] = 14,
};

static void load(const Oneid__V1__FeedIntake *stored, struct feed_intake_message *out)
{
    out->intake = *stored;
    out->intake.base.n_unknown_fields = 0;
    out->intake.warnings = out->list;
    out->intake.n_warnings = FEED_INTAKE_PLACES;
    out->unused = (Oneid__V1__FeedWarning){GENERATED(feed_warning)};
    for (size_t at = 0; at < FEED_INTAKE_PLACES; at++)
        out->list[at] = &out->unused;
    for (size_t i = 0; i < FEED_WARNINGS; i++) {
        const size_t at = STORED_AT[i];
        Oneid__V1__FeedWarning *w = out->list[at] = &out->warnings[i];
        *w = out->unused;
        if (at < stored->n_warnings &&
            stored->warnings[at]->detail.len < FEED_WARNING_DETAIL_SIZE) {
            w->seen_ms = stored->warnings[at]->seen_ms;
            w->detail = stored->warnings[at]->detail;
        }
    }
}

static void merge_pauses(Oneid__V1__FeedIntake *s, uint64_t heard_ms)
{
    if (s->heard_ms > 0 && heard_ms / WEEK_MS > max_u64(s->heard_ms, s->begun_ms) / WEEK_MS) {
        s->former_pause_ms = s->pause_ms;
        s->pause_ms = 0;
    }
    if (s->heard_ms >= s->begun_ms) /* a first load passes days between two reports */
        s->pause_ms = max_u64(s->pause_ms, excess_u64(heard_ms, s->heard_ms));
    s->heard_ms = max_u64(s->heard_ms, heard_ms);
}

void feed_intake_merge(const Oneid__V1__FeedIntake *stored, const struct feed_report *r,
                       struct feed_intake_message *out)
{
    const Oneid__V1__FeedIntake fresh = {GENERATED(feed_intake), .begun_ms = (uint64_t)r->now_ms,
                                         .pause_ms = FIRST_PAUSE_MS};
    const struct feed_intake *in = r->intake;
    Oneid__V1__FeedIntake *s = &out->intake;
    load(stored ? stored : &fresh, out);
    s->reported_ms = (uint64_t)r->now_ms;
    if (!in)
        return;
    if (s->patterns != in->patterns)
        s->taken_ms = out->warnings[FEED_WARNING_SKIPS].seen_ms = 0;
    s->patterns = in->patterns;
    merge_pauses(s, (uint64_t)in->heard_ms);
    s->taken_ms = max_u64(s->taken_ms, (uint64_t)in->taken_ms);
    s->sent_ms = max_u64(s->sent_ms, (uint64_t)in->sent_ms);
    s->changed_ms = max_u64(s->changed_ms, (uint64_t)in->changed_ms);
    for (size_t i = 0; i < FEED_WARNINGS; i++) {
        if ((uint64_t)in->seen_ms[i] < out->warnings[i].seen_ms)
            continue;
        out->warnings[i].seen_ms = (uint64_t)in->seen_ms[i];
        out->warnings[i].detail = binary_of_bytes(bytes_of_str(in->details[i]));
    }
}

/* Any writer can set a bookmark. */
static msec_t shown_time(uint64_t ms)
{
    return (msec_t)(ms & ((UINT64_C(1) << 47) - 1));
}

static void judge_source(const Oneid__V1__FeedIntake *s, uint64_t now_ms, struct feed_summary *sum)
{
    uint64_t heard_ms = s->heard_ms ? s->heard_ms : s->begun_ms;
    uint64_t allowed_ms = max_u64(2 * max_u64(s->pause_ms, s->former_pause_ms), SILENCE_MIN_MS);
    uint64_t silence_ms = excess_u64(now_ms, heard_ms);
    bool has_read_all =
        sum->condition == FEED_CONDITION_RUNS && sum->n_partitions > 0 && sum->lag == 0;
    sum->warns[FEED_WARNING_SOURCE_SILENT] =
        has_read_all && (silence_ms > allowed_ms || silence_ms > SILENCE_MAX_MS);
    (void)snprintf(sum->details[FEED_WARNING_SOURCE_SILENT], FEED_WARNING_DETAIL_SIZE, "%s",
                   iso_time_stamp(shown_time(heard_ms), ISO_SECONDS).text);

    /* A source that has caught up at night sends nothing that would show it. */
    sum->warns[FEED_WARNING_SOURCE_LAGS] =
        excess_u64(s->sent_ms, s->changed_ms) > HOUR_MS && excess_u64(now_ms, s->sent_ms) < HOUR_MS;
    sum->changed_ms = shown_time(s->changed_ms);
    (void)snprintf(sum->details[FEED_WARNING_SOURCE_LAGS], FEED_WARNING_DETAIL_SIZE, "%s",
                   iso_time_stamp(sum->changed_ms, ISO_SECONDS).text);
}

void feed_intake_judge(const Oneid__V1__FeedIntake *stored, msec_t age_ms, struct feed_summary *sum)
{
    struct feed_intake_message m;
    uint64_t now_ms = stored->reported_ms + (age_ms > 0 ? (uint64_t)age_ms : 0);
    load(stored, &m);
    for (size_t i = 0; i < FEED_WARNINGS; i++) {
        const Oneid__V1__FeedWarning *w = &m.warnings[i];
        sum->warns[i] = i == FEED_WARNING_SKIPS
                            ? excess_u64(w->seen_ms, stored->taken_ms) > DAY_MS
                            : w->seen_ms > 0 && excess_u64(now_ms, w->seen_ms) < DAY_MS;
        for (size_t k = 0; k < w->detail.len; k++) {
            uint8_t c = w->detail.data[k];
            sum->details[i][k] = (char)(c < ' ' || c == 0x7F || c == '"' ? '?' : c);
        }
    }
    judge_source(stored, now_ms, sum);
}

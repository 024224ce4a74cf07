/* The time of a call: by the sender's clock, corrected, and with a place in its millisecond. */
#include "sdk_internal.h"

#include <base/hash.h>
#include <base/iso_time.h>

#include <stdlib.h>

enum {
    /* A clock that seems to be behind by less may be a request that was delayed or repeated.
     * Correcting it would put that request's events after later ones. */
    BEHIND_MIN_MS = 5 * 60000,
    /* A correction includes the request's way here, which would mix up the calls of a good clock.
     */
    AHEAD_MIN_MS = 2000
};
/* A time that is further ahead is in another unit, and the cluster says so. */
static const msec_t AHEAD_MAX_MS = (msec_t)100 * 365 * MSEC_PER_DAY;

static msec_t corrected(const struct sdk_rules *rules, msec_t ts_ms, msec_t sent_ms)
{
    msec_t latest = rules->received_ms, behind = sent_ms ? latest - sent_ms : 0;
    if (behind >= BEHIND_MIN_MS || behind <= -AHEAD_MIN_MS)
        ts_ms += behind;
    else if (behind < 0)
        latest = sent_ms;
    return ts_ms > latest && ts_ms < latest + AHEAD_MAX_MS ? latest : ts_ms;
}

void sdk_set_time(struct sdk_reader *r, msec_t ts_ms, msec_t sent_ms)
{
    r->event.ts_ms = r->sender_ms = r->corrected_ms = ts_ms;
    if (ts_ms != 0 && r->rules.received_ms != 0)
        r->corrected_ms = corrected(&r->rules, ts_ms, sent_ms);
}

void sdk_set_time_text(struct sdk_reader *r, struct oneid_str text)
{
    enum { DIGITS_MAX = 15 };
    msec_t ms = 0;
    if (text.len > 0 && text.len <= DIGITS_MAX && strspn(text.data, "0123456789") == text.len)
        ms = strtoll(text.data, NULL, 10);
    else if (!iso_time_parse(bytes_of(text.data, text.len), &ms))
        ms = 0;
    sdk_set_time(r, ms, 0);
    r->event.ts_ms = 0;
    r->event.time = text;
}

static uint64_t hash_of(struct oneid_str text, uint64_t seed)
{
    return hash64_seed(bytes_of(text.data, text.len), seed);
}

static struct sdk_moment find_moment(struct sdk_reader *r)
{
    const struct oneid_event *e = &r->event;
    uint64_t people[EVENT_IDENTITIES_MAX];
    bool has_values = r->traits.n > 0 || r->fields.n > 0 || e->n_current > 0;
    if (!r->rules.places || !has_values || e->n_ids == 0 || r->corrected_ms <= 0 || sdk_has_seq(r))
        return (struct sdk_moment){r->corrected_ms, 0};
    for (size_t i = 0; i < e->n_ids; i++)
        people[i] = hash_of(e->ids[i].value, 0);
    uint64_t message = hash_of(e->message_id, people[0] + (uint64_t)r->sender_ms);
    return sdk_places_take(r->rules.places, message, people, e->n_ids, r->corrected_ms);
}

void sdk_finish_time(struct sdk_reader *r)
{
    struct oneid_event *e = &r->event;
    struct sdk_moment m = find_moment(r);
    if (m.ms == r->sender_ms && m.place == 0)
        return;
    if (m.ms != r->sender_ms) {
        e->ts_ms = m.ms;
        e->time = (struct oneid_str){0};
    }
    e->order = m.place ? m.place + 1 : 0;
    if (r->sender_ms > 0 && r->sender_ms < r->rules.received_ms + AHEAD_MAX_MS)
        e->sender_ts_ms = r->sender_ms;
}

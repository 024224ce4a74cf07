#include <core/turn/yield.h>

#include <assert.h>

enum {
    LATE_TIMES = 3, /* a request may find one sync under way, and another one waiting */
    LATE_US = 5000,
    SMOOTH_WAITS = 32, /* a few lucky requests do not set the standard */
    LATE_PERCENT = 2,
    ROUND_MS = 100,
    ROUND_WAITS = 8,
    IDLE_MS = 1000, /* without a round's waits */
    RISE = 2,       /* a round */
    MISSES = 2
};

static usec_t usual_us(struct yield_usual *u, usec_t wait_us, msec_t now)
{
    if (!u->until_ms || now >= u->until_ms + YIELD_USUAL_MS)
        *u = (struct yield_usual){wait_us, wait_us, wait_us, now + YIELD_USUAL_MS};
    else if (now >= u->until_ms)
        *u = (struct yield_usual){u->smooth_us, u->smooth_us, u->least_us, now + YIELD_USUAL_MS};
    u->smooth_us += (wait_us - u->smooth_us) / SMOOTH_WAITS;
    u->least_us = u->smooth_us < u->least_us ? u->smooth_us : u->least_us;
    return u->least_us < u->before_us ? u->least_us : u->before_us;
}

void yield_count(struct yield_count *c, struct yield_usual *u, usec_t wait_us, uint64_t n,
                 msec_t now)
{
    c->waits += n;
    c->late += wait_us > LATE_TIMES * usual_us(u, wait_us, now) + LATE_US ? n : 0;
}

static unsigned next_pace(unsigned pace, struct yield_count c)
{
    if (c.waits < ROUND_WAITS)
        return YIELD_FULL;
    if (c.late * 100 > c.waits * LATE_PERCENT)
        return pace / 2 > YIELD_FLOOR ? pace / 2 : YIELD_FLOOR;
    return pace + RISE < YIELD_FULL ? pace + RISE : YIELD_FULL;
}

void yield_hear(struct yield *y, struct yield_count c, msec_t now)
{
    y->count.waits += c.waits;
    y->count.late += c.late;
    if (now - y->began_ms < (y->count.waits < ROUND_WAITS ? IDLE_MS : ROUND_MS))
        return;
    *y = (struct yield){.pace = next_pace(y->pace, y->count), .began_ms = now};
    assert(y->pace >= YIELD_FLOOR && y->pace <= YIELD_FULL);
}

usec_t yield_rest_us(unsigned pace, usec_t work_us)
{
    assert(pace >= YIELD_FLOOR && pace <= YIELD_FULL);
    usec_t us = work_us * (YIELD_FULL - pace) / pace;
    return us < YIELD_REST_MAX_US ? us : YIELD_REST_MAX_US;
}

static bool is_stale(const struct yield_chase *c, msec_t now)
{
    return now - c->looked_ms > (msec_t)2 * YIELD_CHASE_MS;
}

void yield_chase(struct yield_chase *c, msec_t lag_ms, msec_t now)
{
    if (lag_ms < YIELD_CAUGHT_MS || is_stale(c, now))
        *c = (struct yield_chase){lag_ms, now, 0};
    else if (now - c->looked_ms >= YIELD_CHASE_MS)
        *c = (struct yield_chase){lag_ms, now, lag_ms < c->lag_ms ? 0 : c->misses + 1};
}

msec_t yield_behind_ms(const struct yield_chase *c, msec_t now)
{
    return c->misses >= MISSES && !is_stale(c, now) ? c->lag_ms : 0;
}

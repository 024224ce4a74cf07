#include "turn.h"

#include <base/hash.h>

void turn_begin(struct turn *t, struct router_time now)
{
    t->now_us = now.mono_us;
    t->now = now.mono_us / 1000;
    t->wall_ms = now.wall_ms;
}

msec_t turn_cluster_ms(const struct turn *t)
{
    return t->has_time ? t->now + t->time_ahead : t->wall_ms;
}

/* A late reply tells a past time. Taking it would date an event before the erase that it follows.
 * So the time follows a small step back only slowly. A larger one corrects a wrong clock. */
void turn_learn_time(struct turn *t, uint64_t time_ms)
{
    enum { REPLY_DELAY_MAX_MS = 1000, EASE_EVERY_MS = 100 };
    if (time_ms == 0 || time_ms > INT64_MAX / 2)
        return;
    const msec_t told = (msec_t)time_ms - t->now;
    if (!t->has_time || told >= t->time_ahead || told < t->time_ahead - REPLY_DELAY_MAX_MS) {
        t->time_ahead = told;
    } else if (t->now - t->eased_at >= EASE_EVERY_MS) {
        t->time_ahead--;
        t->eased_at = t->now;
    }
    t->has_time = true;
}

uint64_t turn_random(struct turn *t)
{
    return hash_u64(t->o.seed + ++t->draws);
}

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

void turn_learn_time(struct turn *t, uint64_t time_ms)
{
    if (time_ms == 0 || time_ms > INT64_MAX / 2)
        return;
    t->time_ahead = (msec_t)time_ms - t->now;
    t->has_time = true;
}

uint64_t turn_random(struct turn *t)
{
    return hash_u64(t->o.seed + ++t->draws);
}

#include <core/turn/cold.h>

static void judge_starving(struct cold *c, const struct cold_report *r, msec_t now)
{
    c->round_faults += r->faults;
    if (now - c->round_ms < COLD_ROUND_MS)
        return;
    uint64_t commands = r->commands - c->commands_before;
    if (commands > 0 || !c->is_cold)
        c->is_starved = commands > 0 && c->round_faults > commands;
    c->commands_before = r->commands;
    c->round_faults = 0;
    c->round_ms = now;
}

void cold_hear(struct cold *c, const struct cold_report *r, msec_t now)
{
    usec_t debt_us = c->debt_us + (usec_t)r->faults * COLD_FAULT_US - r->cpu_us;
    bool is_due = debt_us >= (usec_t)COLD_FAULTS * COLD_FAULT_US;
    c->debt_us = debt_us > 0 && !is_due ? debt_us : 0;
    if (is_due || r->disk_hangs) /* a fault would not end */
        c->until_ms = now + COLD_MS;
    c->is_cold = now < c->until_ms;
    judge_starving(c, r, now);
}

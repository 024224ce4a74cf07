#include <core/turn/pace.h>

bool pace_is_urgent(const struct pace *p, msec_t since, msec_t now)
{
    return now - since >= p->deadline_ms / 2;
}

bool pace_is_late(const struct pace *p, msec_t since, msec_t now)
{
    return now - since > p->deadline_ms;
}

bool pace_waits_for(const struct pace *p, bool is_answering, msec_t since, msec_t now)
{
    return !pace_is_urgent(p, since, now) && (is_answering || now - since < PACE_AWAY_MS);
}

bool pace_take(struct pace *p, msec_t since, msec_t now)
{
    bool is_due = now - since >= PACE_GATHER_MS && p->rested_ms - now <= PACE_CREDIT_MS;
    if (p->is_taken || !(is_due || pace_is_urgent(p, since, now)))
        return false;
    p->is_taken = true;
    return true;
}

void pace_give(struct pace *p)
{
    p->is_taken = false;
}

/* Urgent scrubs skip their pauses, which must not add up without bound. */
void pace_charge(struct pace *p, msec_t work_ms, msec_t now)
{
    msec_t rested = (p->rested_ms > now ? p->rested_ms : now) + work_ms * PACE_FACTOR;
    msec_t most = now + PACE_CREDIT_MS + p->deadline_ms;
    p->rested_ms = rested < most ? rested : most;
}

msec_t pace_retry_ms(const struct pace *p, msec_t work_ms)
{
    msec_t earned = work_ms * PACE_FACTOR, most = p->deadline_ms / 4;
    msec_t pause = PACE_GATHER_MS + (earned < most ? earned : most);
    return pause < PACE_CREDIT_MS ? pause : PACE_CREDIT_MS;
}

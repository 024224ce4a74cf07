#include "advance.h"

#include <string.h>

enum { SAMPLE_MS = ADVANCE_MS / (ADVANCE_SAMPLES - 1) };

void advance_note(struct advance *a, uint64_t applied, msec_t now)
{
    if (a->moved_ms == 0 || applied != a->applied)
        a->moved_ms = now;
    a->applied = applied;
    if (a->samples[0].at_ms && now - a->samples[0].at_ms < SAMPLE_MS)
        return;
    memmove(a->samples + 1, a->samples, sizeof a->samples - sizeof *a->samples);
    a->samples[0] = (struct advance_sample){applied, now};
}

msec_t advance_still_ms(const struct advance *a, bool is_working, msec_t now)
{
    msec_t still_ms = now - a->moved_ms;
    return is_working && still_ms < ADVANCE_JOB_MS ? 0 : still_ms;
}

uint64_t advance_before(const struct advance *a, msec_t now)
{
    for (const struct advance_sample *s = a->samples; s < a->samples + ADVANCE_SAMPLES; s++) {
        if (s->at_ms && now - s->at_ms >= ADVANCE_MS)
            return s->applied;
    }
    return 0;
}

#include "throttle.h"

#include <stddef.h>

struct count {
    msec_t *clear_at;
    msec_t free, step_ms;
};

static size_t counts_of(struct throttle *t, struct guess g, struct count out[2])
{
    out[0] = (struct count){g.browser ? &t->browsers[g.browser / 2 % THROTTLE_SLOTS]
                                      : &t->names[g.name % THROTTLE_SLOTS],
                            THROTTLE_NAME_FREE, THROTTLE_NAME_STEP_MS};
    out[1] = (struct count){&t->addresses[g.address % THROTTLE_SLOTS], THROTTLE_ADDRESS_FREE,
                            THROTTLE_ADDRESS_STEP_MS};
    return g.browser ? 1 : 2;
}

msec_t throttle_take(struct throttle *t, struct guess g, msec_t now)
{
    struct count counts[2];
    size_t n = counts_of(t, g, counts);
    msec_t wait = 0;
    for (const struct count *c = counts; c < counts + n; c++) {
        msec_t left = *c->clear_at - (c->free - 1) * c->step_ms - now;
        wait = left > wait ? left : wait;
    }
    for (const struct count *c = counts; c < counts + n && wait == 0; c++)
        *c->clear_at = (*c->clear_at > now ? *c->clear_at : now) + c->step_ms;
    return wait;
}

void throttle_forgive(struct throttle *t, struct guess g)
{
    struct count counts[2];
    size_t n = counts_of(t, g, counts);
    for (const struct count *c = counts; c < counts + n; c++)
        *c->clear_at -= c->step_ms;
}

/* The time of a whole `check` or `fix`, and the display of its progress. */
#ifndef CTL_BUDGET_H
#define CTL_BUDGET_H

#include "options.h"
#include "patience.h"
#include "ticker.h"

/* A router waits a second for a silent node, so a shorter request would blame the router. */
enum { BUDGET_LEAST_MS = 1500 };

struct time_budget {
    msec_t end_ms;         /* monotonic; far away without an end */
    bool has_end;          /* --within was given */
    uint32_t request_ms;   /* no request waits longer */
    uint32_t stuck_ms;     /* --deadline; 0: not given */
    struct ticker *ticker; /* may be NULL */
};

static inline struct time_budget budget_of_options(const struct options *o)
{
    return (struct time_budget){.end_ms =
                                    o->within_ms ? clock_mono_ms() + o->within_ms : PATIENCE_NO_END,
                                .has_end = o->within_ms > 0,
                                .request_ms = o->deadline_ms,
                                .stuck_ms = o->has_deadline ? o->deadline_ms : 0};
}

static inline msec_t budget_left_ms(const struct time_budget *b)
{
    return b->end_ms - clock_mono_ms();
}

/* The deadline of a request: at least 1 ms, because 0 is the client's default. */
static inline uint32_t budget_request_ms(const struct time_budget *b, uint32_t most_ms)
{
    msec_t left_ms = budget_left_ms(b);
    return left_ms >= most_ms ? most_ms : left_ms > 0 ? (uint32_t)left_ms : 1;
}

/* A third of the time left, for a step that others follow. */
static inline uint32_t budget_share_ms(const struct time_budget *b)
{
    msec_t share_ms = budget_left_ms(b) / 3;
    share_ms = share_ms > BUDGET_LEAST_MS ? share_ms : BUDGET_LEAST_MS;
    return share_ms < b->request_ms ? (uint32_t)share_ms : b->request_ms;
}

#endif

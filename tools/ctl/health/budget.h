/* The time of a whole `check` or `fix`, and the display of its progress. */
#ifndef CTL_BUDGET_H
#define CTL_BUDGET_H

#include "options.h"
#include "patience.h"
#include "ticker.h"

enum { BUDGET_REQUEST_MS = 10000 }; /* no request waits longer, whatever --deadline says */
/* A router waits a second for a silent node, so a shorter request would blame the router. */
enum { BUDGET_LEAST_MS = 1500 };

struct time_budget {
    msec_t end_ms;         /* monotonic; far away without an end */
    bool has_end;          /* --deadline was given */
    struct ticker *ticker; /* may be NULL */
};

static inline struct time_budget budget_of_options(const struct options *o)
{
    return (struct time_budget){.end_ms = o->has_deadline ? clock_mono_ms() + o->deadline_ms
                                                          : PATIENCE_NO_END,
                                .has_end = o->has_deadline};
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
    return share_ms < BUDGET_LEAST_MS     ? BUDGET_LEAST_MS
           : share_ms < BUDGET_REQUEST_MS ? (uint32_t)share_ms
                                          : BUDGET_REQUEST_MS;
}

#endif

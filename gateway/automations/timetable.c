#include "timetable.h"

#include <assert.h>

enum {
    PERIOD_SECONDS = 300,
    DAY_PERIODS = 86400 / PERIOD_SECONDS,
    ROOM_SHARE = 16, /* a listing takes this part of the agenda's room, so others find some too */
    TOP_MAX = 10000, /* members of a top list */
    REST_FIRST_MS = 1000,
    REST_DOUBLINGS = 5
};
static_assert(AUTOMATION_STEPS_MAX <= 32, "`held` has a bit for each step");

int64_t timetable_period(const struct agenda *a, bool is_often)
{
    const uint32_t number = a->second / PERIOD_SECONDS;
    return (int64_t)a->day * DAY_PERIODS + (is_often || number == 0 ? number : 1) + 1;
}

static int64_t period_of(const struct agenda_flow *f)
{
    bool waits_minutes = false;
    for (size_t i = 0; i < f->definition->n_steps; i++) {
        const uint32_t minutes = f->definition->steps[i].wait_minutes;
        if (minutes > 0 && minutes < 60)
            return (int64_t)f->agenda->day * 24 * 60 + f->agenda->second / 60 + 1;
        waits_minutes |= minutes > 0;
    }
    return timetable_period(f->agenda, waits_minutes);
}

static size_t count_ready(const struct agenda_flow *f)
{
    size_t n = 0;
    for (size_t i = 0; i <= f->definition->n_steps; i++)
        n += f->lanes[i].n_ready;
    return n;
}

/* The people of a closed or busy step would fill the page, and hide those of other steps. */
static uint32_t find_held(const struct agenda_flow *f)
{
    const struct agenda *a = f->agenda;
    uint32_t held = 0;
    for (size_t i = 0; i < f->definition->n_steps; i++) {
        const struct automation_step *s = &f->definition->steps[i];
        if (f->lanes[i + 1].n_ready > 0 || !automation_is_open(s, a->second / 60) ||
            !automation_is_open_on(s, a->day))
            held |= 1U << i;
    }
    return held;
}

static bool wants_listing(const struct timetable *t, const struct agenda_flow *f)
{
    if (t->period != period_of(f))
        return true;
    if (!t->has_more && t->doubts == 0 && t->n_tasks == f->n_tasks &&
        (t->held == 0 || (t->held & ~find_held(f)) == 0))
        return false;
    const msec_t gap_ms = count_ready(f) > 0                ? TIMETABLE_BUSY_MS
                          : f->n_tasks > 0 || t->doubts > 0 ? TIMETABLE_DRAINED_MS
                                                            : TIMETABLE_IDLE_MS;
    return f->agenda->now >= t->listed_ms + gap_ms;
}

enum timetable_job timetable_next(const struct timetable *t, const struct agenda *a,
                                  const struct agenda_flow *f, msec_t wall_ms)
{
    const msec_t since_ms = t->at_ms > t->resumed_ms ? t->at_ms : t->resumed_ms;
    if (a->now < t->rest_ms || (!t->is_drawn && wall_ms < t->at_ms))
        return TIMETABLE_NONE;
    if (!t->is_drawn && wall_ms - since_ms >= TIMETABLE_GRACE_MS)
        return TIMETABLE_LATE;
    if (!f)
        return TIMETABLE_OPEN;
    if (t->refusals >= TIMETABLE_REFUSALS_MAX)
        return TIMETABLE_UNFIT;
    if (!t->is_drawn)
        return TIMETABLE_DRAW;
    assert(!t->is_over || f->n_tasks == 0);
    return t->is_over ? TIMETABLE_END : wants_listing(t, f) ? TIMETABLE_LIST : TIMETABLE_NONE;
}

bool timetable_has_room(enum timetable_job job, size_t n_jobs, size_t n_draws)
{
    assert(n_draws <= n_jobs && n_jobs <= TIMETABLE_JOBS_MAX);
    return n_jobs < TIMETABLE_JOBS_MAX && (job != TIMETABLE_DRAW || n_draws < TIMETABLE_DRAWS_MAX);
}

/* An end that has failed needs a new listing, because an unlink may have opened a run since. */
void timetable_on_failure(struct timetable *t, const struct agenda *a, bool is_refusal)
{
    t->rest_ms =
        a->now + (REST_FIRST_MS << (t->failures < REST_DOUBLINGS ? t->failures : REST_DOUBLINGS));
    t->failures++;
    t->refusals = is_refusal ? t->refusals + 1 : 0;
    if (t->refusals == TIMETABLE_REFUSALS_MAX) /* the pause needs no rest */
        t->rest_ms = a->now;
    t->period = 0;
    t->is_over = false;
}

void timetable_on_opened(struct timetable *t)
{
    t->period = 0;
    t->is_over = false;
}

/* Each further draw also lets in who has joined the audience meanwhile, so there is only one. */
bool timetable_draws_again(struct timetable *t, bool is_doubtful)
{
    t->failures = t->refusals = 0;
    return is_doubtful && t->draws++ == 0;
}

/* Those who wait for another try are still due, so the page has room for them on top. */
uint32_t timetable_begin_listing(struct timetable *t, const struct agenda_flow *f)
{
    const size_t used = f->agenda->n_tasks;
    size_t page = used < AGENDA_TASKS_MAX ? (AGENDA_TASKS_MAX - used) / ROOM_SHARE : 0;
    assert(t->is_drawn && page <= TIMETABLE_PAGE_MAX);
    t->period = period_of(f);
    t->n_tasks = f->n_tasks;
    t->held = find_held(f);
    page = (page < TIMETABLE_PAGE_MIN ? TIMETABLE_PAGE_MIN : page) + f->n_tasks - count_ready(f);
    return (uint32_t)(page < TOP_MAX ? page : TOP_MAX);
}

/* The claim of a last message ends its run, and a void opens it again. So a listing proves the end
 * only if the flow had no task meanwhile. */
void timetable_on_listing(struct timetable *t, const struct agenda_flow *f,
                          const struct timetable_listing *l)
{
    const bool has_finished_some = t->n_tasks != l->n_before;
    t->doubts = l->is_doubtful && t->doubts < TIMETABLE_DOUBTS_MAX ? t->doubts + 1 : 0;
    t->is_over = l->under_way == 0 && t->doubts == 0 && t->n_tasks == 0 && f->n_tasks == 0;
    t->has_more = l->is_full || has_finished_some;
    t->n_tasks = f->n_tasks;
    t->listed_ms = f->agenda->now;
    t->refusals = 0;
    t->failures = t->is_over ? t->failures : 0; /* an end that fails is tried ever later */
}

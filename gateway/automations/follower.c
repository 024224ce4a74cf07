/* The calls about one automation as a whole: its baseline, its watch, its budget and its brake. A
 * campaign has only the budget and the refusals. */
#include "runner_internal.h"
#include "timetable.h"

#include <base/alloc.h>
#include <base/iso_time.h>
#include <baseline/step_event.h>
#include <client/campaigns.h>
#include <oneid/report.h>
#include <base/coded.h>

#include <inttypes.h>
#include <stdlib.h>

enum { TEXT_SIZE = 256, WATCH_DEADLINE_MS = 15000 };

/* An outage of the cluster has findings of its own. */
void follower_note(char error[AGENDA_REASON_SIZE], enum oneid_code code, const char *text)
{
    if (!oneid_is_retryable(code) && code != ONEID_ERR_CANCELLED && code != ONEID_ERR_TOO_OLD)
        (void)snprintf(error, AGENDA_REASON_SIZE, "%.*s", AGENDA_REASON_SIZE - 1, text);
}

/* --- the watch --- */

/* A partial batch has waited for a silent shard. False: the definition has changed. */
static bool offer_batch(struct follower *f, const struct oneid_result *r)
{
    const struct oneid_transitions *all = oneid_result_transitions(r);
    for (size_t i = 0; i < all->n_transitions; i++) {
        const struct oneid_transition *t = all->transitions[i];
        const int64_t *value = t->n_values == 1 ? whole_number_of(t->values) : NULL;
        if (!agenda_offer(&f->flow, t->one_id, value, !oneid_result_is_partial(r)))
            return false;
    }
    return true;
}

static void on_batch(void *ctx, const struct oneid_result *r)
{
    struct follower *f = ctx;
    enum oneid_code code = oneid_result_code(r);
    f->fetch = 0;
    runner_enter(f->runner);
    if (f->is_retired || code == ONEID_ERR_CANCELLED)
        return;
    follower_note(f->watch_error, code, oneid_result_text(r));
    f->is_resting = code != ONEID_OK || !offer_batch(f, r);
    if (oneid_is_retryable(code))
        return;
    oneid_result_free(f->batch);
    f->batch = f->is_resting ? NULL : oneid_result_copy(r);
}

static void fetch(struct follower *f)
{
    const struct oneid_watch_options o = {.size = sizeof o, .limit = AGENDA_BATCH};
    if (f->wants_listing) {
        oneid_result_free(f->batch);
        f->batch = NULL;
        f->wants_listing = false;
    }
    struct oneid_call *call = oneid_watch_fields(f->runner->g->client, &f->stored->field, 1,
                                                 f->batch ? oneid_result_cursor(f->batch) : "start",
                                                 &o, WATCH_DEADLINE_MS);
    uint64_t number = oneid_call_number(call);
    f->is_resting = oneid_then(call, on_batch, f) != ONEID_OK;
    f->fetch = f->is_resting ? 0 : number;
}

static void cancel_fetch(struct follower *f)
{
    if (f->fetch)
        (void)oneid_cancel(f->runner->g->client, f->fetch);
}

/* --- the baseline and the budget --- */

static bool end_asking(struct follower *f, enum oneid_code code, const char *text)
{
    runner_enter(f->runner);
    f->is_asking = false;
    follower_note(f->ask_error, code, text);
    return code == ONEID_OK;
}

static void ask(struct follower *f, struct oneid_call *call, oneid_cb cb)
{
    f->has_asked = true;
    f->is_asking = oneid_then(call, cb, f) == ONEID_OK;
}

static void ask_to_pause(struct follower *f, const char *reason, oneid_cb cb)
{
    ask(f,
        (f->stored ? oneid_automation_pause : campaigns_pause)(f->runner->g->client, f->name,
                                                               reason, 0),
        cb);
}

static void on_baseline(void *ctx)
{
    struct follower *f = ctx;
    f->has_begun = end_asking(f, f->baseline.code, f->baseline.reason);
}

static void begin(struct follower *f)
{
    f->is_asking = f->has_asked = true;
    f->baseline = (struct baseline){
        .client = f->runner->g->client, .name = f->name, .done = on_baseline, .ctx = f};
    baseline_then(&f->baseline);
}

static int64_t points_of(const struct oneid_value *sum)
{
    return sum->type == ONEID_REAL ? (int64_t)sum->real : sum->integer;
}

static void on_count(void *ctx, const struct oneid_result *r)
{
    struct follower *f = ctx;
    const struct oneid_table *t = oneid_result_table(r);
    if (end_asking(f, oneid_result_code(r), oneid_result_text(r)) && !oneid_result_is_partial(r))
        agenda_on_count(&f->flow, t->n_rows ? points_of(t->rows[0]->values) : 0,
                        oneid_result_totals(r)->in_flight_merges);
}

static void count_points(struct follower *f)
{
    char sum[TEXT_SIZE];
    (void)snprintf(sum, sizeof sum, "sum(%s.points where %s = \"%s\")", f->definition.event,
                   f->definition.field, f->definition.name);
    const struct oneid_report_query q = {.size = sizeof q, .measures = sum};
    ask(f, oneid_report(f->runner->g->client, "true", &q, 0), on_count);
}

static void on_marks(void *ctx, const struct oneid_result *r)
{
    struct follower *f = ctx;
    const struct oneid_table *t = oneid_result_table(r);
    if (!end_asking(f, oneid_result_code(r), oneid_result_text(r)) || f->is_retired)
        return;
    int64_t before = f->n_marks;
    f->n_marks = t->n_rows ? points_of(t->rows[0]->values) : 0;
    if (f->n_marks <= before)
        begin(f);
}

/* The definer marks people too. This gateway takes over once no mark has come between two ticks. */
static void count_marks(struct follower *f)
{
    char count[TEXT_SIZE];
    (void)snprintf(count, sizeof count, "sum(count(%s where automation = \"%s\"))",
                   f->definition.event, f->definition.name);
    const struct oneid_report_query q = {.size = sizeof q, .measures = count};
    ask(f, oneid_report(f->runner->g->client, "true", &q, 0), on_marks);
}

/* @log automation_budget_spent: The gateway has paused an automation or a campaign at its budget.
 * Action: Raise `budget`, then `oneidctl automation resume NAME`. */
static void on_paused(void *ctx, const struct oneid_result *r)
{
    struct follower *f = ctx;
    if (!end_asking(f, oneid_result_code(r), oneid_result_text(r)))
        return;
    log_event(f->runner->g->log, LOG_LEVEL_WARN, "automation_budget_spent", "automation=%s",
              f->name);
    follower_retire(f);
}

static void pause_at_budget(struct follower *f)
{
    char reason[TEXT_SIZE];
    (void)snprintf(reason, sizeof reason,
                   AUTOMATION_BUDGET_REASON CODED(budget_pause_figures,
                                                  ": %" PRId64 " of %" PRId64
                                                  " %s; raise it, then resume"),
                   f->flow.spent, f->definition.budget, f->definition.counter);
    ask_to_pause(f, reason, on_paused);
}

/* --- the brake --- */

static void on_entries(void *ctx, const struct oneid_result *r)
{
    struct follower *f = ctx;
    const struct oneid_table *t = oneid_result_table(r);
    if (end_asking(f, oneid_result_code(r), oneid_result_text(r)) && !oneid_result_is_partial(r))
        agenda_on_entries(&f->flow, f->asked_day,
                          t->n_rows ? (uint64_t)t->rows[0]->values->integer : 0);
}

/* It names the date, because the shards' `today` may still be yesterday. */
static void count_entries(struct follower *f)
{
    const struct automation *a = &f->definition;
    char count[TEXT_SIZE];
    f->asked_day = f->runner->agenda.day;
    (void)snprintf(count, sizeof count, "count(%s where automation = \"%s\" and step = \"%s\", %s)",
                   a->event, a->name, automation_first_step(a), iso_time_date(f->asked_day).text);
    const struct oneid_report_query q = {.size = sizeof q, .measures = count};
    ask(f, oneid_report(f->runner->g->client, "true", &q, 0), on_entries);
}

/* @log automation_braked: The gateway has paused an automation at its brake. Action: [Resume
 * it](docs/reference/automation-commands.md#the-brake). */
static void on_braked(void *ctx, const struct oneid_result *r)
{
    struct follower *f = ctx;
    if (!end_asking(f, oneid_result_code(r), oneid_result_text(r)))
        return;
    log_event(f->runner->g->log, LOG_LEVEL_WARN, "automation_braked", "automation=%s", f->name);
    follower_retire(f);
}

static void pause_at_brake(struct follower *f)
{
    char reason[TEXT_SIZE];
    (void)snprintf(reason, sizeof reason,
                   AUTOMATION_BRAKE_REASON CODED(brake_pause_figures,
                                                 ": %" PRIu64
                                                 " entered on %s, and more wait; resume it, "
                                                 "with --leave-out if they should get nothing"),
                   f->flow.entered, iso_time_date(f->flow.counted_day).text);
    ask_to_pause(f, reason, on_braked);
}

static void advance_brake(struct follower *f)
{
    enum agenda_budget brake = agenda_check_brake(&f->flow);
    if (brake == AGENDA_BUDGET_COUNT)
        count_entries(f);
    else if (brake == AGENDA_BUDGET_PAUSE)
        pause_at_brake(f);
}

/* --- a provider's refusal --- */

/* @log automation_refused: The gateway has paused an automation, because a provider refuses all
 * its messages. Action: `oneidctl automation list` has the provider's code. */
static void on_refused(void *ctx, const struct oneid_result *r)
{
    struct follower *f = ctx;
    if (!end_asking(f, oneid_result_code(r), oneid_result_text(r)))
        return;
    log_event(f->runner->g->log, LOG_LEVEL_WARN, "automation_refused", "automation=%s", f->name);
    follower_retire(f);
}

static void pause_at_fault(struct follower *f, const struct agenda_lane *l)
{
    char reason[TEXT_SIZE];
    (void)snprintf(
        reason, sizeof reason,
        AUTOMATION_PROVIDER_REASON CODED(provider_pause, ": %s answers %s; mend that, then resume"),
        l->webhook->name, l->fault);
    ask_to_pause(f, reason, on_refused);
}

/* --- after `ends` --- */

static void on_unwatched(void *ctx, const struct oneid_result *r)
{
    (void)end_asking(ctx, oneid_result_code(r), oneid_result_text(r));
}

/* @log automation_over: The last day of an automation has passed and nobody is under way, so the
 * gateway has stopped its watch. `oneidctl automation end NAME` frees its place. */
static void on_runs(void *ctx, const struct oneid_result *r)
{
    struct follower *f = ctx;
    const struct oneid_totals *totals = oneid_result_totals(r);
    if (!end_asking(f, oneid_result_code(r), oneid_result_text(r)) || f->is_retired ||
        oneid_result_is_partial(r) || totals->in_flight_merges > 0)
        return;
    const bool was_over = f->is_over;
    f->is_over = totals->count == 0 && f->flow.n_tasks == 0;
    f->looked_period = timetable_period(&f->runner->agenda, !f->is_over);
    if (!f->is_over || was_over)
        return;
    log_event(f->runner->g->log, LOG_LEVEL_INFO, "automation_over", "automation=%s", f->name);
    f->wants_listing = true;
    cancel_fetch(f);
    ask(f, oneid_unwatch_fields(f->runner->g->client, &f->stored->field, 1, 0), on_unwatched);
}

/* It goes on looking each day, because an unlink can open a run again. */
static bool must_look_for_runs(const struct follower *f)
{
    const struct agenda *a = &f->runner->agenda;
    int32_t last_day;
    return f->definition.ends && f->flow.n_tasks == 0 &&
           f->looked_period != timetable_period(a, !f->is_over) &&
           clock_parse_date(f->definition.ends, &last_day) == 0 && a->day > last_day;
}

/* The shards' own date decides whether somebody can still enter. */
static void look_for_runs(struct follower *f)
{
    char may_enter[TEXT_SIZE];
    struct buf expr = {0};
    buf_put(&expr, may_enter,
            (size_t)snprintf(may_enter, sizeof may_enter, "0d ago <= %s or ", f->definition.ends));
    automation_compile(&f->definition, AUTOMATION_UNDER_WAY, &expr);
    buf_put_u8(&expr, 0);
    f->looked_period = timetable_period(&f->runner->agenda, !f->is_over);
    ask(f, oneid_count(f->runner->g->client, (const char *)expr.data, 0), on_runs);
    buf_free(&expr);
}

/* --- its life --- */

struct follower *follower_new(struct runner *r, const char *name)
{
    struct follower *f = alloc_or_abort(sizeof *f);
    *f = (struct follower){.runner = r, .name = name, .has_begun = true, .n_marks = -1};
    r->n_followers++;
    return f;
}

void follower_open(struct runner *r, const struct oneid_result *list,
                   const struct oneid_automation *stored)
{
    struct follower *f = follower_new(r, stored->name);
    struct error err;
    f->list = oneid_result_copy(list);
    f->stored = stored;
    f->due = stored->field;
    f->has_begun = stored->begun;
    if (step_event_parse_definition(oneid_result_automations(list), stored, &f->arena,
                                    &f->definition, &err) == ERR_OK)
        agenda_add_flow(&r->agenda, &f->flow, &f->definition, f);
    else
        follower_note(f->watch_error, ONEID_ERR_INVALID, err.msg);
    f->flow.lifted_day = clock_day_of_ms(stored->lifted_ms);
    f->flow.skips = stored->skips;
    LIST_INSERT_HEAD(&r->followers, f, link);
}

void follower_advance(struct follower *f)
{
    if (f->is_retired || !f->flow.definition || f->is_resting)
        return;
    if (f->stored && f->has_begun && !f->is_over && !f->fetch && agenda_wants_batch(&f->flow))
        fetch(f);
    if (f->is_asking || f->has_asked)
        return;
    enum agenda_budget budget = agenda_check_budget(&f->flow);
    const struct agenda_lane *refused = agenda_find_fault(&f->flow);
    if (!f->has_begun)
        count_marks(f);
    else if (refused)
        pause_at_fault(f, refused);
    else if (budget == AGENDA_BUDGET_COUNT)
        count_points(f);
    else if (budget == AGENDA_BUDGET_PAUSE)
        pause_at_budget(f);
    else if (must_look_for_runs(f))
        look_for_runs(f);
    else
        advance_brake(f);
}

static bool find_trouble(const struct follower *f, char reason[AGENDA_REASON_SIZE])
{
    const char *error = *f->watch_error ? f->watch_error : f->ask_error;
    if (*error)
        return snprintf(reason, AGENDA_REASON_SIZE, "%s: %s", f->name, error) > 0;
    return agenda_find_trouble(&f->flow, reason);
}

/* @log automation_stalled: A step of an automation keeps failing. Action: See `reason`.
 * @log automation_recovered: The automation works again. */
bool follower_tick(struct follower *f, char reason[AGENDA_REASON_SIZE])
{
    struct log *log = f->runner->g->log;
    bool was_stalled = f->is_stalled;
    f->is_resting = f->has_asked = false;
    if (f->stored && f->flow.definition && agenda_take_listing(&f->flow)) {
        f->wants_listing = true;
        cancel_fetch(f);
    }
    f->is_stalled = find_trouble(f, reason);
    if (f->is_stalled && !was_stalled)
        log_event(log, LOG_LEVEL_WARN, "automation_stalled", "automation=%s reason=\"%s\"", f->name,
                  reason);
    if (was_stalled && !f->is_stalled)
        log_event(log, LOG_LEVEL_INFO, "automation_recovered", "automation=%s", f->name);
    return f->is_stalled;
}

void follower_retire(struct follower *f)
{
    if (!f->is_retired && f->flow.definition)
        agenda_retire(&f->flow);
    f->is_retired = true;
    cancel_fetch(f);
}

bool follower_has_ended(const struct follower *f)
{
    return f->is_retired && !f->fetch && !f->is_asking && f->flow.n_tasks == 0;
}

void follower_close(struct follower *f)
{
    if (f->stored)
        LIST_REMOVE(f, link);
    f->runner->n_followers--;
    agenda_close_flow(&f->flow);
    oneid_result_free(f->batch);
    oneid_result_free(f->list);
    arena_close(&f->arena);
    free(f);
}

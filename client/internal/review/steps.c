/* The stages of `automation show`. */
#include "stage.h"

#include <base/coded.h>
#include <base/iso_time.h>
#include <base/order.h>
#include <cluster/hold.h>
#include <cluster/schema.h>
#include <health/health.h>
#include <oneid/admin.h>
#include <proto/ignored.h>

struct oneid_call *steps_ask_definition(struct review *r, struct oneid_client *client)
{
    return oneid_automations(client, r->definition.name, 0);
}

struct oneid_call *steps_ask_all(struct review *r, struct oneid_client *client)
{
    (void)r;
    return oneid_automations(client, NULL, 0);
}

void steps_take_events(struct review *r, const struct oneid_result *result)
{
    const struct oneid_automations *all = oneid_result_automations(result);
    const char *const names[] = {all->step_event, all->campaign_event};
    for (size_t i = 0; i < 2; i++)
        r->step_events[i] = *names[i] ? review_text(r, "%s", names[i]) : NULL;
    const char *own = r->step_events[r->definition.is_campaign];
    r->has_records = own != NULL;
    if (own)
        r->definition.event = own;
}

bool steps_excuse_denial(struct review *r, const struct oneid_result *result)
{
    (void)r;
    return oneid_result_code(result) == ONEID_ERR_DENIED;
}

bool steps_parse(struct review *r, const struct oneid_automation *a, const char *event)
{
    struct error err;
    if (automation_parse(bytes_of_str(a->name), bytes_of_str(a->text), r->arena, &r->definition,
                         &err) != ERR_OK)
        review_fail(r, ONEID_ERR_CONFLICT,
                    review_text(r,
                                CODED_AROUND(definition_unreadable, (1),
                                             "this release cannot read the definition: %s"),
                                err.msg));
    r->definition.event = review_text(r, "%s", event);
    return r->code == ONEID_OK;
}

void steps_take_definition(struct review *r, const struct oneid_result *result)
{
    const struct oneid_automation *a = review_take_state(r, result);
    if (a && steps_parse(r, a, oneid_result_automations(result)->step_event))
        missed_prepare(r);
}

static void take_definition(struct review *r, const struct oneid_result *result)
{
    steps_take_definition(r, result);
    if (r->code == ONEID_OK)
        risks_prepare(r);
}

static struct oneid_call *ask_lease(struct review *r, struct oneid_client *client)
{
    (void)r;
    return oneid_bookmarks(client, AUTOMATIONS_BOOKMARK, 0);
}

static void take_lease(struct review *r, const struct oneid_result *result)
{
    const struct oneid_bookmarks *all = oneid_result_bookmarks(result);
    const struct oneid_bookmark *b = all->n_bookmarks ? all->bookmarks[0] : NULL;
    struct webhook_state s;
    if (r->is_paused || strcmp(r->state, "ended") == 0)
        return;
    if (b && hold_of(bytes_of(b->value.data, b->value.len)) != HOLD_NONE)
        review_note(
            r, CODED(automations_held,
                     "the automations are held after a restore, until oneidctl resume --release"));
    else if (!b || !webhook_is_attended(b, &s))
        review_note(r, CODED(automations_unattended_now,
                             "no gateway runs the automations at the moment; see oneidctl check"));
    else if (s.trouble != WEBHOOK_WELL && !r->definition.is_campaign) /* it may be another's */
        review_note(r, review_text(r,
                                   CODED_AROUND(gateway_reports_failure, (2),
                                                "gateway %u reports a failure: %s"),
                                   s.gateway, s.reason));
}

struct review_step *steps_find(struct review *r, const struct oneid_value *name)
{
    for (size_t i = 0; i < r->definition.n_steps; i++) {
        if (review_is(name, r->definition.steps[i].name))
            return &r->steps[i];
    }
    return NULL;
}

/* Places are read before records, so the records are complete whenever nobody waits. */
static struct oneid_call *ask_places(struct review *r, struct oneid_client *client)
{
    return review_report(
        client, "true", review_text(r, "(%s)", review_expr(r, AUTOMATION_NEXT)),
        review_text(r, "count, count((%s)), count(%s), count(%s), count(%s)",
                    review_expr(r, AUTOMATION_DUE_STEP), review_expr(r, AUTOMATION_ENTERED),
                    review_expr(r, AUTOMATION_EXITED), review_expr(r, AUTOMATION_UNDER_WAY)));
}

static void take_places(struct review *r, const struct oneid_result *result)
{
    enum { STEP, WAITING, DUE, ENTERED, EXITED, UNDER_WAY };
    const struct oneid_table *t = oneid_result_table(result);
    for (size_t i = 0; i < t->n_rows; i++) {
        const struct oneid_value *v = t->rows[i]->values;
        struct review_step *s = steps_find(r, &v[STEP]);
        r->entered += review_count(&v[ENTERED]);
        r->exited += review_count(&v[EXITED]);
        if (s && strcmp(r->state, "ended") == 0) {
            s->stopped = review_count(&v[UNDER_WAY]);
        } else if (s) {
            s->waiting = review_count(&v[WAITING]);
            s->due = review_count(&v[DUE]);
            r->entering += s->waiting - min_u64(s->waiting, review_count(&v[ENTERED]));
        }
    }
}

static struct oneid_call *ask_points(struct review *r, struct oneid_client *client)
{
    const struct automation *a = &r->definition;
    const struct oneid_report_query query = {
        .size = sizeof query,
        .of = a->event,
        .during =
            a->first_day ? review_text(r, "%s..today", iso_time_date(a->first_day - 1).text) : NULL,
        .where = review_text(r, "%s = \"%s\"", a->field, a->name),
        .measures = review_text(r, "sum(%s.points)", a->event),
    };
    return oneid_report(client, "true", &query, 0);
}

static void take_points(struct review *r, const struct oneid_result *result)
{
    const struct oneid_table *t = oneid_result_table(result);
    r->points = t->n_rows > 0 ? review_count(t->rows[0]->values) : 0;
}

/* --- the people of one step --- */

/* A function of a person's records that pass `test`. `field` is empty, or such as ".run". */
static const char *fold(struct review *r, const char *function, const char *field, const char *test)
{
    const struct automation *a = &r->definition;
    return review_text(
        r, "%s(%s%s where %s = \"%s\"%s%s%s)", function, a->event, field, a->field, a->name,
        *test ? " and " : "", test,
        a->first_day ? review_text(r, ", %s..today", iso_time_date(a->first_day - 1).text) : "");
}

static const char *has_record(struct review *r, const char *test)
{
    return review_text(r, "%s >= 1", fold(r, "count", "", test));
}

/* Selects the people with such a record, unless a new run has them on the way to the step again. */
static const char *have_passed(struct review *r, const char *test)
{
    const char *newest = fold(r, "max", ".run", "");
    if (r->definition.once == AUTOMATION_EVER)
        return has_record(r, test);
    return review_text(r, "%s and (%s = %s or %s = %s)%s", has_record(r, test),
                       fold(r, "max", ".run", test), newest,
                       fold(r, "max", ".run", "state = \"ended\""), newest,
                       r->counted == 0 && r->steps->waiting > r->entering
                           ? review_text(r, " and not (%s)", review_expr(r, AUTOMATION_BEGINS))
                           : "");
}

/* A merged person may have two choices and both groups. As in the results, she counts once: as
 * treated, and with her earlier variant. A branch shows all who have taken it. */
static struct oneid_call *ask_choices(struct review *r, struct oneid_client *client,
                                      const struct automation_step *s)
{
    const char *marks = "", *columns = "count";
    for (size_t i = 0; i < s->n_choices; i++)
        marks = review_text(r, "%s%s\"%s\"", marks, i ? ", " : "", s->choices[i].mark);
    const char *chosen = review_text(r, "step in (%s)", marks);
    for (const struct automation_choice *c = s->choices; c < s->choices + s->n_choices; c++)
        columns = review_text(
            r, "%s, count(%s)", columns,
            s->fork == AUTOMATION_VARIANTS && r->definition.once == AUTOMATION_EVER
                ? review_text(r, "%s = \"%s\"", fold(r, "first", ".step", chosen), c->mark)
                : has_record(r, review_text(r, "step = \"%s\"", c->mark)));
    return review_report(client, have_passed(r, chosen), has_record(r, "group = treated"), columns);
}

static void take_choices(struct review *r, const struct oneid_value *v,
                         const struct automation_step *s)
{
    enum { IS_TREATED, PEOPLE, CHOICES };
    struct review_step *fork = &r->steps[r->counted];
    *(review_count(&v[IS_TREATED]) ? &fork->done : &fork->control) += review_count(&v[PEOPLE]);
    for (size_t k = 0; k < s->n_choices; k++)
        r->choices[&s->choices[k] - r->definition.choices].people += review_count(&v[CHOICES + k]);
}

/* A person with several records, of several runs or after a merge, counts under the first. */
static const char *const OUTCOMES[] = {"done", "unknown", AUTOMATION_TAKEN_BACK, "control",
                                       "skipped"};
enum { N_OUTCOMES = sizeof OUTCOMES / sizeof *OUTCOMES };

static uint64_t *figure_of(struct review_step *s, size_t outcome)
{
    return (uint64_t *[N_OUTCOMES]){&s->done, &s->unknown, &s->taken_back, &s->control,
                                    &s->skipped}[outcome];
}

/* A claim's record is `unknown` until the provider has answered, so a new one counts as sending. */
static struct oneid_call *ask_step(struct review *r, struct oneid_client *client)
{
    const struct automation *a = &r->definition;
    const struct automation_step *s = &a->steps[r->counted];
    const char *own = review_text(r, "step = \"%s\"", s->name), *arms = "", *columns = "count";
    if (s->fork)
        return ask_choices(r, client, s);
    for (size_t i = 0; i + 1 < N_OUTCOMES; i++)
        arms = review_text(r, "%s%s: \"%s\", ", arms,
                           has_record(r, review_text(r, "%s and outcome = %s", own, OUTCOMES[i])),
                           OUTCOMES[i]);
    if (s->is_message)
        columns = review_text(
            r, "count, count(count(%s where %s = \"%s\" and %s and outcome = unknown, 2min) >= 1)",
            a->event, a->field, a->name, own);
    return review_report(
        client, have_passed(r, own),
        review_text(r, "(case %selse \"skipped\"), %s", arms, fold(r, "last", ".post", own)),
        columns);
}

static void take_outcome(struct review *r, const struct oneid_value *v, bool is_message)
{
    enum { OUTCOME, POST, PEOPLE, SENDING };
    const size_t prefix = strlen(AUTOMATION_SKIPPED_PREFIX);
    struct review_step *s = &r->steps[r->counted];
    for (size_t i = 0; i < N_OUTCOMES; i++)
        *figure_of(s, i) += review_is(&v[OUTCOME], OUTCOMES[i]) ? review_count(&v[PEOPLE]) : 0;
    if (is_message && review_is(&v[OUTCOME], "unknown"))
        s->sending += review_count(&v[SENDING]);
    if (review_is(&v[OUTCOME], "skipped") && v[POST].type == ONEID_TEXT &&
        v[POST].text.len > prefix)
        steps_add_reason(r, s, v[POST].text.data + prefix, review_count(&v[PEOPLE]));
}

/* People who have got the step since the places were read are still counted as waiting. */
static void add_up(struct review *r, struct review_step *s, const struct automation_choice *within)
{
    const uint64_t all = r->entered + r->entering;
    uint64_t left = all - min_u64(all, s->waiting + s->stopped);
    for (size_t i = N_OUTCOMES; i-- > 0;)
        left -= *figure_of(s, i) = min_u64(*figure_of(s, i), left);
    s->sending = min_u64(s->sending, s->unknown);
    const uint64_t on_path = within ? r->choices[within - r->definition.choices].people : all;
    s->off_path = min_u64(left, all - min_u64(all, on_path));
    s->not_reached = left - s->off_path;
}

static void take_step(struct review *r, const struct oneid_result *result)
{
    const struct oneid_table *t = oneid_result_table(result);
    const struct automation_step *s = &r->definition.steps[r->counted];
    for (size_t i = 0; i < t->n_rows; i++) {
        if (s->fork)
            take_choices(r, t->rows[i]->values, s);
        else
            take_outcome(r, t->rows[i]->values, s->is_message);
    }
    add_up(r, &r->steps[r->counted++], s->within);
}

static bool has_uncounted_steps(const struct review *r)
{
    return r->counted < r->definition.n_steps;
}

void steps_add_reason(struct review *r, struct review_step *s, const char *name, uint64_t people)
{
    struct review_reason **last = &s->reasons;
    while (*last)
        last = &(*last)->next;
    *last = arena_alloc(r->arena, sizeof **last);
    if (*last)
        **last = (struct review_reason){review_text(r, "%s", name), people, NULL};
    else
        review_fail(r, ONEID_ERR_NOMEM, "");
}

void review_start_show(struct review *r, struct arena *arena, const char *name, uint32_t days,
                       const char *of, const struct cluster_config *config)
{
    static const struct review_stage STAGES[] = {
        {.ask = steps_ask_definition, .take = take_definition},
        {.ask = ask_lease, .take = take_lease},
        {.ask = risks_ask_schema, .take = risks_take_schema, .has_more = risks_needs_schema},
        {.ask = ask_places, .take = take_places},
        {.ask = ask_step, .take = take_step, .has_more = has_uncounted_steps},
        {.ask = ask_points, .take = take_points},
        {missed_ask, missed_take, missed_excuse, missed_has_more},
        {effect_ask, effect_take, effect_excuse, effect_has_more},
        {.ask = NULL},
    };
    *r = (struct review){.definition.name = name, .arena = arena, .stage = STAGES};
    risks_keep_webhooks(r, config);
    effect_choose(r, days, of);
}

bool steps_note_expiry(struct review *r, int64_t started_ms, int64_t now_ms)
{
    if (!started_ms ||
        clock_day_of_ms(now_ms) - clock_day_of_ms(started_ms) < CAMPAIGN_KEEP_DAYS - 7)
        return false;
    review_note(r, CODED(campaign_records_expired,
                         "the figures leave out the records that are older than 800 days; the list "
                         "of campaigns keeps the results"));
    return true;
}

void review_start_campaign(struct review *r, struct arena *arena, const struct automation *a,
                           const char *state, const char *reason, int64_t started_ms,
                           const struct cluster_config *config)
{
    static const struct review_stage STAGES[] = {
        {.ask = steps_ask_all, .take = steps_take_events, .excuse = steps_excuse_denial},
        {.ask = ask_lease, .take = take_lease, .excuse = steps_excuse_denial},
        {.ask = ask_places, .take = take_places},
        {.ask = ask_step, .take = take_step, .has_more = has_uncounted_steps},
        {.ask = ask_points, .take = take_points},
        {.ask = NULL},
    };
    *r = (struct review){.definition = *a, .arena = arena, .stage = STAGES};
    r->state = review_text(r, "%s", state);
    r->reason = review_text(r, "%s", reason);
    r->is_paused = strcmp(state, "paused") == 0;
    risks_keep_webhooks(r, config);
    effect_choose(r, 0, NULL);
    /* A window is refused once it begins before the kept days. */
    if (a->is_campaign && !steps_note_expiry(r, started_ms, clock_wall_ms()))
        r->definition.first_day = clock_day_of_ms(started_ms);
    if (started_ms == 0)
        review_end(r);
}

/* The stages of `automation show`. */
#include "stage.h"

#include <base/coded.h>
#include <base/iso_time.h>
#include <cluster/hold.h>
#include <cluster/schema.h>
#include <health/health.h>
#include <oneid/admin.h>
#include <proto/ignored.h>

#include <inttypes.h>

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
    return review_report(client, "true", review_text(r, "(%s)", review_expr(r, AUTOMATION_NEXT)),
                         review_text(r, "count, count((%s)), count(%s), count(%s)",
                                     review_expr(r, AUTOMATION_DUE_STEP),
                                     review_expr(r, AUTOMATION_ENTERED),
                                     review_expr(r, AUTOMATION_EXITED)));
}

static void take_places(struct review *r, const struct oneid_result *result)
{
    enum { STEP, WAITING, DUE, ENTERED, EXITED };
    const struct oneid_table *t = oneid_result_table(result);
    for (size_t i = 0; i < t->n_rows; i++) {
        const struct oneid_value *v = t->rows[i]->values;
        struct review_step *s = steps_find(r, &v[STEP]);
        r->entered += review_count(&v[ENTERED]);
        r->exited += review_count(&v[EXITED]);
        if (s && strcmp(r->state, "ended") != 0) { /* nobody waits for an ended campaign */
            s->waiting = review_count(&v[WAITING]);
            s->due = review_count(&v[DUE]);
        }
    }
}

static struct oneid_call *ask_records(struct review *r, struct oneid_client *client)
{
    const struct automation *a = &r->definition;
    const struct oneid_report_query query = {
        .size = sizeof query,
        .of = a->event,
        .during =
            a->first_day ? review_text(r, "%s..today", iso_time_date(a->first_day - 1).text) : NULL,
        .where = review_text(r, "%s = \"%s\"", a->field, a->name),
        .by = review_text(r, "%s.step, %s.outcome, (case %s.outcome = skipped: %s.post)", a->event,
                          a->event, a->event, a->event),
        .measures = review_text(r, "people, sum(%s.points)", a->event),
    };
    return oneid_report(client, "true", &query, 0);
}

static void take_records(struct review *r, const struct oneid_result *result)
{
    enum { STEP, OUTCOME, REASON, PEOPLE, POINTS };
    const size_t prefix = strlen(AUTOMATION_SKIPPED_PREFIX);
    const struct oneid_table *t = oneid_result_table(result);
    for (size_t i = 0; i < t->n_rows; i++) {
        const struct oneid_value *v = t->rows[i]->values;
        struct review_step *s = steps_find(r, &v[STEP]);
        r->points += review_count(&v[POINTS]);
        if (s && review_is(&v[OUTCOME], "done"))
            s->done = review_count(&v[PEOPLE]);
        else if (s && review_is(&v[OUTCOME], "control"))
            s->control = review_count(&v[PEOPLE]);
        else if (s && review_is(&v[OUTCOME], "skipped"))
            s->skipped += review_count(&v[PEOPLE]);
        else if (s && review_is(&v[OUTCOME], "unknown"))
            s->unknown = review_count(&v[PEOPLE]);
        else if (s && review_is(&v[OUTCOME], AUTOMATION_TAKEN_BACK))
            s->taken_back = review_count(&v[PEOPLE]);
        if (s && v[REASON].type == ONEID_TEXT && v[REASON].text.len > prefix)
            steps_add_reason(r, s, v[REASON].text.data + prefix, review_count(&v[PEOPLE]));
    }
}

static size_t next_fork(const struct review *r)
{
    size_t i = r->fork;
    while (i < r->definition.n_steps && !r->definition.steps[i].fork)
        i++;
    return i;
}

static bool has_choices(const struct review *r)
{
    return next_fork(r) < r->definition.n_steps;
}

/* A merged person may have two choices and both groups. As in the results, she counts once: as
 * treated, and with her earlier variant. A branch shows all who have taken it. */
static struct oneid_call *ask_choices(struct review *r, struct oneid_client *client)
{
    const struct automation *a = &r->definition;
    r->fork = next_fork(r);
    const struct automation_step *s = &a->steps[r->fork];
    const char *own = review_text(r, "where %s = \"%s\"", a->field, a->name), *marks = "";
    const char *days =
        a->first_day ? review_text(r, ", %s..today", iso_time_date(a->first_day - 1).text) : "";
    for (size_t i = 0; i < s->n_choices; i++)
        marks = review_text(r, "%s%s\"%s\"", marks, i ? ", " : "", s->choices[i].mark);
    const char *chosen = review_text(r, "%s and step in (%s)%s", own, marks, days);
    const char *columns = "count";
    for (const struct automation_choice *c = s->choices; c < s->choices + s->n_choices; c++)
        columns = s->fork == AUTOMATION_VARIANTS && a->once == AUTOMATION_EVER
                      ? review_text(r, "%s, count(first(%s.step %s) = \"%s\")", columns, a->event,
                                    chosen, c->mark)
                      : review_text(r, "%s, count(count(%s %s and step = \"%s\"%s) >= 1)", columns,
                                    a->event, own, c->mark, days);
    return review_report(
        client, review_text(r, "count(%s %s) >= 1", a->event, chosen),
        review_text(r, "count(%s %s and group = treated%s) >= 1", a->event, own, days), columns);
}

static void take_choices(struct review *r, const struct oneid_result *result)
{
    enum { IS_TREATED, PEOPLE, CHOICES };
    const struct oneid_table *t = oneid_result_table(result);
    const struct automation_step *s = &r->definition.steps[r->fork];
    struct review_step *fork = &r->steps[r->fork++];
    for (size_t i = 0; i < t->n_rows; i++) {
        const struct oneid_value *v = t->rows[i]->values;
        *(review_count(&v[IS_TREATED]) ? &fork->done : &fork->control) += review_count(&v[PEOPLE]);
        for (size_t k = 0; k < s->n_choices; k++)
            r->choices[&s->choices[k] - r->definition.choices].people +=
                review_count(&v[CHOICES + k]);
    }
}

static size_t next_unknown(const struct review *r)
{
    size_t i = r->claimed;
    while (i < r->definition.n_steps && r->steps[i].unknown == 0)
        i++;
    return i;
}

static bool has_more_claims(const struct review *r)
{
    return next_unknown(r) < r->definition.n_steps;
}

/*
 * A claim's record is `unknown` until the provider has answered. This counts the old claims,
 * because new ones may have been answered since the records were counted.
 */
static struct oneid_call *ask_claims(struct review *r, struct oneid_client *client)
{
    const struct automation *a = &r->definition;
    r->claimed = next_unknown(r);
    const char *claims =
        review_text(r, "%s where %s = \"%s\" and step = \"%s\" and outcome = unknown", a->event,
                    a->field, a->name, a->steps[r->claimed].name);
    return review_report(client,
                         review_text(r, "count(%s) >= 1 and count(%s, 2min) = 0", claims, claims),
                         NULL, "count");
}

static void take_claims(struct review *r, const struct oneid_result *result)
{
    const struct oneid_table *t = oneid_result_table(result);
    struct review_step *s = &r->steps[r->claimed++];
    const uint64_t old = t->n_rows > 0 ? review_count(t->rows[0]->values) : 0;
    s->sending = old < s->unknown ? s->unknown - old : 0;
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
        {.ask = ask_records, .take = take_records},
        {.ask = ask_choices, .take = take_choices, .has_more = has_choices},
        {.ask = ask_claims, .take = take_claims, .has_more = has_more_claims},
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
        {.ask = ask_records, .take = take_records},
        {.ask = ask_choices, .take = take_choices, .has_more = has_choices},
        {.ask = ask_claims, .take = take_claims, .has_more = has_more_claims},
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

/* The stages of `automation define`, and of its dry run. */
#include "stage.h"

#include <automation/template.h>
#include <base/coded.h>
#include <base/iso_time.h>
#include <base/order.h>
#include <formats/clause.h>

#include <inttypes.h>
#include <stdlib.h>

static struct oneid_call *ask_check(struct review *r, struct oneid_client *client)
{
    const struct automation *a = &r->definition;
    return oneid_automation_check(client, a->name, (const char *)a->text.data, 0);
}

static void take_check(struct review *r, const struct oneid_result *result)
{
    const struct oneid_automation *a = review_take_state(r, result);
    r->has_begun = a && a->begun;
    if (r->is_paused)
        review_note(
            r, CODED(automation_stays_paused, "it is paused, and stays so until it is resumed"));
}

/* The event of steps exists only once an automation has been defined. */
static void take_stored(struct review *r, const struct oneid_result *result)
{
    const struct oneid_automations *all = oneid_result_automations(result);
    for (size_t i = 0; !r->definition.is_campaign && i < all->n_automations; i++) {
        if (strcmp(all->automations[i]->name, r->definition.name) != 0)
            continue;
        r->replaces = true;
        redefine_prepare(r, all->automations[i], all->step_event);
    }
    if (r->is_dry_run && !r->definition.is_campaign && !r->replaces)
        twins_take_automations(r, all);
    steps_take_events(r, result);
    if (!r->replaces && !r->definition.is_campaign)
        redefine_prepare_new(r, all);
}

static bool excuse_stored(struct review *r, const struct oneid_result *result)
{
    r->has_records = r->replaces;
    return r->definition.is_campaign && steps_excuse_denial(r, result);
}

/* Selects those who would begin, and are not left out. */
static const char *beginning(struct review *r)
{
    const char *all = review_expr(r, r->has_records ? AUTOMATION_BEGINS : AUTOMATION_MATCHES);
    return r->change.leaves_out && r->entrants[0].people > 0
               ? review_text(r, "%s and not (%s)", all, r->entrants[0].expr)
               : all;
}

static struct oneid_call *ask_counts(struct review *r, struct oneid_client *client)
{
    const struct automation *a = &r->definition;
    const char *measures = review_text(r, "count(%s)", review_expr(r, AUTOMATION_MATCHES));
    if (r->has_records)
        measures = review_text(r, "%s, count(%s), count(%s), sum(%s.points where %s = \"%s\")",
                               measures, review_expr(r, AUTOMATION_BEGINS),
                               review_expr(r, AUTOMATION_UNDER_WAY), a->event, a->field, a->name);
    if (r->has_records && a->is_campaign)
        measures = review_text(r, "%s, count(%s)", measures, review_expr(r, AUTOMATION_ENTERED));
    return review_report(client, "true", NULL, measures);
}

static int64_t points_of(const struct automation_step *s, const void *ctx)
{
    (void)ctx;
    return s->points;
}

static int64_t gifts_of(const struct automation_step *s, const void *of_coupons)
{
    return *(const bool *)of_coupons ? s->coupon != NULL : s->grant.kind != 0;
}

static void weigh_points(struct review *r, uint64_t given)
{
    const struct automation *a = &r->definition;
    uint64_t each = (uint64_t)automation_most(a, points_of, NULL), budget = (uint64_t)a->budget;
    uint64_t left = budget > given ? budget - given : 0;
    r->coupons = r->begin * (uint64_t)automation_most(a, gifts_of, &(bool){true});
    r->grants = r->begin * (uint64_t)automation_most(a, gifts_of, &(bool){false});
    if (__builtin_mul_overflow(each, r->begin, &r->points))
        r->points = UINT64_MAX;
    if (budget > 0 && r->points > left)
        review_note(
            r, review_text(r,
                           CODED(budget_nearly_spent,
                                 "only %" PRIu64 " of the budget is left, so it may pause before "
                                 "all of them are served"),
                           left));
}

enum { MATCHING, BEGIN, UNDER_WAY, GIVEN, ENTERED };

static bool may_reuse_name(const struct review *r)
{
    return r->has_records && !r->replaces && r->definition.once != AUTOMATION_ORDER &&
           !r->definition.is_campaign;
}

static void note_used_name(struct review *r, const struct oneid_value *counts)
{
    if (may_reuse_name(r) && review_count(&counts[BEGIN]) < review_count(&counts[MATCHING]))
        review_note(r, CODED(name_was_used, "those who were in a dropped automation of this name "
                                            "keep their steps, and get none twice"));
}

static void take_counts(struct review *r, const struct oneid_result *result)
{
    const struct oneid_value *v = oneid_result_table(result)->rows[0]->values;
    uint64_t ready = review_count(&v[r->has_records ? BEGIN : MATCHING]);
    /* A campaign draws its audience only once. */
    if (r->has_records && r->definition.is_campaign && review_count(&v[ENTERED]) > 0)
        ready = 0;
    if (r->change.leaves_out)
        ready -= min_u64(ready, r->entrants[0].people);
    r->matching = review_count(&v[MATCHING]);
    r->under_way = r->has_records ? review_count(&v[UNDER_WAY]) : 0;
    r->begin = r->has_begun ? ready : 0;
    note_used_name(r, v);
    if (r->begin < ready)
        review_note(
            r, CODED(present_matches_left_out,
                     "'from: now' leaves out those who match already; 'from: start' takes them"));
    if (r->under_way > 0)
        review_note(r,
                    CODED(runs_keep_steps,
                          "people who are under way keep their finished steps, and go on by this "
                          "definition"));
    weigh_points(r, r->has_records ? review_count(&v[GIVEN]) : 0);
    if (r->definition.brake && r->begin > r->definition.brake)
        review_note(
            r, review_text(r, CODED(brake_will_pause, "the brake will pause it after %u entries"),
                           r->definition.brake));
    risks_note(r);
}

static bool is_unknown_event(struct bytes text)
{
    static const char *const UNKNOWN[] = {CODE(unknown_name), CODE(unknown_kind), NULL};
    struct clause c;
    return clause_find_any(text, UNKNOWN, &c) && clause_begins(c.args[1], CODE(word_event), NULL);
}

/* The check has passed, so an unknown event can only be that of steps. */
static bool explain_counts(struct review *r, const struct oneid_result *result)
{
    if (!r->has_records && is_unknown_event(bytes_of_str(oneid_result_text(result))))
        review_fail(
            r, ONEID_ERR_CONFLICT,
            CODED(steps_not_countable_yet,
                  "the definition is valid, but steps cannot be counted before the first "
                  "automation exists; for the dry run, leave them out of 'when' and 'exit'"));
    return false;
}

/* --- who would take each choice --- */

static const char *way_of(struct review *r, const struct automation_choice *c)
{
    struct buf out = {0};
    automation_compile_way(&r->definition, c, &out);
    const char *text = review_text(r, "%.*s", (int)out.len, (const char *)out.data);
    buf_free(&out);
    return text;
}

/* Selects those who would begin, and whose way would lead to the step. */
static const char *reaching(struct review *r, const struct automation_step *s)
{
    const char *begin = beginning(r);
    return s->within ? review_text(r, "%s and %s", begin, way_of(r, s->within)) : begin;
}

static size_t next_fork(const struct review *r)
{
    size_t i = r->fork;
    while (i < r->definition.n_steps && !r->definition.steps[i].fork)
        i++;
    return i;
}

static bool has_more_forks(const struct review *r)
{
    return r->begin > 0 && next_fork(r) < r->definition.n_steps;
}

static struct oneid_call *ask_fork(struct review *r, struct oneid_client *client)
{
    r->fork = next_fork(r);
    const struct automation_step *s = &r->definition.steps[r->fork];
    const char *counts = "";
    for (size_t i = 0; i < s->n_choices; i++)
        counts = review_text(r, "%s%scount(%s)", counts, i ? ", " : "", way_of(r, &s->choices[i]));
    return review_report(client, reaching(r, s), NULL, counts);
}

static void take_fork(struct review *r, const struct oneid_result *result)
{
    const struct oneid_table *t = oneid_result_table(result);
    const struct automation_step *s = &r->definition.steps[r->fork++];
    for (size_t i = 0; t->n_rows > 0 && i < s->n_choices; i++)
        r->choices[&s->choices[i] - r->definition.choices].people =
            review_count(&t->rows[0]->values[i]);
}

/* --- who would get each message --- */

/* The part of the cap's window that still counts on the day of `starts`. NULL: none. */
static const char *window_of(struct review *r, const char *per)
{
    const int32_t today = clock_day_of_ms(clock_wall_ms());
    int32_t first;
    char *unit;
    if (!r->starts || !iso_time_parse_day(bytes_of_str(r->starts), &first) || first <= today)
        return per;
    const long days = strtol(per, &unit, 10) - (first - today);
    return *unit == 'd' && days > 0 ? review_text(r, "%ldd", days) : NULL;
}

static void keep_guards(struct review *r, struct review_step *s, const struct cluster_webhook *w)
{
    s->guards =
        w && w->consent ? review_text(r, "not consent(%s): \"no_consent\", ", w->consent) : "";
    if (w && w->provider)
        s->guards = review_text(r, "%snot has(%s): \"no_id\", ", s->guards, w->ids[0]);
    const char *window = w && w->cap_posts ? window_of(r, w->cap_per) : NULL;
    if (window)
        s->cap = review_text(r, "where post = \"%s\", %s)", w->name, window);
    s->cap_posts = window ? w->cap_posts : 0;
}

/* A cap counts the posts of automations and of campaigns. */
static const char *cap_arm(struct review *r, const struct review_step *s)
{
    const char *sum = "";
    for (size_t i = 0; s->cap && i < 2; i++) {
        if (r->step_events[i])
            sum = review_text(r, "%s%scount(%s %s", sum, *sum ? " + " : "", r->step_events[i],
                              s->cap);
    }
    return *sum ? review_text(r, "%s >= %u: \"cap\", ", sum, s->cap_posts) : "";
}

static size_t next_message(const struct review *r)
{
    size_t i = r->step;
    while (i < r->definition.n_steps && !r->definition.steps[i].is_message)
        i++;
    return i;
}

static bool has_more_messages(const struct review *r)
{
    return r->begin > 0 && next_message(r) < r->definition.n_steps;
}

/* A measure without a value equals nothing. Neither does a trait with a lunar birthday. */
static const char *has_value(struct review *r, const struct automation_param *p)
{
    const char *m = p->measure;
    const bool is_trait = *m >= 'a' && !m[strspn(m, "abcdefghijklmnopqrstuvwxyz0123456789_")] &&
                          !strstr(" level today yesterday true false ", review_text(r, " %s ", m));
    return review_text(r, "%s = %s%s", p->field, p->field,
                       is_trait ? review_text(r, " or exists(%s)", m) : "");
}

static bool has_default(const struct automation_step *s, const struct automation_param *p)
{
    for (size_t i = 0; s->send && i < s->send->n_values; i++) {
        if (s->send->values[i].param == p)
            return s->send->values[i].fallback != NULL;
    }
    return false;
}

/* The arms are in the order of a gateway's tests. */
static struct oneid_call *ask_message(struct review *r, struct oneid_client *client)
{
    const struct automation *a = &r->definition;
    r->step = next_message(r);
    const struct automation_step *s = &a->steps[r->step];
    const char *arms = s->condition ? review_text(r, "not (%s): \"if\", ", s->condition) : "";
    if (s->consent)
        arms = review_text(r, "%snot consent(%s): \"no_consent\", ", arms, s->consent);
    arms = review_text(r, "%s%s", arms, r->steps[r->step].guards);
    for (size_t i = 0; i < s->n_params; i++) {
        if (!s->params[i].list && !has_default(s, &s->params[i]))
            arms = review_text(r, "%snot (%s): \"no_value\", ", arms, has_value(r, &s->params[i]));
    }
    arms = review_text(r, "%s%s", arms, cap_arm(r, &r->steps[r->step]));
    const char *fate =
        review_text(r, "(case %sbucket(\"automation/%s\") < %u: \"control\", else \"done\")", arms,
                    a->name, a->control);
    r->steps[r->step].audience = review_text(r, "%s and %s = \"done\"", reaching(r, s), fate);
    return review_report(client, reaching(r, s), fate, "count");
}

static void take_message(struct review *r, const struct oneid_result *result)
{
    const struct oneid_table *t = oneid_result_table(result);
    struct review_step *s = &r->steps[r->step++];
    for (size_t i = 0; i < t->n_rows; i++) {
        const struct oneid_value *v = t->rows[i]->values;
        if (review_is(v, "done"))
            s->done = review_count(v + 1);
        else if (review_is(v, "control"))
            s->control = review_count(v + 1);
        else
            steps_add_reason(r, s, v->text.data, review_count(v + 1));
    }
}

void review_start_dry_run(struct review *r, struct arena *arena, const struct automation *a,
                          const struct cluster_config *config, bool leaves_out, bool lets_in)
{
    static const struct review_stage STAGES[] = {
        {.ask = ask_check, .take = take_check},
        {.ask = steps_ask_all, .take = take_stored, .excuse = excuse_stored},
        {risks_ask_schema, redefine_take_gifts, redefine_excuse_gifts, redefine_needs_gifts},
        {redefine_ask_count, redefine_take_count, redefine_excuse_count, redefine_needs_count},
        {.ask = ask_counts, .take = take_counts, .excuse = explain_counts},
        {old_posts_ask_stored, old_posts_take_stored, old_posts_excuse_stored,
         old_posts_need_stored},
        {risks_ask_schema, old_posts_take_rules, old_posts_excuse_rules, old_posts_are_added},
        {listed_ask, listed_take, NULL, listed_is_due},
        {twins_ask_campaigns, twins_take_campaigns, NULL, twins_has_campaigns},
        {twins_ask_people, twins_take_people, twins_excuse_people, twins_has_people},
        {ask_fork, take_fork, explain_counts, has_more_forks},
        {ask_message, take_message, explain_counts, has_more_messages},
        {nameless_ask, nameless_take, nameless_excuse, nameless_has_more},
        {risks_ask_schema, risks_take_schema, risks_excuse_schema, risks_needs_schema},
        {sample_ask, sample_take, sample_excuse, sample_has_more},
        {.ask = NULL},
    };
    *r = (struct review){.definition = *a, .is_dry_run = true, .arena = arena, .stage = STAGES};
    r->change =
        (struct review_change){.is_dry_run = true, .leaves_out = leaves_out, .lets_in = lets_in};
    r->stage += a->is_campaign; /* its caller has had it checked */
    r->has_begun = a->is_campaign;
    r->needs_consents = true;
    r->starts = a->at && strcmp(a->at, "now") != 0 ? a->at : a->starts;
    r->definition.starts = NULL; /* it counts as if the day had come */
    for (size_t i = 0; i < a->n_steps; i++)
        keep_guards(r, &r->steps[i],
                    config && a->steps[i].post ? cluster_step_webhook(config, a->steps[i].post)
                                               : NULL);
    risks_keep_webhooks(r, config);
    risks_prepare(r);
    if (!a->is_campaign)
        old_posts_prepare(r);
}

static void take_used_name(struct review *r, const struct oneid_result *result)
{
    note_used_name(r, oneid_result_table(result)->rows[0]->values);
    review_end(r);
}

void review_start_define(struct review *r, struct arena *arena, const struct automation *a,
                         const struct cluster_config *config, bool leaves_out, bool lets_in)
{
    static const struct review_stage STAGES[] = {
        {.ask = steps_ask_all, .take = take_stored, .excuse = review_excuse_refusal},
        {old_posts_ask_stored, old_posts_take_stored, old_posts_excuse_stored,
         old_posts_need_stored},
        {risks_ask_schema, old_posts_take_rules, old_posts_excuse_rules, old_posts_are_added},
        {listed_ask, listed_take, NULL, listed_is_due},
        {risks_ask_schema, risks_take_schema, review_excuse_refusal, risks_needs_schema},
        {risks_ask_schema, redefine_take_gifts, redefine_excuse_gifts, redefine_needs_gifts},
        {redefine_ask_count, redefine_take_count, redefine_excuse_count, redefine_needs_count},
        {redefine_ask_trial, redefine_take_trial, NULL, redefine_needs_trial},
        {ask_counts, take_used_name, review_excuse_refusal, may_reuse_name},
        {.ask = NULL},
    };
    *r = (struct review){.definition = *a,
                         .arena = arena,
                         .stage = STAGES,
                         .change = {.kind = REVIEW_AUTOMATION,
                                    .name = a->name,
                                    .text = (const char *)a->text.data,
                                    .leaves_out = leaves_out,
                                    .lets_in = lets_in},
                         .needs_consents = true};
    r->definition.starts = NULL; /* as in the dry run */
    risks_keep_webhooks(r, config);
    risks_prepare(r);
    old_posts_prepare(r);
    risks_note(r);
}

/* The stages before an automation is edited: whom would that let in? Those are the people who would
 * begin by the new definition, and not by the stored one. A new automation may instead be a dropped
 * one under another name, and then leaves out the people who have had its gift. Of other steps,
 * records do not tell whether they were the same, so the caller chooses. */
#include "stage.h"

#include <base/coded.h>
#include <cluster/schema_version.h>
#include <formats/clause.h>
#include <oneid/admin.h>
#include <client/versions.h>

#include <inttypes.h>

void redefine_prepare(struct review *r, const struct oneid_automation *stored, const char *event)
{
    struct automation edit = r->definition;
    edit.event = review_text(r, "%s", event);
    if (!stored->begun || !steps_parse(r, stored, event)) {
        r->definition = edit;
        return;
    }
    r->definition.starts = NULL; /* those count too who would enter on a later day */
    r->stored_text = (const char *)r->definition.text.data;
    r->version = stored->edited;
    const char *before = review_expr(r, AUTOMATION_BEGINS);
    r->definition = edit;
    const char *after = review_expr(r, AUTOMATION_BEGINS);
    if (strcmp(before, after) != 0)
        r->entrants[0] = (struct review_entrants){
            .automation = edit.name, .expr = review_text(r, "(%s) and not (%s)", after, before)};
}

void redefine_prepare_new(struct review *r, const struct oneid_automations *all)
{
    const struct automation *a = &r->definition;
    if (!r->has_records || !a->is_from_start)
        return;
    r->live_names = review_text(r, "\"%s\"", a->name);
    for (size_t i = 0; i < all->n_automations; i++)
        r->live_names = review_text(r, "%s, \"%s\"", r->live_names, all->automations[i]->name);
}

bool redefine_needs_gifts(const struct review *r)
{
    return r->live_names != NULL;
}

/* Coupons are kept for 1,100 days. */
static const char *const PERIODS[] = {[AUTOMATION_EVER] = "1100d",
                                      [AUTOMATION_YEAR] = "this_year",
                                      [AUTOMATION_MONTH] = "this_month",
                                      [AUTOMATION_DAY] = "1d",
                                      [AUTOMATION_ORDER] = "1100d"};

/* Appends two cases to `tests`: a dropped automation has done a step in this period, or within the
 * rest. That step passes `more`. `gift` is an event with a test, of the same time; or NULL. */
static const char *with_gift(struct review *r, const char *tests, const char *more,
                             const char *gift)
{
    const struct automation *a = &r->definition;
    const char *where =
        review_text(r, "where automation not in (%s) and outcome = done%s and run %s and run %s %d",
                    r->live_names, more, a->once == AUTOMATION_EVER ? "= 0" : "> 0",
                    a->once == AUTOMATION_ORDER ? ">=" : "<", AUTOMATION_MINUTES_FROM);
    tests = review_text(
        r, "%s or max(%s.run %s) >= %s%s", tests, a->event, where, review_expr(r, AUTOMATION_RUN),
        gift ? review_text(r, " and count(%s, %s) > 0", gift, PERIODS[a->once]) : "");
    const uint32_t days = a->rest_days ? a->rest_days : a->rest_minutes / (24 * 60) + 2;
    const char *lately =
        gift ? review_text(r, " and count(%s, %ud) > 0", gift, days < 1100 ? days : 1100) : "";
    if (a->rest_days)
        return review_text(r, "%s or last(%s %s) > %ud ago%s", tests, a->event, where, days,
                           lately);
    return a->rest_minutes ? review_text(r, "%s or count(%s %s, %umin) > 0%s", tests, a->event,
                                         where, a->rest_minutes, lately)
                           : tests;
}

/* A drop leaves no definition. Records show the points, the kind of coupon and the level or card
 * that were given, but not the text of a message. */
static const char *test_of_gifts(struct review *r, const struct schema *schema)
{
    const struct automation *a = &r->definition;
    const char *points = "", *kinds = "", *tests = "";
    for (const struct automation_step *s = a->steps; s < a->steps + a->n_steps; s++) {
        for (const struct automation_change *c = s->changes; c && c < s->changes + s->n_changes;
             c++) {
            if (c->kind == AUTOMATION_ADD &&
                (strcmp(c->name, a->counter) == 0 || strcmp(c->name, "points") == 0))
                points = review_text(r, "%s, %" PRId64, points, c->amount);
        }
        if (s->coupon && schema->coupons)
            kinds = review_text(r, "%s, \"%s\"", kinds, s->coupon);
        if (s->grant.kind && schema->grants)
            tests = with_gift(r, tests, "",
                              review_text(r, "%s where cause = step and %s = \"%s\"",
                                          schema->grants->name,
                                          s->grant.kind == GIFT_CARD ? "card" : "level",
                                          (const char *)s->grant.name.data));
    }
    if (*points)
        tests = with_gift(r, tests, review_text(r, " and points in (%s)", points + 2), NULL);
    if (*kinds)
        tests = with_gift(
            r, tests, "",
            review_text(r, "%s where cause = step and kind in (%s) and campaign not in (%s)",
                        schema->coupons->name, kinds + 2, r->live_names));
    return *tests ? tests + strlen(" or ") : NULL;
}

void redefine_take_gifts(struct review *r, const struct oneid_result *result)
{
    const struct oneid_schema *live = oneid_result_schema(result);
    struct schema_version *v = NULL;
    struct error err;
    const struct automation *a = &r->definition;
    r->same_gift =
        live && schema_version_open_with(live->version, bytes_of_str(live->text),
                                         bytes_of_str(live->built_in_events), &v, &err) == ERR_OK
            ? test_of_gifts(r, schema_version_schema(v))
            : NULL;
    /* The dropped one may have had another `once`, so that only the time of its steps tells. */
    r->entrants[0] = (struct review_entrants){
        .automation = a->name,
        .expr = review_text(r,
                            "(%s) and (count(%s where automation not in (%s) and outcome in (done, "
                            "unknown), %s) > 0%s)",
                            review_expr(r, AUTOMATION_BEGINS), a->event, r->live_names,
                            a->once == AUTOMATION_ORDER ? "1d" : PERIODS[a->once],
                            with_gift(r, "", "", NULL)),
        .unstored = a};
    schema_version_drop(v);
    r->live_names = NULL;
}

bool redefine_excuse_gifts(struct review *r, const struct oneid_result *result)
{
    r->live_names = NULL;
    return steps_excuse_denial(r, result);
}

bool redefine_needs_count(const struct review *r)
{
    return r->entrants[0].expr && r->n_entrants == 0;
}

struct oneid_call *redefine_ask_count(struct review *r, struct oneid_client *client)
{
    r->n_entrants = 1;
    return review_report(client, r->entrants[0].expr, NULL,
                         review_text(r, "count, count(%s)", r->same_gift ? r->same_gift : "false"));
}

void redefine_take_count(struct review *r, const struct oneid_result *result)
{
    const struct oneid_table *t = oneid_result_table(result);
    struct review_entrants *e = r->entrants;
    const uint64_t same = t->n_rows ? review_count(&t->rows[0]->values[1]) : 0;
    e->people = t->n_rows ? review_count(t->rows[0]->values) : 0;
    if (e->unstored && e->people > same)
        review_note(
            r, review_text(r,
                           CODED(step_was_taken,
                                 "%" PRIu64
                                 " people have had a step of a dropped or ended automation in this "
                                 "period, perhaps the same; they enter unless you add --leave-out"),
                           e->people - same));
    if (!e->unstored || r->change.leaves_out)
        return;
    e->people = same;
    if (same == 0 || r->change.lets_in)
        return;
    e->expr = review_text(r, "%s and (%s)", e->expr, r->same_gift);
    r->change.leaves_out = true;
    review_note(r,
                review_text(r,
                            CODED(gift_was_given,
                                  "%" PRIu64 " people have had the same gift in this period, from "
                                  "a dropped or ended automation; they are left out unless you "
                                  "add --let-in"),
                            same));
}

/* The router explains a wrong condition better. But two right ones may be too large together. */
bool redefine_excuse_count(struct review *r, const struct oneid_result *result)
{
    static const char *const TOO_LARGE[] = {CODE(expression_over_limit), CODE(expression_too_long),
                                            CODE(too_many_terms), CODE(too_many_expanded_terms),
                                            NULL};
    const enum oneid_code code = oneid_result_code(result);
    struct clause c;
    return !oneid_is_retryable(code) && code != ONEID_ERR_CANCELLED && !r->change.leaves_out &&
           (r->is_dry_run ||
            !clause_find_any(bytes_of_str(oneid_result_text(result)), TOO_LARGE, &c));
}

/* Marks cannot be taken back, so two calls first show that the edit will be stored: one checks it,
 * and one saves the stored text onto its own version, which changes nothing but needs the same
 * right. */
bool redefine_needs_trial(const struct review *r)
{
    return r->n_trials < (r->stored_text ? 2 : 1) && review_next_left_out(r, &(size_t){0});
}

struct oneid_call *redefine_ask_trial(struct review *r, struct oneid_client *client)
{
    if (r->n_trials == 0)
        return oneid_automation_check(client, r->change.name, r->change.text, 0);
    return oneid_automation_define(client_expect(client, r->version + 1), r->change.name,
                                   r->stored_text, 0);
}

void redefine_take_trial(struct review *r, const struct oneid_result *result)
{
    (void)result;
    r->n_trials++;
}

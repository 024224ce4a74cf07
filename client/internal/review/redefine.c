/* The stages before an automation is edited: whom would that let in? Those are the people who would
 * begin by the new definition, and not by the stored one. A new automation may instead be a dropped
 * one under another name, and then leaves out the people who have had its gift. */
#include "stage.h"

#include <base/coded.h>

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
    const char *before = review_expr(r, AUTOMATION_BEGINS);
    r->definition = edit;
    const char *after = review_expr(r, AUTOMATION_BEGINS);
    if (strcmp(before, after) != 0)
        r->entrants[0] = (struct review_entrants){
            .automation = edit.name, .expr = review_text(r, "(%s) and not (%s)", after, before)};
}

/* Tests for a record of one of the gifts, with its points; without gifts, of one of the posts.
 * NULL: the automation has neither. */
static const char *test_of_gifts(struct review *r)
{
    const struct automation *a = &r->definition;
    const char *gifts = "", *posts = "", *points = "";
    bool all_have_points = true;
    for (const struct automation_step *s = a->steps; s < a->steps + a->n_steps; s++) {
        if (s->post)
            posts = review_text(r, "%s, \"%s\"", posts, s->name);
        if (s->points == 0 && !automation_has_gift(s))
            continue;
        gifts = review_text(r, "%s, \"%s\"", gifts, s->name);
        points = review_text(r, "%s, %" PRId64, points, s->points);
        all_have_points &= s->points > 0;
    }
    if (*gifts && all_have_points)
        return review_text(r, "step in (%s) and points in (%s)", gifts + 2, points + 2);
    return *gifts || *posts ? review_text(r, "step in (%s)", (*gifts ? gifts : posts) + 2) : NULL;
}

/* A drop leaves only records, so these must show that the automation is the same. */
void redefine_prepare_new(struct review *r, const struct oneid_automations *all)
{
    const struct automation *a = &r->definition;
    const char *gifts = r->has_records && a->is_from_start ? test_of_gifts(r) : NULL;
    const char *names = review_text(r, "\"%s\"", a->name), *rest = "";
    if (!gifts)
        return;
    for (size_t i = 0; i < all->n_automations; i++)
        names = review_text(r, "%s, \"%s\"", names, all->automations[i]->name);
    const char *where =
        review_text(r,
                    "where automation not in (%s) and outcome in (done, unknown) and %s and run %s "
                    "and run %s %d",
                    names, gifts, a->once == AUTOMATION_EVER ? "= 0" : "> 0",
                    a->once == AUTOMATION_ORDER ? ">=" : "<", AUTOMATION_MINUTES_FROM);
    if (a->rest_days)
        rest = review_text(r, " or last(%s %s) > %ud ago", a->event, where, a->rest_days);
    else if (a->rest_minutes)
        rest = review_text(r, " or count(%s %s, %umin) > 0", a->event, where, a->rest_minutes);
    r->entrants[0] =
        (struct review_entrants){.automation = a->name,
                                 .expr = review_text(r, "(%s) and (max(%s.run %s) >= %s%s)",
                                                     review_expr(r, AUTOMATION_BEGINS), a->event,
                                                     where, review_expr(r, AUTOMATION_RUN), rest),
                                 .unstored = a};
}

bool redefine_needs_count(const struct review *r)
{
    return r->entrants[0].expr && r->n_entrants == 0;
}

struct oneid_call *redefine_ask_count(struct review *r, struct oneid_client *client)
{
    r->n_entrants = 1;
    return review_report(client, r->entrants[0].expr, NULL, "count");
}

void redefine_take_count(struct review *r, const struct oneid_result *result)
{
    const struct oneid_table *t = oneid_result_table(result);
    r->entrants[0].people = t->n_rows ? review_count(t->rows[0]->values) : 0;
    if (!r->entrants[0].unstored || r->entrants[0].people == 0 || r->change.lets_in)
        return;
    r->change.leaves_out = true;
    review_note(r,
                review_text(r,
                            CODED(gift_was_given,
                                  "%" PRIu64 " people have had the same step in this period, from "
                                  "a dropped or ended automation; they are left out unless you "
                                  "add --let-in"),
                            r->entrants[0].people));
}

/* The router explains a wrong condition better. Any other failure must let nobody in unasked. */
bool redefine_excuse_count(struct review *r, const struct oneid_result *result)
{
    const enum oneid_code code = oneid_result_code(result);
    if (oneid_is_retryable(code) && !r->change.lets_in)
        review_refuse(r, code, review_text(r, "%s", oneid_result_text(result)));
    return !oneid_is_retryable(code) && code != ONEID_ERR_CANCELLED && !r->change.leaves_out;
}

/* Marks cannot be taken back, so two calls first show that the edit will be stored: one checks it,
 * and one saves the stored text again, which changes nothing but needs the same right. */
bool redefine_needs_trial(const struct review *r)
{
    return r->n_trials < (r->stored_text ? 2 : 1) && review_next_left_out(r, &(size_t){0});
}

struct oneid_call *redefine_ask_trial(struct review *r, struct oneid_client *client)
{
    return r->n_trials == 0 ? oneid_automation_check(client, r->change.name, r->change.text, 0)
                            : oneid_automation_define(client, r->change.name, r->stored_text, 0);
}

void redefine_take_trial(struct review *r, const struct oneid_result *result)
{
    (void)result;
    r->n_trials++;
}
